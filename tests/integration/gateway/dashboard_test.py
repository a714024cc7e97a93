"""The dashboard in a browser, as a person uses it: upload a file, damage it, read it, and see it mended."""

import os
import shutil
import sys

import browser
import cluster
from cluster import eventually
from gateway import WithGateway, login
from installed_settings import BLOCK_SIZE

AWKWARD = "<b>\"it's\" 100% 🎉.txt"


class Dashboard(WithGateway):
    def start_gateway(self, *options, **more):
        return super().start_gateway("--lab", *options, **more)

    def browser(self):
        page = browser.Browser(self.system.ports.take())
        self.addCleanup(page.close)
        return page

    @cluster.original_layout
    def test_a_file_is_uploaded_damaged_and_mended(self):
        page = self.browser()
        address = f"http://127.0.0.1:{self.gateway.port}/"
        page.open(address)
        page.wait_for("All is well")
        page.click("nav a", "Files")
        page.wait_for("This folder is empty.")

        local = self.system.directory / AWKWARD
        local.write_bytes(b"x" * 2000)
        page.choose_file("#choose", local)
        page.wait_for(f"{AWKWARD} is stored.")

        self.system.settle_writes()
        page.click("td a", AWKWARD)
        page.click("button.copy", "dataserver")
        page.wait_for("is damaged.")
        page.wait_for(": bad")
        page.click("button", "Read the file")
        page.wait_for("each block was right")
        eventually(lambda: ": bad" not in page.text(), "the copy is mended")
        # Not earlier: the mount checks the other copies after a read, and could mend this one before the page shows it.
        self.assertEqual((self.mnt / AWKWARD).read_bytes(), b"x" * 2000)
        page.click("nav a", "Events")
        page.wait_for(f"/{AWKWARD}")
        page.wait_for("repaired from dataserver")

        self.system.dataserver(0).kill()
        page.click("nav a", "Overview")
        page.wait_for("Dataserver 0 does not answer")
        page.wait_for("Files stay readable.")
        page.wait_for("1 file; copies are missing")
        self.assertEqual(page.run("return [...document.querySelectorAll('.host.bad .disk.bad > :first-child')].map((one) => one.innerText)"),
                         ["dataserver 0"])
        page.click("nav a", "Load")
        silent = eventually(lambda: page.run("return document.querySelector('.load tr.bad')?.innerText"), "a row is red")
        self.assertRegex(silent, r"^dataserver 0 \S+\s+does not answer$")
        page.click("nav a", "Overview")
        self.system.dataserver(1).kill()
        page.wait_for("1 file cannot be read")
        page.open(address + "#none")
        page.wait_for("Overview")
        self.system.metaserver.kill()
        page.wait_for("No metaserver answers")
        self.assertIn("not known", page.text())

    def test_mistakes_are_undone_on_a_narrow_screen(self):
        (self.mnt / "lab" / "thesis").mkdir(parents=True)
        self.assertEqual(self.mend("set", "/lab", "--quota", "1M").returncode, 0)
        stray = self.mnt / "lab" / os.fsdecode(b"caf\xe9?" + b"long" * 30)
        stray.write_text("stray")
        stray.unlink()
        self.put("/fs/lab/thesis/chapter", b"chapter")
        shutil.rmtree(self.mnt / "lab" / "thesis")
        for content in (b"old", bytes(1 << 19)):
            self.put("/fs/lab/paper", content)
        page = self.browser()
        page.set_width(390)

        def look_at(place, text):
            page.open(f"http://127.0.0.1:{self.gateway.port}/#{place}")
            page.wait_for(text)
            self.assertEqual(page.run("""return [...document.querySelectorAll("html, nav a, button, .button, select")]
              .filter((one) => one.getBoundingClientRect().right > 390 || one.scrollWidth > 390).map((one) => one.innerText)"""), [])

        look_at("files/lab/", "50 % of a quota of 1.0 MiB")
        self.assertIn("512 KiB in 1 file and 0 folders", page.text())
        look_at("files/lab/?trash", "thesis")
        page.click("button[aria-label='Restore thesis']")
        page.wait_for("Restored 1 file and 1 folder.")
        page.click("button[aria-label^='Restore caf']")
        page.wait_for("Restored 1 file.")
        self.assertEqual(((self.mnt / "lab/thesis/chapter").read_text(), stray.read_text()), ("chapter", "stray"))
        look_at("files/lab/paper", "Earlier versions")
        self.assertEqual(self.gateway.ask("GET", page.run("return document.querySelector('#versions a').getAttribute('href')"))[2], b"old")
        page.click("#versions button", "Restore")
        page.wait_for("is restored.")
        self.assertEqual((self.mnt / "lab/paper").read_text(), "old")

        look_at("servers", "Check all blocks")
        look_at("load", f"uid {os.geteuid()}")
        look_at("overview", "3 files in 2 folders")
        page.wait_for(str(self.system.dataserver(0).store.resolve()))
        page.wait_for("The leader has no checkpoint yet")
        page.click("button", "Checkpoint")
        made = eventually(self.system.metaserver.rpc.checkpoint.list, "there is a checkpoint")
        page.wait_for(f"The checkpoint {made[0]} is made.")

    def test_a_file_comes_back_from_a_snapshot(self):
        (self.mnt / "lab" / "sub").mkdir(parents=True)
        self.put("/fs/lab/sub/paper", b"monday")
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#files/lab/?snapshots")
        page.wait_for("This folder has no snapshots.")
        page.run("window.prompt = () => 'a & b'; window.confirm = () => true")
        page.click("button", "New snapshot")
        page.wait_for("The snapshot a & b is made.")
        (self.mnt / "lab/sub/paper").unlink()
        page.click("td a", "a & b")
        page.click("td a", "sub")
        page.click("button[aria-label='Restore paper']")
        page.wait_for("paper is restored from a & b.")
        self.assertNotIn("Upload", page.text())
        self.assertEqual((self.mnt / "lab/sub/paper").read_text(), "monday")
        page.click("a", "All snapshots")
        page.click("button[aria-label='Delete a & b']")
        page.wait_for("This folder has no snapshots.")

    def test_files_that_leave_the_trash_early_are_an_event(self):
        self.system = self.cluster(dataservers=2, start=False)
        for server in self.system.dataservers:
            server.command += ["--max-size", "64M"]
        self.system.restart_servers()
        self.mnt = self.system.mount().path
        self.gateway = self.start_gateway()
        self.assertEqual(self.mend("set", "/", "--block-size", "64K").returncode, 0)

        def expiries():
            self.put("/fs/file", os.urandom(8 << 20))
            return [event for event in self.gateway.json("GET", "/api/events")[1]["events"] if event["what"] == "expired early"]

        self.assertIn(eventually(expiries, "the trash gives way")[0]["node"], ("node1", "node2"))
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#events")
        page.wait_for("purged from the trash early")
        self.assertIs(self.gateway.json("GET", "/api/events")[1]["metaserver_silent"], False)
        self.system.metaserver.kill()
        page.wait_for("The events of the trash and of garbage collection are missing here")

    def test_orphans_and_events_of_an_unknown_kind_are_shown(self):
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/")
        events = [{"found_ns": 3, "what": "orphans", "files": 2, "bytes": 2048, "held": False},
                  {"found_ns": 2, "what": "orphans", "files": 1, "bytes": 1, "held": True},
                  {"found_ns": 1, "what": "a new kind", "files": 0, "bytes": 0}]
        script = """return import("/web/events.js").then(({ eventList }) =>
          [...eventList({ events: arguments[0], paths: {} }, {}, 5).children].map((line) => line.textContent))"""
        usual, held, unknown = page.run(script, events)
        self.assertRegex(usual, "Garbage collection found 2 orphans.*2.0 KiB.*for a week")
        self.assertRegex(held, "Garbage collection found 1 orphan.*until you empty it")
        self.assertIn("a new kind", unknown)

    def test_after_a_drain_all_is_well_and_servers_keep_their_numbers(self):
        self.system.mend("set", "--copies", 2, "/")  # or none of the three dataservers could leave
        (self.mnt / "file").write_bytes(b"x" * 20_000)
        self.system.metaserver.rpc.ring.drain_server(0)
        eventually(lambda: len(self.system.status()["slots"]) == 2, "it has left")
        self.system.dataserver(0).kill()
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/")
        page.wait_for("All is well")
        self.assertIn("with all their copies", page.text())
        blocks = self.gateway.json("GET", "/api/blocks/file")[1]["blocks"]
        self.assertEqual({(copy["node"], copy["state"]) for block in blocks for copy in block["copies"]},
                         {("node2", "data"), ("node3", "data")})
        self.assertEqual(set(self.gateway.json("GET", "/api/cluster/status")[1]), {"node2", "node3"})
        self.assertEqual(len(self.gateway.json("GET", "/status")[1]["nodes"]), 2)
        self.system.dataserver(2).kill()
        page.wait_for("Dataserver 2 does not answer")
        self.assertNotIn("node", page.text())
        page.click("nav a", "Events")
        page.wait_for("The events of dataserver 2 are missing here")

    def test_an_event_names_the_snapshot_that_is_damaged(self):
        self.put("/fs/data", b"x" * 2000)
        number = self.system.locate("/data")["data_number"]
        self.snapshot("/", "monday")
        with open(self.mnt / "data", "r+b", buffering=0) as file:
            file.write(b"y" * 2000)
            os.fsync(file.fileno())
        holder = next(server for server in self.system.dataservers
                      if any(int(block["block"]) == 0 for block in server.rpc.block.list(str(number))))
        self.system.settle_writes()
        holder.rpc.block.corrupt(str(number), "0", "flip")
        self.assertEqual(self.mend("scrub", "--wait").returncode, 0)
        events = self.gateway.json("GET", "/api/events")[1]["events"]
        self.assertEqual([(event.get("path"), event.get("kept_in")) for event in events], [("/.snap/monday/data", "snapshot")])
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#events")
        page.wait_for("/.snap/monday/data")

    def test_no_answer_is_not_shown_as_a_good_one(self):
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#servers")
        page.wait_for("Check all blocks")
        # The page stays as it is, as between two looks.
        page.run("const realFetch = fetch;"
                 "window.fetch = (to, ...more) => String(to).includes('/api/status')"
                 "  ? new Promise(() => { window.standsStill = true; }) : realFetch(to, ...more)")
        eventually(lambda: page.run("return window.standsStill"), "no earlier look is under way")
        self.system.dataserver(0).kill()
        page.click("button", "Check all blocks")
        page.wait_for("does not answer, so nothing is checked")
        metrics = self.gateway.ask("GET", "/metrics")[2].decode()
        self.assertRegex(metrics, r'mendfs_dataserver_up\{node_id="node1".*\} 0')
        self.assertNotIn('clock_offset_seconds{node_id="node1"', metrics)
        self.assertIn('clock_offset_seconds{node_id="node2"', metrics)

        self.system.dataserver(0).start()
        page.open("about:blank")
        page.open(f"http://127.0.0.1:{self.gateway.port}/#metadata")
        eventually(lambda: page.run("return document.title") == "Metadata · mendfs", "all is well")
        self.gateway.kill()
        eventually(lambda: page.run("return document.title").startswith("(!)"), "nothing is known")
        self.gateway.start()
        self.system.metaserver.kill()
        eventually(lambda: page.run("return document.querySelector('tbody')?.innerText ?? ''").endswith("does not answer"),
                   "the table says so")

    def test_a_user_has_only_the_files_of_the_home(self):
        ann = self.add_user("ann", "--home", "/ann")
        self.put("/fs/hers", b"x" * 4 * BLOCK_SIZE, **login(ann))
        page = self.browser()
        # The browser keeps what the address says. A page at such an address could ask nothing.
        page.open(f"http://{ann['access_key']}:{ann['secret_key']}@127.0.0.1:{self.gateway.port}/")
        page.open(f"http://127.0.0.1:{self.gateway.port}/?again")
        page.click("td a", "hers")
        page.wait_for("4 blocks of 4.0 KiB")
        self.assertEqual(page.run("return document.getElementById('nav').innerText"), "Files")
        self.assertEqual(self.mend("snapshot", "create", "/ann", "monday").returncode, 0)
        page.open(f"http://127.0.0.1:{self.gateway.port}/?again#files/?snapshots")
        page.wait_for("monday")
        self.assertEqual(page.run("return document.querySelectorAll('main button').length"), 0)

    def test_a_file_whose_name_is_no_text(self):
        (self.mnt / os.fsdecode(b"caf\xe9 \xc3\xa9.txt")).write_bytes(b"x" * 4 * BLOCK_SIZE)
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#files")
        page.click("td a", " é.txt")
        page.wait_for("4 blocks of 4.0 KiB")

    def test_a_folder_with_many_files(self):
        (self.mnt / "many").mkdir()
        for number in range(1001):
            (self.mnt / "many" / f"f{number}").touch()
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#files/many/")
        page.wait_for("Only 1,000 entries are shown")
        page.click("button", "Show more")
        eventually(lambda: "Only 1,000" not in page.text(), "all are shown")
        self.assertIn("f9\t0 bytes", page.text().split("f10\t")[0])


if __name__ == "__main__":
    if not browser.is_installed():
        sys.exit("chromium or chromedriver is missing; run scripts/deps")
    cluster.main()
