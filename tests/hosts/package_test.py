"""The package's settings, services and manual fit a host that mend init has set up."""

import http.client
import re
import shlex
import socket
import xmlrpc.client

import host_cluster
from installed import DISKS, MNT, PACKAGING, InstalledScenario
from processes import eventually

ROOT = PACKAGING.parent
RUNBOOK = ROOT / "docs/operating/runbook.md"
AS_NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups"
# How the error for a wrong command line ends.
USAGE = re.compile(r"--help\)$", re.M)


def commands_in(file):
    """Those of examples, and those within sentences."""
    text = file.read_text()
    shown = re.findall(r"^ {4,}(?:\w+# )?(\w.*?)(?: +#.*)?$", text, re.M)
    return shown, [" ".join(quoted.split()) for quoted in re.findall(r"`([^`]+)`", text)]


class Package(InstalledScenario):
    def status_of(self, machine, port, target, name="localhost"):
        connection = http.client.HTTPConnection(machine.host.address, port, timeout=30)
        self.addCleanup(connection.close)
        try:
            with machine.host.inside():
                connection.request("GET", target, headers={"Host": name})
        except ConnectionRefusedError:
            return None
        return connection.getresponse().status

    def test_settings_for_other_machines(self):
        [h1] = self.machines("h1")
        h1.type("sed -i 's/^#plain/plain/' /etc/mendfs/dataserver.conf")
        h1.type(r"printf 'listen = 0.0.0.0\nno-password = true\n' >> /etc/mendfs/gateway.conf")
        h1.set_up(f"mend init {DISKS}")
        self.assertEqual([self.status_of(h1, port, "/metrics") for port in (9101, 9102)], [200, 200])
        self.assertEqual(eventually(lambda: self.status_of(h1, 5000, "/", "h1:5000"), "the gateway listens"), 200)
        self.assertEqual(self.status_of(h1, 5000, "/", "other:5000"), 403)

        [line] = re.findall(r"ExecStart=/usr/bin/(.*)", (PACKAGING / "units/mendfs-dataserver@.service").read_text())
        stray = h1.attempt(line.replace("%i", "2"))
        self.assertEqual(stray.returncode, 2, "systemd must not start it again")
        self.assertIn("mendfs-dataserver@2222, mendfs-dataserver@2223", stray.stderr)

    def test_the_first_dataserver_has_the_plain_port_that_is_set(self):
        [h1] = self.machines("h1")
        h1.type("sed -i 's/^#plain/plain/' /etc/mendfs/dataserver.conf")
        with h1.host.inside(), socket.create_server(("", 2222)):
            h1.set_up(f"mend init {DISKS}")
        self.assertEqual([self.status_of(h1, port, "/metrics") for port in (9101, 9102, 9103)], [200, None, 200])

    def test_a_dataserver_tells_the_unit_of_its_control_group(self):
        [h1] = self.machines("h1")
        groups = {
            "0::/system.slice/system-mendfs\\x2ddataserver.slice/mendfs-dataserver@0.service\n": "mendfs-dataserver@0",
            "2:cpu:/\n1:name=systemd:/system.slice/mendfs-disk.service\n0::/\n": "mendfs-disk",
            "0::/system.slice/ssh.service\n": None,
            "0::/user.slice/mendfs-trial.scope\n": None,
        }
        for port, text in enumerate(groups, 2222):
            h1.path(f"/run/{port}").write_text(text)
            h1.type(f"setsid -f sh -c 'mount --bind /run/{port} /proc/$$/cgroup && "
                    f"exec dataserver --join 1111 --dir /media/a/{port} {port}' > /var/log/{port} 2>&1")
        for port, unit in enumerate(groups.values(), 2222):
            with h1.host.inside(), xmlrpc.client.ServerProxy(f"http://127.0.0.1:{port}") as server:
                self.assertEqual(eventually(server.node.identity, "it answers").get("unit"), unit)

    def test_the_commands_of_the_runbook_and_the_alerts(self):
        """No server runs, and the user is not root: so each is read, and none does anything."""
        [h1] = self.machines("h1")
        units = set(re.findall(r"(mendfs-[\w@]+)\.log", h1.type(f"mend init --dry-run {DISKS}")))
        shown, quoted = commands_in(RUNBOOK)
        quoted += commands_in(PACKAGING / "monitoring/alerts.yml")[1]
        self.assertRegex(h1.attempt(f"{AS_NOBODY} mend status --wrong").stderr, USAGE)
        commands = {line for line in shown + quoted if line.startswith(("mend ", "systemctl ", "journalctl "))}
        self.assertGreater(len(commands), 40)
        for command in sorted(commands):
            with self.subTest(command):
                if command.startswith("mend "):
                    # A sentence may just name a command.
                    is_name = command not in shown and re.fullmatch(r"mend( [a-z]+)+", command)
                    done = h1.attempt(f"{AS_NOBODY} {command}")
                    if not (is_name and re.match(r"mend: \S+ is required", done.stderr)):
                        self.assertNotRegex(done.stderr, USAGE)
                for word in shlex.split(command):
                    if word.startswith("mendfs-") and "*" not in word:
                        self.assertIn(word, units)

    def test_the_package_has_the_runbook_and_what_it_links_to(self):
        shipped = [ROOT / name for name in (ROOT / "debian/mendfs.docs").read_text().split()]
        linked = [(RUNBOOK.parent / name).resolve() for name in re.findall(r"\]\(([^#):]+)[#)]", RUNBOOK.read_text())]
        for page in [RUNBOOK, *linked]:
            self.assertTrue(page.exists() and any(page.is_relative_to(top) for top in shipped), page)

    def test_the_mount_of_a_disk_wants_its_dataserver(self):
        [h1] = self.machines("h1")
        h1.type("mkdir -p /run/systemd/system /run/generated /etc/systemd/system/multi-user.target.wants /media/b/store")
        h1.path("/run/systemd/system/mendfs-dataserver@.service").touch()
        stand_ins = {"systemctl": "exit 1", "systemd-escape": 'echo "${3#/}.mount" | tr / -'}
        for name, script in stand_ins.items():
            h1.type(f"rm -f /usr/sbin/{name}; cat > /usr/sbin/{name}; chmod +x /usr/sbin/{name}", f"#!/bin/sh\n{script}\n")
        self.assertIn("has not started", h1.attempt("mend init /media/a /media/b/store").stderr)
        h1.type("ln -s /run/systemd/system/mendfs-dataserver@.service "
                "/etc/systemd/system/multi-user.target.wants/mendfs-dataserver@2223.service")
        # 1.0.0 has written this line too, and its files stay.
        h1.type("grep -x 'RequiresMountsFor=\"/media/b/store\"' /etc/systemd/system/mendfs-dataserver@2223.service.d/disk.conf")
        h1.type("sh -s /run/generated", given=(PACKAGING / "mendfs-generator").read_text())
        self.assertTrue(h1.path("/run/generated/media-b.mount.wants/mendfs-dataserver@2223.service").is_symlink())
        self.assertFalse(h1.path("/run/generated/media-a.mount.wants").exists(), "that service is not enabled")

    def test_a_purge_warns(self):
        [h1] = self.machines("h1")
        prerm, postrm = ((ROOT / f"debian/mendfs.{name}").read_text() for name in ("prerm", "postrm"))
        self.assertEqual(h1.attempt("sh -s remove", prerm).stderr, "")
        h1.set_up(f"mend init {DISKS}")
        h1.type("mkdir '/media/not used' && mount -t mendfs h1:/ '/media/not used' && mount -t mendfs h1:/ /media/mnt")
        self.assertEqual(h1.attempt("sh -s upgrade", prerm).stderr, "")
        self.assertRegex(h1.attempt("cd /media/mnt && sh -s remove", prerm).stderr,
                         "(?s)mounts wait.*Unmounted: /media/not used\n  Still mounted[^\n]*/media/mnt\n$")
        [pid] = [number for line, number in h1.processes().items() if "metaserver.conf" in line]
        h1.type(f"kill -9 {pid} && umount -l /media/mnt")
        self.assertIn("mend init '/media/a' '/media/b'", h1.attempt("sh -s purge", postrm).stderr)
        self.assertEqual(h1.type("ls /etc/mendfs"), "")

    def test_a_mirror_has_one_timer_which_goes_with_the_package(self):
        [h1] = self.machines("h1")
        h1.type("mkdir -p /run/systemd/system /etc/systemd/system")
        for name in ("systemctl", "deb-systemd-invoke"):
            h1.type(f"rm -f /usr/sbin/{name}; cat > /usr/sbin/{name}; chmod +x /usr/sbin/{name}",
                    '#!/bin/sh\necho "$*" >> /run/calls\n')

        def timers_after(words):
            h1.type(f"mend mirror --metaserver h1:1111 {words}")
            return h1.type("ls /etc/systemd/system").count(".timer\n")
        self.assertEqual(timers_after("site1:/lab/ /lab --every 1h"), 1)
        self.assertEqual(timers_after("site1:/lab /lab --every 2h"), 1)
        self.assertEqual(timers_after("site1:/other /other --every 2h"), 2)
        self.assertEqual(timers_after("site1://lab /lab/ --every off"), 1)
        h1.type("sh -s remove", (ROOT / "debian/mendfs.prerm").read_text())
        self.assertIn("stop mend-mirror-*.timer", h1.type("cat /run/calls"))
        h1.type("sh -s purge", (ROOT / "debian/mendfs.postrm").read_text())
        self.assertNotIn("mend-mirror", h1.type("ls -R /etc/systemd/system"))

    def test_an_upgrade_leaves_the_settings_alone(self):
        self.assertNotRegex((ROOT / "debian/mendfs.install").read_text(), r"\setc/", "dpkg would ask about each edit")
        [h1] = self.machines("h1")
        h1.type("mount -t tmpfs none /usr/share && mkdir -p /usr/share/mendfs/conf && "
                "mv /etc/mendfs/*.conf /usr/share/mendfs/conf && echo mine > /etc/mendfs/gateway.conf")
        h1.type("sh -s configure", (ROOT / "debian/mendfs.postinst").read_text())
        self.assertEqual(h1.type("cat /etc/mendfs/gateway.conf"), "mine\n")
        h1.type("cmp /etc/mendfs/dataserver.conf /usr/share/mendfs/conf/dataserver.conf")

    def test_an_upgrade_from_before_2_0_0_tells_of_the_planned_stop(self):
        [h1] = self.machines("h1")
        h1.set_up(f"mend init {DISKS}")
        self.until_well(h1)
        h1.type("mount -t tmpfs none /usr/share && mkdir -p /usr/share/mendfs/conf /run/systemd/system && "
                "cp /etc/mendfs/*.conf /usr/share/mendfs/conf")
        for name in ("systemctl", "deb-systemd-invoke"):
            h1.type(f"rm -f /usr/sbin/{name}; cat > /usr/sbin/{name}; chmod +x /usr/sbin/{name}",
                    '#!/bin/sh\necho "$*" >> /run/calls\n')

        def said(arguments):
            done = h1.attempt(f"sh -s {arguments}", (ROOT / "debian/mendfs.postinst").read_text())
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stderr
        running = h1.processes()
        for version in ("0.1.0", "1.0.0", "1.1.0"):
            warning = said(f"configure {version}")
            self.assertIn(f"the upgrade from {version} takes one planned stop", warning)
        page = re.search(r"/usr/share/doc/mendfs/(\S+)", warning)[1]
        self.assertIn("planned stop", (ROOT / page).read_text())
        for arguments in ("configure ''", "configure 2.0.0", "configure 10.0.0", "abort-upgrade 1.1.0"):
            self.assertEqual(said(arguments), "", arguments)
        self.assertEqual(set(h1.type("cat /run/calls").splitlines()), {"--system daemon-reload"})
        self.assertEqual(h1.processes(), running)

    def test_no_settings_are_written_before_the_disks_are_synced(self):
        [h1] = self.machines("h1")
        h1.type("ln -s /bin/false /usr/sbin/sync")
        done = h1.attempt(f"mend init {DISKS}")
        self.assertIn(f"sync -f {DISKS} /var/lib/mendfs", done.stdout)
        self.assertIn("was not synced", done.stderr)
        self.assertFalse(h1.path("/etc/mendfs/disks").exists())

    def test_the_mounts_of_the_manual_are_for_all_users(self):
        [h1] = self.machines("h1")
        h1.set_up(f"mend init {DISKS}")
        [command] = [line for line in commands_in(ROOT / "README.md")[0] if line.startswith("mount -t")]
        h1.type(f"{command.replace('/mnt', MNT)} && touch {MNT}/file && sync {MNT}/file")
        self.assertEqual(h1.type(f"{AS_NOBODY} ls {MNT} && umount {MNT}"), "file\n")
        [line] = [line for line in commands_in(ROOT / "docs/operating/install.md")[0] if "_netdev" in line]
        h1.type("cat > /etc/fstab", line.replace("/mnt", MNT) + "\n")
        h1.switch_off()
        h1.switch_on(first="mount -a")
        self.assertEqual(h1.type(f"{AS_NOBODY} ls {MNT}"), "file\n")


if __name__ == "__main__":
    host_cluster.main()
