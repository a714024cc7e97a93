"""Stripes and the audit, through a real mount and the real tools."""
import json
import os
import subprocess

import cluster
from cluster import BIN, eventually

STRIPE = 64 << 10


@cluster.original_layout
class Stripes(cluster.Scenario):
    def setUp(self):
        super().setUp()
        self.system = self.cluster(dataservers=4)
        self.top = self.system.mnt / "top"
        (self.top / "sub").mkdir(parents=True)

    def mend(self, *arguments, code=0):
        command = [BIN / "mend", "--metaserver", f"127.0.0.1:{self.system.metaserver.port}", *arguments]
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_files_are_migrated_checked_and_repaired(self):
        path, content = self.top / "sub/file", os.urandom(9 * STRIPE + 5)
        path.write_bytes(content)
        said = self.mend("set", "--block-size", "4K", "--stripe", "64K", "--audit", "off", self.top)
        self.assertIn("stripe 64K, audit off", said)
        eventually(lambda: os.getxattr(path, "user.mendfs.stripe_size") == b"65536", "it is migrated", deadline=60)
        self.assertEqual(os.getxattr(path, "user.mendfs.audit"), b"0")
        self.assertEqual((self.system.mount().path / "top/sub/file").read_bytes(), content)

        where = self.system.metaserver.rpc.ns.locate("/top/sub/file")
        block = 70
        column = (where["start"] + block // where["stripe_blocks"]) % where["slot_count"]
        self.system.settle_writes()
        self.system.dataservers[where["holders"][column][1]].rpc.block.corrupt(where["data_number"], block, "flip")
        self.assertIn(f"block {block}:", self.mend("verify", path, code=1))
        self.mend("heal", path)
        self.assertEqual(json.loads(self.mend("info", "--json", path))["copies_good"], 2 * (9 * 16 + 1))

    def test_holes_between_the_stripes_of_one_server(self):
        self.mend("set", "--stripe", "64K", self.top)
        with open(self.top / "sparse", "wb", buffering=0) as file:
            for stripe in (0, 4):
                os.pwrite(file.fileno(), b"x" * STRIPE, stripe * STRIPE)
        with open(self.system.mount().path / "top/sparse", "rb", buffering=0) as file:
            self.assertEqual(file.read(), b"x" * STRIPE + bytes(3 * STRIPE) + b"x" * STRIPE)
            self.assertEqual(file.seek(0, os.SEEK_HOLE), STRIPE)
            self.assertEqual(file.seek(STRIPE, os.SEEK_DATA), 4 * STRIPE)

    def test_wrong_values_are_refused(self):
        for option, value in (("--stripe", "3M"), ("--stripe", "128M"), ("--stripe", "0"), ("--audit", "1")):
            self.mend("set", option, value, self.top, code=2)
        self.assertIn("up to 64M", self.mend("set", "--stripe", "abc", self.top, code=2))
        self.assertIn("stripe 512, audit on", self.mend("set", self.top))


if __name__ == "__main__":
    cluster.main()
