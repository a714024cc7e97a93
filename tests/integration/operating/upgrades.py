"""What the tests of upgrades share: three hosts that an old release fills, and the comparison with what it stored."""

import json
import os
import subprocess

from cluster import Scenario, eventually
from everything import Histories, Level18, change_plain, fill_plain
from manifest import manifest_of
from processes import DEADLINE, Mount


def install(process, release):
    process.command[0] = str(release / os.path.basename(process.command[0]))


class UpgradeScenario(Scenario):
    """A release is the folder of its programs. A subclass names two, and commands run the new one by default."""

    maxDiff = None
    old = new = None
    has_level_18 = False  # whether fill_three_hosts() also stores what level 18 has added

    def mend(self, *arguments, release=None):
        metaservers = ",".join(str(server.port) for server in self.system.metaservers)
        command = [(release or self.new) / "mend", *arguments, "--metaserver", metaservers]
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=DEADLINE)

    def done(self, *arguments, release=None):
        done = self.mend(*arguments, release=release)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def state(self, release=None):
        """Waits for all programs, because one that does not answer in time has no version."""
        def complete():
            state = json.loads(self.mend("upgrade", "status", "--json", release=release).stdout)
            return "programs" in state and all(one["answers"] for one in state["programs"]) and state
        return eventually(complete, "all programs answer")

    def until_safe(self, release=None):
        """Returns what `mend upgrade status` says once the next host may be restarted."""
        def page():
            done = self.mend("upgrade", "status", release=release)
            return done.returncode == 0 and done.stdout
        return eventually(page, "the next host may be restarted")

    def mount(self, name, release, system=None):
        """Returns a mount that is not started yet."""
        system = system or self.system
        path = system.directory / name
        command = [*system.mount_command(path, ["noatime"]), "-f"]
        mount = Mount(name, command, path.with_suffix(".log"), path.parent, path)
        install(mount, release)
        system.mounts.append(mount)
        return mount

    def mount_command(self, name, release):
        mount = self.mount(name, release)
        mount.path.mkdir()
        return mount.command

    def fill_three_hosts(self):
        """Each host has a metaserver and a dataserver of the old release. Returns a running mount of that release."""
        # The stories of everything.py begin in the original layout, and an older release may have no other.
        system = self.system = self.cluster(dataservers=3, metaservers=3, start=False, original_layout=True)
        self.hosts = list(zip(system.metaservers, system.dataservers))
        for number, server in enumerate(system.dataservers):
            server.command += ["--host", f"h{number}"]
        for server in system.servers:
            install(server, self.old)
        system.restart_servers()
        mount = self.mount("old", self.old)
        mount.start()
        self.done("set", "--copies", "3", "--write-min", "2", "/", release=self.old)
        (mount.path / "plain").mkdir()
        fill_plain(mount.path / "plain")
        change_plain(mount.path / "plain")
        Histories(system, mount.path, self.old).fill()
        if self.has_level_18:
            Level18(system, mount.path, self.old).fill()
        self.filled = self.look(self.old)
        return mount

    def look(self, release):
        """Returns all that fill_three_hosts() has stored. A new mount has none of it in its caches."""
        mount = self.mount(f"look{len(self.system.mounts)}", release)
        mount.start()
        seen = manifest_of(mount.path / "plain") | Histories(self.system, mount.path, release).look()
        if self.has_level_18:
            added = Level18(self.system, mount.path, release).look()
            seen |= {f"level 18: {key}": value for key, value in added.items()}
        mount.unmount()
        return seen

    def assert_as_filled(self, release):
        now = self.look(release)
        self.assertEqual({key: (self.filled.get(key), now.get(key)) for key in self.filled.keys() | now.keys()
                          if self.filled.get(key) != now.get(key)}, {})
