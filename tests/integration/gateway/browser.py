"""A headless Chromium that tests lead by the WebDriver protocol, which chromedriver speaks."""

import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile

from cluster import eventually
from processes import DEADLINE

# The name of an element in answers, as the protocol fixes it.
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
ARGUMENTS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
             "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage"]


def is_installed():
    return bool(shutil.which("chromedriver") and shutil.which("chromium"))


class Browser:
    """Finds elements by CSS selectors, and waits for what a person would wait for."""

    def __init__(self, port, width=1200, height=900):
        self.port = port
        self.profile = tempfile.TemporaryDirectory(prefix="mendfs-browser-", ignore_cleanup_errors=True)
        # A group of its own, so that the browser ends with it.
        self.driver = subprocess.Popen(["chromedriver", f"--port={port}"], stdout=subprocess.DEVNULL,
                                       stderr=subprocess.DEVNULL, start_new_session=True)
        self.session = ""
        arguments = [*ARGUMENTS, f"--window-size={width},{height}", f"--user-data-dir={self.profile.name}"]
        if os.geteuid() == 0:
            arguments.append("--no-sandbox")  # it refuses to start as root otherwise
        try:
            eventually(self.is_ready, "chromedriver answers")
            options = {"binary": shutil.which("chromium"), "args": arguments}
            wanted = {"browserName": "chrome", "goog:chromeOptions": options}
            answer = self.ask("POST", "/session", {"capabilities": {"alwaysMatch": wanted}})
            self.session = f"/session/{answer['sessionId']}"
        except BaseException:
            self.close()
            raise

    def is_ready(self):
        try:
            return self.ask("GET", "/status")["ready"]
        except OSError:
            return False

    def ask(self, method, address, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=4 * DEADLINE)  # Chromium is large
        try:
            connection.request(method, address, json.dumps(body) if body is not None else None)
            value = json.loads(connection.getresponse().read())["value"]
        finally:
            connection.close()
        if isinstance(value, dict) and "error" in value:
            raise RuntimeError(f"{value['error']}: {value['message'].splitlines()[0]}")
        return value

    def close(self):
        if self.session:
            try:
                self.ask("DELETE", self.session)
            except (OSError, RuntimeError):
                pass
        try:
            os.killpg(self.driver.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.driver.wait()
        self.profile.cleanup()

    def open(self, address):
        self.ask("POST", f"{self.session}/url", {"url": address})

    def set_width(self, width, height=800):
        """Also below that of the smallest window."""
        metrics = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.ask("POST", f"{self.session}/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride", "params": metrics})

    def run(self, script, *arguments):
        return self.ask("POST", f"{self.session}/execute/sync", {"script": script, "args": list(arguments)})

    def text(self):
        return self.run("return document.body.innerText")

    def wait_for(self, text):
        eventually(lambda: text in self.text(), f"the page says {text!r}")

    def click(self, selector, text=""):
        """The first element that has the text. The page renews itself, so it is found and clicked in one step."""
        script = """const found = [...document.querySelectorAll(arguments[0])].find(
          (element) => element.textContent.includes(arguments[1]) && !element.disabled);
          found?.click();
          return Boolean(found);"""
        eventually(lambda: self.run(script, selector, text), f"there is {selector} with {text!r}")

    def choose_file(self, selector, path):
        found = self.ask("POST", f"{self.session}/element", {"using": "css selector", "value": selector})
        self.ask("POST", f"{self.session}/element/{found[ELEMENT]}/value", {"text": str(path)})
