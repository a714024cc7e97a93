"""The dashboard in a browser, as a person uses it: upload a file, damage it, read it, and see it mended."""

import os
import sys

import browser
import cluster
from cluster import eventually
from gateway import WithGateway, login

AWKWARD = "<b>\"it's\" 100% 🎉.txt"


class Dashboard(WithGateway):
    def start_gateway(self, *options, **more):
        return super().start_gateway("--lab", *options, **more)

    def browser(self):
        page = browser.Browser(self.system.ports.take())
        self.addCleanup(page.close)
        return page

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
        self.assertEqual((self.mnt / AWKWARD).read_bytes(), b"x" * 2000)

        page.click("td a", AWKWARD)
        page.click("button.copy", "dataserver")
        page.wait_for("is damaged.")
        page.wait_for(": bad")
        page.click("button", "Read the file")
        page.wait_for("each block was right")
        eventually(lambda: ": bad" not in page.text(), "the copy is mended")
        page.click("nav a", "Events")
        page.wait_for(f"/{AWKWARD}")
        page.wait_for("mended from dataserver")

        self.system.dataserver(0).kill()
        page.click("nav a", "Overview")
        page.wait_for("Dataserver 0 does not answer")
        page.wait_for("Files stay readable.")
        self.system.dataserver(1).kill()
        page.wait_for("1 file cannot be read")
        page.open(address + "#none")
        page.wait_for("Overview")

    def test_after_a_drain_all_is_well_and_servers_keep_their_numbers(self):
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

    def test_a_user_has_only_the_files_of_the_home(self):
        ann = self.add_user("ann", "--home", "/ann")
        self.put("/fs/hers", b"x" * 2000, **login(ann))
        page = self.browser()
        # The browser keeps what the address says. A page at such an address could ask nothing.
        page.open(f"http://{ann['access_key']}:{ann['secret_key']}@127.0.0.1:{self.gateway.port}/")
        page.open(f"http://127.0.0.1:{self.gateway.port}/?again")
        page.click("td a", "hers")
        page.wait_for("4 blocks of 512 bytes")
        self.assertEqual(page.run("return document.getElementById('nav').innerText"), "Files")

    def test_a_file_whose_name_is_no_text(self):
        (self.mnt / os.fsdecode(b"caf\xe9 \xc3\xa9.txt")).write_bytes(b"x" * 2000)
        page = self.browser()
        page.open(f"http://127.0.0.1:{self.gateway.port}/#files")
        page.click("td a", " é.txt")
        page.wait_for("4 blocks of 512 bytes")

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
