"""mend init, join, token, host remove and key rotate, as the manual has them."""

import json
import re

import host_cluster
from checked_load import CheckedLoad
from installed import DISKS, MNT, InstalledScenario, token_in
from processes import LONG_DEADLINE, eventually

# Of an operation while a host goes off, on a busy machine. One that waits for the host never ends.
PATIENCE = 30


class Setup(InstalledScenario):
    def load_on(self, machine, folder):
        machine.path(f"{MNT}/{folder}").mkdir()
        load = CheckedLoad(machine.path(f"{MNT}/{folder}"))
        self.addCleanup(load.kill)
        load.go_on(10)
        return load

    def check(self, load):
        report = load.stop()
        print(f"{report.operations} operations; the longest took {report.longest:.1f} s")
        self.assertEqual((report.errors, report.wrong), ([], []))
        self.assertLess(report.longest, PATIENCE)

    def test_six_commands_and_each_host_off(self):
        h1, h2, h3, cl, early = self.machines("h1", "h2", "h3", "cl", "early")
        output = h1.set_up(f"mend init {DISKS}")
        self.assertIn("There is no systemd", output)
        self.assertIn("All copies are on one host", output)
        token = token_in(output)
        early.type(f"mend join {token}")
        early.type(f"mount -t mendfs h1:/lab {MNT}")
        self.assertIn("Writes wait while a host is offline", h2.set_up(f"mend join {token} {DISKS}"))
        self.assertEqual(self.metaservers(h2), ["h1:1111"])
        self.assertRegex(h3.set_up(f"mend join - {DISKS}", given=output), "Any one host may be|keep all hosts running")
        eventually(lambda: "Any one host may be switched off." in h3.type("mend host add"), "the cluster is protected",
                   LONG_DEADLINE)
        cl.type(f"mend join {token}")
        cl.type(f"mount -t mendfs h1:/lab {MNT}")

        self.assertEqual(self.metaservers(cl), ["h1:1111", "h2:1111", "h3:1111"])

        def answers_without_key(machine):
            page = machine.attempt("setpriv --reuid 65534 --regid 65534 --clear-groups mend status").stdout
            return page != "" and "No metaserver" not in page
        for machine in (h1, h2, h3):
            eventually(lambda machine=machine: answers_without_key(machine), "a user without the key gets an answer")
        root = json.loads(cl.type("mend set --json /"))
        self.assertEqual((root["copies"], root["write_min"]), (3, 2))
        cl.type(f"echo draft > {MNT}/deleted && rm {MNT}/deleted")
        self.assertIn("deleted", cl.type(f"mend trash list {MNT}"))
        self.assertEqual(sorted(re.findall(r" (\w+) at \S+ fetched the cluster key", cl.type("mend events"))),
                         ["cl", "early", "h2", "h3"])
        for machine, command in ((h1, f"mend init {DISKS}"), (h2, f"mend join {token} {DISKS}"), (cl, f"mend join {token}")):
            before = machine.settings()
            self.assertIn(" already", machine.type(command))
            self.assertEqual(machine.settings(), before)

        # One that has joined before there were three learns of them while it is mounted.
        eventually(lambda: "h3:1111" in early.path("/etc/mendfs/metaservers").read_text(), "it knows h3")
        early.type(f"umount {MNT}")
        eventually(lambda: json.loads(cl.attempt("mend set --json /").stdout or "{}").get("following") == 0,
                   "all is migrated")
        for machine in (h1, h2, h3):
            self.until_well(cl)
            load = self.load_on(cl, machine.name)
            machine.switch_off()
            load.go_on(40)
            if machine is h1:
                early.type(f"mount -t mendfs h1:/lab {MNT} -o retry=0")
                self.assertTrue(list(early.path(MNT).glob("h1/file*")))
            self.check(load)
            machine.switch_on()

    def test_bad_input_changes_nothing(self):
        h1, h2, other, cl = self.machines("h1", "h2", "other", "cl")
        h1.type("touch /media/c/thesis.tex")
        self.refused(h1, "mend init /media/a /media/c", "/media/c has other files, such as thesis.tex")
        self.refused(h1, "mend init /media/a /media/typo", "there is no folder /media/typo")
        self.refused(h1, "mend init /media/a /media/a/", "named twice")
        self.refused(h1, "mend init /media/a", "two disks at least")
        self.refused(h1, f"mend init {DISKS} --address unknown", "does not know the address of unknown")
        before = h1.settings()
        self.assertIn("write /etc/mendfs/disks", h1.type(f"mend init --dry-run {DISKS}"))
        self.assertEqual(h1.settings(), before)
        token = token_in(h1.set_up(f"mend init {DISKS}"))

        self.refused(h2, f"mend join {token[:10]}{'0' if token[10] != '0' else '1'}{token[11:]}", "mistyped")
        self.refused(h2, "mend join /media/a", "mistyped or missing")
        old = token_in(h1.type("mend token"))
        for file in h1.path("/etc/mendfs/key.tokens").iterdir():
            words = file.read_text().split()
            if words[0] == old:
                file.write_text(" ".join([old, str(int(words[1]) - 3600), *words[2:]]))
        self.refused(h2, f"mend join {old}", "older than an hour")
        revoked = token_in(h1.type("mend token"))
        self.assertEqual(len(json.loads(h1.type("mend token list --json"))), 2)
        self.refused(h2, f"mend token revoke {revoked}", "must be revoked on h1")
        h1.type("mend token revoke -", given=revoked)
        self.refused(h2, f"mend join {revoked}", "was revoked")

        h2.type("touch /media/c/superblock.1; echo 10.77.0.2 private >> /etc/hosts")
        self.refused(h2, f"mend join {token} /media/c", "cannot be read.*Keep that store")
        self.refused(h2, f"mend join {token} {DISKS} --address private", "cannot call this host at private:2222")
        self.refused(h2, f"mend join {token} {DISKS} --address h1", "a host called h1 is a member already")
        before = h2.settings()
        self.assertIn("write /etc/mendfs/key\n", h2.type(f"mend join {token} {DISKS} --dry-run"))
        self.assertEqual(h2.settings(), before)
        h2.set_up(f"mend join {token} /media/a")
        self.refused(h2, f"mend init {DISKS}", "a member of a filesystem already")
        self.refused(h2, f"mend join {token} /media/b", "a member already, with /media/a")
        self.assertIn("add the dataserver h2:2223", h2.set_up(f"mend join {token} {DISKS}"))

        foreign = token_in(other.set_up(f"mend init {DISKS}"))
        self.refused(h2, f"mend join {foreign}", "a member of another filesystem")
        stranger = other.path("/media/a/superblock.1").read_bytes()
        h2.path("/media/c/superblock.1").write_bytes(stranger)
        self.refused(h2, f"mend join {token} {DISKS} /media/c", "a store of another filesystem.*Keep that store")
        other.type("rm /etc/mendfs/metaservers /etc/mendfs/disks")  # as if it was set up by hand
        self.refused(other, f"mend join {token}", "is another key, and in use")
        cl.type(f"mend join {foreign} && rm /etc/mendfs/metaservers")
        cl.type("setsid -f gateway 5001 other:1111 > /var/log/gateway.log 2>&1")
        eventually(lambda: ":1389 " in cl.type("cat /proc/net/tcp"), "the gateway listens on port 5001")
        self.refused(cl, f"mend join {token}", "in use: a gateway of mendfs runs")
        self.refused(h2, "mend host remove h9", "no host of this filesystem is called h9: name one of h1, h2")

    def test_the_name_of_a_spare_is_enough(self):
        h1, h2, cl = self.machines("h1", "h2", "cl")
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        h2.set_up(f"mend join {token} /media/a")
        cl.type(f"mend join {token} && rm /etc/mendfs/metaservers")
        cl.type(f"mount -t mendfs h2:/ {MNT} && echo kept > {MNT}/file && umount {MNT}")
        self.assertEqual(h1.type(f"mount -t mendfs {h2.host.address}:/ {MNT} -o wait && cat {MNT}/file"), "kept\n")
        cl.type("setsid -f gateway 5001 h2:1111 > /var/log/gateway.log 2>&1")
        status = "mend status --metaserver h2:1111"
        eventually(lambda: " cl:" in cl.attempt(f"{status} | grep gateway").stdout, "the gateway has a session")
        without_key = "setpriv --reuid 65534 --regid 65534 --clear-groups mend status"
        eventually(lambda: re.search("h1:1111 .* key", h2.attempt(without_key).stderr), "h1 is not taken for dead")
        h1.switch_off()
        eventually(lambda: "h1:1111 does not answer: start it" in cl.attempt(status).stderr, "h1 is missed")

    def lose_metadata(self, machine):
        machine.switch_off()
        machine.switch_on(first="rm -r /var/lib/mendfs/metastore")

    def test_the_first_metaserver_joins_again_with_a_blank_directory(self):
        h1, h2, h3 = self.machines("h1", "h2", "h3")
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        for machine in (h2, h3):
            machine.set_up(f"mend join {token} /media/a")
        h3.type(f"mount -t mendfs h1:/ {MNT} && echo kept > {MNT}/file && umount {MNT}")
        self.lose_metadata(h1)
        eventually(lambda: "h2:2222" in h1.attempt("mend status").stdout, "h1 tells of the real filesystem")
        self.until_well(h1)
        eventually(lambda: self.metaservers(h1) == ["h1:1111", "h2:1111", "h3:1111"], "its new directory votes")
        self.assertEqual(h1.type(f"mount -t mendfs h1:/ {MNT} && cat {MNT}/file"), "kept\n")

    def test_the_only_metaserver_waits_for_a_restore_with_a_blank_directory(self):
        [h1] = self.machines("h1")
        self.assertIn("keep deleted files for 24 hours", h1.set_up(f"mend init {DISKS}"))
        self.assertIn("stripe 4M, audit off", h1.type("mend set /"))
        h1.type(f"mount -t mendfs h1:/ {MNT} && echo kept > {MNT}/file && rm {MNT}/file && umount {MNT}")
        h1.type("mend checkpoint export /media/c/metadata.export")
        self.lose_metadata(h1)
        eventually(lambda: "Restore from the dataservers" in h1.attempt("mend status").stderr, "the restore is named")
        self.assertEqual(h1.attempt("mend status").returncode, 2)

        h1.switch_off()
        h1.switch_on(first="cd /var/lib/mendfs/metastore; mkdir -p checkpoints; cp /media/c/metadata.export checkpoints; "
                           "echo metadata.export > restore; chown -R mendfs: .")
        self.until_well(h1)
        h1.type(f"mount -t mendfs h1:/ {MNT} && mend trash restore {MNT}/file")
        self.assertEqual(h1.type(f"cat {MNT}/file"), "kept\n")
        h1.type(f"mend set --trash off / && mend init {DISKS}")
        self.assertEqual(int(json.loads(h1.type("mend du --json /"))["trash_seconds"]), 0)

    def test_a_dead_host_is_removed(self):
        h1, h2, h3 = self.machines("h1", "h2", "h3")
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        for machine in (h2, h3):
            machine.set_up(f"mend join {token} {DISKS}")
        h1.attempt("mend status")
        self.assertIn("h3:1111", h1.path("/etc/mendfs/metaservers").read_text())
        h1.switch_off()
        eventually(lambda: "Host h1 does not answer" in h2.attempt("mend status").stdout, "h1 is missed")
        eventually(lambda: "h1:1111 does not answer" in h2.attempt("mend meta status").stderr, "its metaserver too")
        self.assertIn("remove the metaserver h1:1111", h2.type("mend host remove h1 --dry-run"))
        self.refused(h2, "mend host remove h3", "too few metaservers would answer")
        said = h2.type("mend host remove h1")
        self.assertIn("There are two metaservers", said)
        self.assertIn("secret keys", said)
        self.until_well(h2)

    def test_a_host_leaves_and_the_key_is_replaced(self):
        h1, h2, h3, h4, cl = self.machines("h1", "h2", "h3", "h4", "cl")
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        for machine in (h2, h3, h4):
            machine.set_up(f"mend join {token} /media/a")
        cl.type(f"mend join {token}")
        cl.type(f"mount -t mendfs h1:/ {MNT}")
        load = self.load_on(cl, "files")
        self.refused(cl, "mend token", r"type this on one of the hosts \(h1, h2, h3, h4\)")

        self.assertIn("h1 has left", h2.type("mend host remove h1"))
        self.assertEqual(self.metaservers(h2), ["h2:1111", "h3:1111", "h4:1111"])
        self.assertNotIn("h1", h2.type("mend server list"))
        load.go_on(10)

        running = [machine.processes() for machine in (h2, h3, h4, cl)]
        earlier = token_in(h2.type("mend token"))
        token = token_in(h2.type("mend key rotate"))
        self.refused(h1, f"mend join {earlier}", "is for an earlier key")
        self.refused(h2, "mend key rotate --finish --force", "no metaserver could lead")
        h3.type(f"mend join {token}")
        self.refused(h2, "mend key rotate --finish", r"lack the new key: h4, (?=.*h1 \(a mount)(?=.*cl \(a mount)(?!.*h[23])")
        self.refused(h4, "mend key rotate --finish", "has a key that this host lacks")
        for machine in (h4, cl):
            machine.type(f"mend join {token}")
        h1.type(f"mount -t mendfs h2:/ {MNT} -o timeout=8")  # ends the second mkdir; the first must not need it
        self.refused(h3, "mend key rotate --finish", r"lack the new key: h1 \(a mount or gateway\)\.")
        h1.type(f"mkdir {MNT}/before")
        self.assertIn("lack the new one: h1", h3.type("mend key rotate --finish --force"))
        self.assertIn("Input/output error", h1.attempt(f"LC_ALL=C mkdir {MNT}/after").stderr)
        self.assertIn("another key", h1.attempt("mend status --metaserver h4:1111").stderr)
        load.go_on(20)
        self.assertEqual([machine.processes() for machine in (h2, h3, h4, cl)], running)
        new = h3.path("/etc/mendfs/key").read_text()
        eventually(lambda: cl.path("/etc/mendfs/key").read_text() == new, "the mount has taken the old key out")

        # Its servers may not change the file, and remember the end.
        self.assertEqual(len(h4.path("/etc/mendfs/key").read_text().splitlines()), 2)
        self.assertTrue(h4.path("/media/a/only-key").exists())
        self.assertIn("no old key", h4.type("mend key rotate --finish"))
        self.assertEqual(h4.path("/etc/mendfs/key").read_text(), new)
        self.check(load)


if __name__ == "__main__":
    host_cluster.main()
