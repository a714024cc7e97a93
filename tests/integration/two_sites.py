"""Two clusters, and a real sshd through which each reaches the other."""

import getpass
import json
import os
import shlex
import subprocess

from cluster import BIN
from processes import LONG_DEADLINE

SSHD = "/usr/sbin/sshd"


class Site:
    """A cluster, and the settings of an sshd that finds its `mend`. Its files lie in the cluster's directory."""

    def __init__(self, system, name, programs=BIN):
        self.system, self.name, self.mnt = system, name, system.mnt
        self.home = system.directory / "ssh"
        self.home.mkdir(0o700)
        for key in ("host", "user"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.home / key], check=True)
        self.authorize()
        self.metaserver = ",".join(str(server.port) for server in system.metaservers)
        self.settings = self.home / "sshd_config"
        self.install(programs)
        if os.geteuid() == 0:
            os.makedirs("/run/sshd", exist_ok=True)

    def install(self, programs):
        """From now on, this site's commands and its sshd run the `mend` of that folder."""
        self.programs = programs
        self.settings.write_text(
            f"HostKey {self.home}/host\nAuthorizedKeysFile {self.home}/authorized\nStrictModes no\nUsePAM no\n"
            f"PidFile none\nSetEnv PATH={programs}:/usr/bin:/bin MENDFS_METASERVER={self.metaserver}\n")

    def authorize(self, options=""):
        (self.home / "authorized").write_text(f"{options} {(self.home / 'user.pub').read_text()}")

    def ssh(self, way=None):
        """The command that reaches it. By default, each connection starts an sshd of its own, which has no port."""
        way = way or f"ProxyCommand {SSHD} -i -f {self.settings}"
        (self.home / "known").write_text(f"{self.name} {(self.home / 'host.pub').read_text()}")
        (self.home / "config").write_text(
            f"User {getpass.getuser()}\nIdentityFile {self.home}/user\nIdentitiesOnly yes\nBatchMode yes\n"
            f"HostKeyAlias {self.name}\nUserKnownHostsFile {self.home}/known\n{way}\n")
        return f"ssh -F {shlex.quote(str(self.home / 'config'))}"

    def command(self, *words):
        return [str(self.programs / "mend"), "--metaserver", self.metaserver, *map(os.fspath, words)]

    def mend(self, *words, **options):
        options.setdefault("stdout", subprocess.PIPE)
        return subprocess.run(self.command(*words), stderr=subprocess.PIPE, timeout=LONG_DEADLINE, **options)

    def answer(self, *words, **options):
        """The JSON of a command that must succeed."""
        done = self.mend(*words, "--json", **options)
        assert done.returncode == 0, done
        return json.loads(done.stdout)
