"""Hosts that were installed anew or purged come back with their disks; a disk is retired."""

import contextlib
import json
import os
import re

import host_cluster
from cluster import BIN
from installed import DISKS, MNT, InstalledScenario, token_in
from processes import LONG_DEADLINE, eventually

FILES = {f"file{number}": os.urandom(50_000) for number in range(8)}
# What mend init of 1.0.0 leaves in /etc/mendfs, apart from the key and the comments.
FIRST_SETTINGS = {
    "metaserver.conf": ['port = "h1:1111"', 'listen = "0.0.0.0"', 'dir = "/var/lib/mendfs/metastore"'],
    "dataserver.conf": ['listen = "0.0.0.0"', 'join = "h1:1111"'],
    "gateway.conf": ["port = 5000", 'metaserver = "h1:1111"'],
    "disks": ['h1:2222 = "/media/a"', 'h1:2223 = "/media/b"'],
    "metaservers": ["filesystem {}", "h1:1111"],
}


class Return(InstalledScenario):
    def store_files(self, machine):
        machine.type(f"mount -t mendfs h1:/ {MNT}")
        for name, content in FILES.items():
            machine.path(f"{MNT}/{name}").write_bytes(content)
        machine.type(f"sync {MNT}/* && umount {MNT}")

    def check_files(self, machine):
        machine.type(f"mount -t mendfs h1:/ {MNT}")
        self.assertTrue(FILES == {name: machine.path(f"{MNT}/{name}").read_bytes() for name in FILES})
        machine.type(f"echo new > {MNT}/new && sync {MNT}/new && umount {MNT}")

    def stores(self, machine):
        """By their addresses. A store that was emptied has another generation."""
        slots = eventually(lambda: json.loads(machine.attempt("mend status --json").stdout or "{}").get("slots"),
                           "a metaserver leads")
        return {slot["address"]: slot["generation"] for slot in slots}

    def filesystem_on(self, first, *others):
        """With two disks on the first host, and one on each other."""
        token = token_in(first.set_up(f"mend init {DISKS}"))
        for machine in others:
            machine.set_up(f"mend join {token} /media/a")
        self.store_files(first)

    def test_a_reinstalled_host_joins_again(self):
        h1, h2, h3 = self.machines("h1", "h2", "h3")
        self.filesystem_on(h1, h2, h3)
        self.until_well(h2)
        before = self.stores(h2)
        token = token_in(h2.type("mend token"))
        h1.reinstall()
        h1.switch_on(first="mount --bind /media/a /media/c")
        self.refused(h1, f"mend init {DISKS}", "runs: type mend token there, and here: mend join TOKEN /media/a /media/b")
        output = h1.set_up(f"mend join {token} /media/b")
        self.assertIn("Dataserver 0 (h1:2222) is on none of these disks", output)
        self.assertNotIn("Any one host", output)
        self.assertIn("/media/c is dataserver 0 again", h1.set_up(f"mend join {token} /media/b /media/c"))
        self.assertEqual(self.stores(h1), before)
        self.assertEqual(self.metaservers(h1), ["h1:1111", "h2:1111", "h3:1111"])

        h3.purge()
        h3.switch_on(first="hostname renamed")
        name = h3.host.address
        self.assertIn("metastore.before-1", h3.set_up(f"mend join {token} /media/a --address {name}"))
        before[f"{name}:2222"] = before.pop("h3:2222")
        self.assertEqual(self.stores(h3), before)
        self.assertEqual(self.metaservers(h3), [f"{name}:1111", "h1:1111", "h2:1111"])
        self.until_well(h3)
        self.check_files(h3)

    def test_a_removed_host_joins_again_and_retires_a_disk(self):
        h1, h2 = self.machines("h1", "h2")
        self.filesystem_on(h1, h2)
        token = token_in(h1.type("mend token"))
        self.until_well(h1)
        h2.reinstall()
        h1.type("mend host remove h2")
        h2.switch_on(first="nft add rule inet cuts input tcp sport 1111 drop")
        self.refused(h2, f"mend join {token} /media/a", "h1:1111 leads, but does not serve this host")
        h2.host.hear_all()
        self.assertIn("add the dataserver h2:2222", h2.set_up(f"mend join {token} /media/a"))

        h2.type("mend server drain h2:2222 --wait")
        self.assertNotIn("add the dataserver", h2.type("mend host add"))
        self.assertIn("/media/a is no disk of this host any more", h2.set_up(f"mend join {token} /media/b"))
        self.assertEqual(sorted(self.stores(h2)), ["h1:2222", "h1:2223", "h2:2223"])
        self.assertNotIn("/media/a", h2.path("/etc/mendfs/disks").read_text())
        self.check_files(h2)

    def test_the_only_host_is_purged(self):
        [h1] = self.machines("h1")
        self.filesystem_on(h1)
        h1.purge()
        h1.switch_on(first="mkdir /media/c/a /media/c/b")
        self.refused(h1, "mend init /media/c/a /media/c/b", "name the disks that they had")
        h1.set_up(f"mend init /media/b /media/a --address {h1.host.address}")
        self.check_files(h1)

    def test_the_only_host_comes_back_with_an_export(self):
        [h1] = self.machines("h1")
        self.filesystem_on(h1)
        h1.type("mend checkpoint export /media/c/metadata.export")
        h1.reinstall()
        h1.switch_on(first="mkdir -p /var/lib/mendfs/metastore/checkpoints && cd /var/lib/mendfs/metastore && "
                           "cp /media/c/metadata.export checkpoints && echo metadata.export > restore")
        h1.set_up(f"mend init {DISKS}")
        self.check_files(h1)

    def test_a_restore_that_waits_is_not_taken_for_a_dead_metaserver(self):
        h1, h2 = self.machines("h1", "h2")
        self.filesystem_on(h1, h2)
        for machine in (h1, h2):
            machine.switch_off()
        h1.switch_on(first="cd /var/lib/mendfs/metastore && echo - > restore && chown mendfs: restore")
        eventually(lambda: re.match("mend: h1:1111 is not ready yet: .*h2:2222", h1.attempt("mend status").stderr),
                   "it says what it waits for")

    def test_the_host_of_the_only_metaserver_is_purged(self):
        h1, h2 = self.machines("h1", "h2")
        self.filesystem_on(h1, h2)
        h1.purge()
        h1.switch_on()
        h1.set_up(f"mend join - {DISKS}", given=h2.type("mend token"))
        self.check_files(h2)

    def test_a_leader_with_old_metadata_is_not_believed(self):
        h1, h2 = self.machines("h1", "h2")
        store = "/var/lib/mendfs/metastore"
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        h1.switch_off()
        h1.switch_on(first=f"cp -a {store} {store}.old")
        self.until_well(h1)
        h2.set_up(f"mend join {token} /media/a")
        eventually(lambda: "this metaserver is a spare" in h2.type("cat /var/log/mendfs/mendfs-metaserver.log"),
                   "the second metaserver says what it is")
        self.assertNotRegex(h2.type("cat /var/log/mendfs/mendfs-metaserver.log"), "(?i)restore")
        self.assertNotIn("is a spare", h1.type("cat /var/log/mendfs/mendfs-metaserver.log"))

        h2.purge()
        h1.switch_off()
        h1.switch_on(first=f"rm -r {store} && mv {store}.old {store}")
        h2.switch_on()
        eventually(lambda: "metadata older than data" in h1.attempt("mend status").stdout, "it is read-only")
        self.refused(h2, f"mend join {token} /media/a", "is read-only.*older than data")
        self.refused(h1, f"mend init --restore {DISKS}", "is read-only.*older than data")
        h1.type(f"mend join {token}")

        [pid] = [number for line, number in h1.processes().items() if "metaserver.conf" in line]
        h1.type(f"kill -9 {pid}")
        eventually(lambda: h2.attempt(f"mend join {token} /media/a").returncode == 0, "it joins as advised")
        self.assertEqual(list(h2.path("/media/a").glob("renew-*")), [])

    def until_rescued(self, machine):
        def has_last_name(file):
            with contextlib.suppress(FileNotFoundError):
                return b"written-last" in file.read_bytes()
        machine.type(f"mount -t mendfs h1:/ {MNT} && touch {MNT}/written-last && sync {MNT}/* && umount {MNT}")
        folder = machine.path("/media/a/metadata")
        eventually(lambda: any(map(has_last_name, [*folder.glob("*.export"), *folder.glob("*.log")])),
                   "the rescue copy has all names", LONG_DEADLINE)

    def test_the_only_host_is_restored_with_one_of_its_disks(self):
        [h1] = self.machines("h1")
        self.filesystem_on(h1)
        self.until_rescued(h1)
        h1.reinstall()
        h1.switch_on()
        self.refused(h1, f"mend init {DISKS}", f"mend init --restore {DISKS}")
        self.refused(h1, "mend init --restore /media/c", "none of these disks has a store")
        self.assertIn("/media/c takes the place of dataserver 1", h1.set_up("mend init --restore /media/c /media/a"))
        self.check_files(h1)
        self.assertNotIn("write /etc", h1.type("mend init --restore /media/c /media/a"))
        h1.type("echo restore = true > /etc/mendfs/unfinished")  # as a command leaves it that was interrupted
        self.assertNotIn("restore", h1.type("mend host add"))
        self.assertFalse(h1.path("/etc/mendfs/unfinished").exists())

    def begin_restore(self, machine, disks, awaited):
        token = token_in(machine.set_up(f"mend init --restore {disks}", adds=False))
        self.assertIn(f"Dataservers of {awaited} do not answer", machine.attempt("mend host add").stdout)
        return token

    def test_a_host_and_a_mount_follow_the_restore_of_the_first_host(self):
        h1, h2, cl = self.machines("h1", "h2", "cl")
        self.filesystem_on(h1, h2)
        cl.type(f"mend join - && mount -t mendfs h1:/ {MNT}", given=h1.type("mend token"))
        self.until_rescued(h2)
        h1.reinstall()
        h1.switch_on()
        token = self.begin_restore(h1, f"{DISKS} --address {h1.host.address}", "h2")
        for machine in (cl, h2):
            self.assertIn("has the new key", machine.type(f"mend join {token}"))
        self.check_files(h2)
        self.assertEqual(cl.type(f"cat {MNT}/new"), "new\n")

    def test_a_restore_under_another_address_takes_a_disk_that_was_left_out(self):
        [h1] = self.machines("h1")
        self.filesystem_on(h1)
        self.until_rescued(h1)
        h1.reinstall()
        h1.switch_on()
        self.begin_restore(h1, f"/media/a --address {h1.host.address}", "h1")
        h1.set_up(f"mend init --restore {DISKS} --address {h1.host.address}")
        self.assertEqual(sorted(self.stores(h1)), [f"{h1.host.address}:{port}" for port in (2222, 2223)])
        self.check_files(h1)
        self.assertNotIn("h1:1111", h1.attempt("mend status --metaserver h1:1111").stdout)

    def test_a_directory_from_before_a_restore_is_put_aside(self):
        h1, h2, h3 = self.machines("h1", "h2", "h3")
        self.filesystem_on(h1, h2, h3)
        self.until_rescued(h2)
        for machine in (h1, h2, h3):
            machine.switch_off()
        for machine in (h2, h3):
            machine.switch_on(first="rm -r /var/lib/mendfs/metastore")
        h1.switch_on(first="echo broken = true >> /etc/mendfs/metaserver.conf")
        eventually(lambda: all(f":{port:04X} 00000000:0000" in h2.type("cat /proc/net/tcp") for port in (1111, 2222)),
                   "the servers listen")
        eventually(lambda: "could not be asked: h1:1111." in h2.type("mend init --restore /media/a --dry-run"),
                   "only the silent member is named")
        self.assertRegex(h2.type("mend checkpoint restore --from-dataservers h2:2222 --metaserver h2:1111"),
                         "could not be asked: .*h1:1111")
        h1.switch_off()
        h1.switch_on(first="sed -i /^broken/d /etc/mendfs/metaserver.conf")
        self.assertIn("The metadata on h1 is from before a restore", h1.type("mend host add"))
        self.assertEqual(self.metaservers(h2), ["h2:1111"])

        join = f"mend join {token_in(h2.type('mend token'))} {DISKS}"
        self.refused(h1, join, "stop the metaserver of this host")
        [pid] = [number for line, number in h1.processes().items() if "metaserver.conf" in line]
        h1.type(f"kill -9 {pid}")
        eventually(lambda: ":0457 00000000:0000" not in h1.type("cat /proc/net/tcp"), "port 1111 is free")
        h1.set_up(join)
        self.assertTrue(any(h1.path("/var/lib/mendfs/metastore.before-1/log").iterdir()))
        self.assertEqual(self.metaservers(h1), ["h1:1111", "h2:1111", "h3:1111"])
        self.assertNotIn("metastore.before", h1.type(join))
        self.check_files(h1)

    def test_two_of_three_hosts_are_led_through_a_recovery(self):
        h1, h2, h3 = self.machines("h1", "h2", "h3")
        self.filesystem_on(h1, h2, h3)
        token = token_in(h1.type("mend token"))
        for machine in (h2, h3):
            machine.reinstall()
        for machine in (h2, h3):
            machine.switch_on()
            machine.set_up(f"mend join {token} /media/a", adds=False)
        advice = h3.attempt("mend host add").stdout
        self.assertIn("type: mend meta recover h1:1111", advice)
        self.assertNotIn("mend init", advice)
        status = h1.attempt("mend status")
        self.assertNotIn("mend meta add", status.stdout + status.stderr)

        eventually(lambda: h3.attempt("mend meta recover h1:1111 --yes").returncode == 0, "it is recovered")
        # The metaserver has just restarted, and no dataserver has a systemd unit that shows how it was set up.
        eventually(lambda: re.search("only one metaserver\n.*mend join", h1.attempt("mend status").stdout),
                   "the advice is for an installed cluster")
        self.assertNotIn("undone", h1.attempt("mend status").stdout)
        h3.type("mend host add")
        self.assertEqual(self.metaservers(h3), ["h1:1111", "h2:1111", "h3:1111"])
        self.check_files(h3)

    def test_all_hosts_are_installed_anew(self):
        h1, h2, h3 = machines = self.machines("h1", "h2", "h3")
        self.filesystem_on(*machines)
        self.until_rescued(h2)
        for machine in machines:
            machine.reinstall()
        for machine in machines:
            machine.switch_on()
        token = self.begin_restore(h2, "/media/a", "h1, h3")
        self.refused(h3, "mend init --restore /media/a", "on h2 runs")
        h3.set_up(f"mend join {token} /media/a", adds=False)
        self.refused(h3, "mend init --restore /media/a", "on h2 runs")
        h1.set_up(f"mend join {token} {DISKS}")
        self.assertEqual(self.metaservers(h3), ["h1:1111", "h2:1111", "h3:1111"])
        self.check_files(h3)

    def convert_without(self, machine, missing):
        """The programs of this source have just been started on the directories of a release before 2.0.0."""
        def state():
            return json.loads(machine.attempt("mend upgrade status --json").stdout or "{}")

        def is_converted():
            machine.attempt("mend upgrade finish --without-missing --yes")
            return state().get("level", 0) >= 19
        eventually(lambda: {one["name"] for one in state().get("programs", []) if not one["answers"]} == missing,
                   "the conversion waits only for the missing host")
        complaint = machine.attempt("mend status").stderr
        for address in missing:
            self.assertIn(f"{address} does not answer", complaint)
        eventually(is_converted, "the filesystem is converted")

    def test_hosts_that_an_earlier_release_has_set_up(self):
        """scripts/upgrade-check names its programs, and one host then loses its system disk during the planned stop.
        Without those programs, only the settings are as 1.0.0 wrote them."""
        h1, h2, h3 = machines = self.machines("h1", "h2", "h3")
        old = os.environ.get("MENDFS_OLD_BIN")
        for machine in machines if old else []:
            machine.install(old)
            machine.switch_on()
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        filesystem = h1.type("sed -n 's/^filesystem //p' /etc/mendfs/metaservers").strip()
        for name, lines in FIRST_SETTINGS.items():
            text = "\n".join(lines).format(filesystem) + "\n"
            if not old:
                h1.path(f"/etc/mendfs/{name}").write_text(text)
            elif "1.0.0" in h1.type("mend --version"):
                self.assertCountEqual(h1.type(f"grep '^[^#]' /etc/mendfs/{name}").splitlines(), text.splitlines())
        for machine in (h2, h3):
            machine.set_up(f"mend join {token} /media/a")
        self.store_files(h2)
        self.until_well(h2)
        before = self.stores(h2)
        for machine in machines:
            machine.install(BIN)
        h3.reinstall()
        for machine in machines:
            machine.switch_on()
        if old:
            self.convert_without(h2, {"h3:1111", "h3:2222"})
        eventually(lambda: "h3:1111" in h1.attempt("cat /var/lib/mendfs/metaservers-*").stdout, "h1 has heard of h3")
        self.stores(h2)
        self.assertIn("is dataserver 3 again", h3.set_up(f"mend join {token} /media/a"))
        self.assertEqual(self.stores(h2), before)

        h2.type("mend server drain h1:2223 --wait")
        self.assertIn("/media/b is no disk of this host any more", h1.set_up(f"mend join {token} /media/a"))
        self.until_rescued(h2)
        for machine in machines:
            machine.switch_off()
        for machine in machines:
            machine.switch_on(first="rm -r /var/lib/mendfs/metastore")
        ports = [f":{port:04X} 00000000:0000" for port in (1111, 2222)]
        eventually(lambda: all(port in machine.type("cat /proc/net/tcp") for machine in machines for port in ports),
                   "the servers listen")
        h1.set_up("mend init --restore /media/a")
        self.check_files(h3)

    def test_the_first_host_does_without_its_metaserver(self):
        h1, h2, h3 = self.machines("h1", "h2", "h3")
        token = token_in(h1.set_up(f"mend init {DISKS}"))
        for machine in (h2, h3):
            machine.set_up(f"mend join {token} /media/a")
        eventually(lambda: "h3:1111" in h1.attempt("cat /var/lib/mendfs/metaservers-*").stdout, "h1 has heard of h3")
        h1.switch_off()
        h1.switch_on(first="echo broken = true >> /etc/mendfs/metaserver.conf")
        self.assertNotIn("h2", h1.path("/etc/mendfs/metaservers").read_text())
        eventually(lambda: "h2:2222" in h2.attempt("mend status").stdout, "another metaserver leads")
        h1.type("setsid -f gateway --config /etc/mendfs/gateway.conf 5001 > /var/log/gateway.log 2>&1")
        eventually(lambda: ":1389 " in h1.type("cat /proc/net/tcp"), "the gateway listens on port 5001")
        h1.type(f"mend token && mount -t mendfs h1:/ {MNT}")
        eventually(lambda: "h2:2222" in h1.attempt("mend status").stdout, "h1 tells of the filesystem")


if __name__ == "__main__":
    host_cluster.main()
