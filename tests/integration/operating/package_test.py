"""What the Debian package adds to the programs: settings files with every option, and mount(8)'s helper."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import cluster
from processes import DEADLINE

PACKAGING = pathlib.Path(__file__).parents[3] / "packaging"


def options_of(program):
    """The long options and the positionals that --help lists."""
    text = subprocess.run([cluster.BIN / program, "--help"], capture_output=True, text=True, check=True).stdout
    long = re.findall(r"^  (?:-\w, )?--([\w-]+)", text, re.M)
    positional = re.findall(r"^  (\w+)", text.split("Options:")[0].split("Arguments:")[1].lower(), re.M)
    return set(long + positional) - {"help", "version", "config"}


class Version(unittest.TestCase):
    def test_the_programs_the_package_and_the_changelog_have_the_same(self):
        version = subprocess.check_output([cluster.BIN / "mend", "--version"], text=True).split()[1]
        self.assertEqual((PACKAGING.parent / "debian/changelog").read_text().split()[1], f"({version})")
        self.assertRegex((PACKAGING.parent / "CHANGELOG.md").read_text(), rf"(?m)^## {re.escape(version)}\b")


class Settings(unittest.TestCase):
    def test_each_option_is_in_the_settings_file(self):
        # The service sets the last two itself.
        for program, set_by_service in (("metaserver", set()), ("dataserver", {"index", "dir"}), ("gateway", set())):
            text = (PACKAGING / "conf" / f"{program}.conf").read_text()
            named = set(re.findall(r"^#?([\w-]+) = ", text, re.M))
            self.assertEqual(named, options_of(program) - set_by_service)

    def test_the_programs_read_it(self):
        for program, arguments in (("metaserver", []), ("dataserver", ["--dir", "d", "7"]), ("gateway", [])):
            text = (PACKAGING / "conf" / f"{program}.conf").read_text()
            with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
                # All that is commented out, and one value that ends the program before it begins.
                text = re.sub(r"^#([\w-]+ = )", r"\1", text, flags=re.M)
                file.write(text.replace("127.0.0.1:1111", "127.0.0.1:0").replace("127.0.0.1:4444", "127.0.0.1:3333"))
                file.flush()
                done = subprocess.run([cluster.BIN / program, "--config", file.name, *arguments],
                                      capture_output=True, text=True, timeout=DEADLINE)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertRegex(done.stderr, "127.0.0.1:0|index 7")


class Services(unittest.TestCase):
    def test_they_may_ask_how_the_clock_is_doing(self):
        units = [file for file in (PACKAGING / "units").rglob("*") if file.is_file()]
        self.assertTrue(units)
        self.assertEqual([file.name for file in units if re.search(r"^ProtectClock=", file.read_text(), re.M)], [])

    def test_starting_a_server_does_not_touch_home(self):
        # For these settings systemd calls stat on /home, which hangs if that is a mount whose metaserver is down.
        for file in (PACKAGING / "units").rglob("*"):
            if file.is_file():
                self.assertNotRegex(file.read_text(), r"(?m)^(ProtectHome=|ProtectSystem=strict|DynamicUser=)", file.name)

    def test_logins_do_not_wait_for_a_data_disk_and_mounts_stop_before_its_server(self):
        def settings(*names):
            text = "".join((PACKAGING / "units" / name).read_text() for name in names)
            return re.findall(r"(?m)^(\w+)=(.*)", text)
        # The service waits for the check of its disk, and logins wait for what comes before remote-fs-pre.target.
        service = settings("mendfs-dataserver@.service", "mendfs-.service.d/common.conf")
        self.assertEqual([value for name, value in service if name == "Before"], [])
        [(name, command)] = [(name, value) for name, value in service if ".target" in value and "%i" in value]
        self.assertEqual((name, command.split()[:-1]), ("ExecStartPost", ["-+systemctl", "start", "--no-block"]))
        order = dict(settings(command.split()[-1].replace("%i", "")))
        self.assertEqual([order.get(name) for name in ("After", "Before", "Wants", "WantedBy")],
                         ["mendfs-dataserver@%i.service", "remote-fs-pre.target", "remote-fs-pre.target", None])

    def test_a_dataserver_whose_disk_is_not_mounted_says_so(self):
        # Without its capabilities, root is refused like the user of a service.
        unprivileged = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []

        def said(store):
            done = subprocess.run([*unprivileged, cluster.BIN / "dataserver", "0", "2222", "2223", "--dir", store],
                                  capture_output=True, text=True, timeout=DEADLINE)
            self.assertEqual(done.returncode, 1, done.stderr)
            return done.stderr
        with tempfile.TemporaryDirectory() as folder:
            point = pathlib.Path(folder).resolve() / "disk"
            point.mkdir(0o555)
            for store in (point, point / "store"):
                self.assertRegex(said(store), f"^dataserver: nothing is mounted at {store}, .*: mount the disk")
            # A store that is there, but belongs to another user, is a different fault.
            point.chmod(0o755)
            (point / "lock").touch(0o400)
            self.assertEqual(said(point), f"dataserver: open {point}/lock: Permission denied\n")

    def test_only_the_gateway_has_a_capability(self):
        def bounding_set(unit):
            # systemd reads the drop-in last, and an empty value there would undo that of the unit.
            text = "".join((PACKAGING / "units" / name).read_text() for name in (unit, "mendfs-.service.d/common.conf"))
            return re.findall(r"(?m)^CapabilityBoundingSet=(.*)", text)
        self.assertEqual({unit.name: bounding_set(unit.name) for unit in (PACKAGING / "units").glob("*.service")},
                         {"mendfs-metaserver.service": [""], "mendfs-dataserver@.service": [""],
                          "mendfs-gateway.service": ["CAP_NET_BIND_SERVICE"]})
        self.assertIn("\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n", (PACKAGING / "units/mendfs-gateway.service").read_text())


class MountHelper(unittest.TestCase):
    """With a fuseclient that says what it was asked, and fails as often as it is told."""

    def run_helper(self, *arguments, failures=0, status=1):
        with tempfile.TemporaryDirectory() as folder:
            stub = pathlib.Path(folder, "fuseclient")
            stub.write_text(f"""#!/bin/sh
case "$*" in *,odd*) echo "fuseclient: -o odd: no such mount option; --help lists them" >&2; exit 2 ;; esac
echo "$@"
[ "$(ls {folder} | grep -c tried)" -ge {failures} ] || {{ : > {folder}/tried$$; exit {status}; }}
""")
            stub.chmod(0o755)
            # What root's mounts are noted with, and remounted.
            noted = pathlib.Path(folder, "mount")
            noted.write_text("#!/bin/sh\necho mount \"$@\" >&2\n")
            noted.chmod(0o755)
            entered = pathlib.Path(folder, "nsenter")
            entered.write_text("#!/bin/sh\necho nsenter \"$1\" \"$2\"\n")
            entered.chmod(0o755)
            environment = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}
            return subprocess.run([PACKAGING / "mount.mendfs", *arguments], capture_output=True, text=True,
                                  env=environment, timeout=DEADLINE)

    def test_options_of_fstab_are_taken(self):
        wanted = ("rw,_netdev,nofail,noauto,x-systemd.automount,x-systemd.device-timeout=5,user,nodiratime,strictatime,"
                  "lazytime,norelatime,silent,nomand,allow_other,timeout=9")
        done = self.run_helper("m:1", "/mnt", "-o", wanted)
        self.assertEqual((done.returncode, done.stdout), (0, "/mnt m:1 -o fsname=m:1,rw,allow_other,timeout=9\n"))

    def test_a_host_that_mount_has_taken_for_a_folder_is_a_host(self):
        self.assertEqual(self.run_helper("/srv", "/mnt", "-o", "wait").stdout, "/mnt srv:1111 -o fsname=srv,wait\n")

    def test_a_remount_is_left_to_the_kernel(self):
        done = self.run_helper("m:1", "/mnt", "-o", "remount,ro,_netdev,noatime")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", "mount -i -o remount,ro,noatime /mnt\n"))

    def test_a_dry_run_changes_nothing(self):
        for arguments in (["-f"], ["-f", "-o", "remount,ro"], ["-nfv", "-oremount,ro"]):
            done = self.run_helper("m", "/mnt", *arguments)
            self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))

    def test_only_a_sloppy_mount_leaves_unknown_options_out(self):
        done = self.run_helper("m", "/mnt", "-s", "-o", "odd,ro,odd")
        self.assertEqual((done.returncode, done.stdout), (0, "/mnt m:1111 -o fsname=m,ro\n"))
        done = self.run_helper("m", "/mnt", "-o", "ro,odd")
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("-o odd: no such mount option", done.stderr)
        self.assertEqual(self.run_helper("m", "/mnt", "-s", "-o", "ro", failures=9, status=2).returncode, 2)

    def test_it_mounts_in_the_namespace_that_is_named(self):
        file = f"/proc/{os.getpid()}/ns/mnt"
        for name in (file, str(os.getpid())):
            done = self.run_helper("m", "/mnt", "-N", name)
            self.assertEqual(done.stdout.splitlines()[0], f"nsenter --mount={file} fuseclient")
        self.assertEqual(self.run_helper("m", "/mnt", "-N", file, "-o", "remount,ro").stdout,
                         f"nsenter --mount={file} mount\n")

    def test_nosymfollow_is_set_or_refused(self):
        done = self.run_helper("m", "/mnt", "-o", "nosymfollow")
        self.assertIn("mount -i -o remount,bind,nosymfollow /mnt" if os.geteuid() == 0 else "only root", done.stderr)

    def test_the_port_may_be_missing(self):
        for given, used in (("m", "m:1111"), ("m:5", "m:5"), ("[::1]", "[::1]:1111"), ("[::1]:5", "[::1]:5"),
                            ("m0,m1:5,[::1]", "m0:1111,m1:5,[::1]:1111"), ("m:/", "m:1111:/"),
                            ("m0,[::1]:5:/a,b:/*", "m0:1111,[::1]:5:/a,b:/*")):
            name = given.replace(",", "\\,")
            self.assertEqual(self.run_helper(given, "/a b").stdout, f"/a b {used} -o fsname={name}\n")

    def test_it_tries_again(self):
        self.assertEqual(self.run_helper("m", "/mnt", "-o", "retry=1", failures=2).stdout.count("\n"), 3)
        self.assertEqual(self.run_helper("m", "/mnt", "-o", "retry=0", failures=2).returncode, 1)
        for typed in ("08", "30s", "5min", "2 Hours", "1d"):
            self.assertEqual(self.run_helper("m", "/mnt", "-o", f"retry={typed}", failures=1).returncode, 0, typed)
        self.assertEqual(self.run_helper("m", "/mnt", "-o", "retry=00", failures=1).returncode, 1)
        # A wrong command line stays wrong.
        self.assertEqual(self.run_helper("m", "/mnt", failures=2, status=2).returncode, 2)

    def test_bad_input_is_named(self):
        for arguments in (["m"], ["m", "/mnt", "more"], ["m", "/mnt", "-o"], ["m", "/mnt", "-x"],
                          ["m", "/mnt", "-N"], ["m", "/mnt", "-N", "/no/such"],
                          ["m", "/mnt", "-o", "retry=x"], ["m", "/mnt", "-o", "retry="],
                          ["m", "/mnt", "-o", "retry=5x"], ["m", "/mnt", "-o", "retry=1234567"]):
            done = self.run_helper(*arguments)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"^mount\.mendfs: .+\n$")


if __name__ == "__main__":
    unittest.main()
