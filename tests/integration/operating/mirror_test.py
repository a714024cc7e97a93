"""docs/operating/mirror.md with real programs. tests/sim/mirror has the sequences of changes and faults."""

import os
import signal
import socket
import stat
import subprocess

import cluster
from acls import DEFAULT, FOR_NOBODY
from cluster import Scenario, eventually
from manifest import content_of
from two_sites import Site

ODD_NAME = os.fsdecode(b"it's \"$(touch x)\"; *\n\xff")
MIB = 1 << 20
STREAMS = cluster.SHARED.parent / "compat"


def tree_of(folder):
    first_names = {}

    def described(path):
        status = path.lstat()
        marks = {name: os.getxattr(path, name, follow_symlinks=False)
                 for name in os.listxattr(path, follow_symlinks=False) if not name.startswith("trusted.mendfs.")}
        content = os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else None
        first = first_names.setdefault(status.st_ino, str(path.relative_to(folder)))
        return status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, marks, content, first
    return {str(path.relative_to(folder)): described(path) for path in [folder, *sorted(folder.rglob("*"))]}


def fill(lab):
    (lab / "papers").mkdir(parents=True)
    os.setxattr(lab / "papers", DEFAULT, FOR_NOBODY)
    (lab / "papers" / ODD_NAME).write_bytes(b"odd")
    (lab / "papers/draft").write_bytes(content_of(3000))
    os.setxattr(lab / "papers/draft", "user.colour", b"\0red")
    os.link(lab / "papers/draft", lab / "linked")
    os.symlink("../nowhere", lab / "papers/symlink")
    os.mkfifo(lab / "fifo")
    with open(lab / "sparse", "wb") as file:
        file.seek(8 * MIB)
        file.write(b"end")
    (lab / "sparse").chmod(0o4750)


class Mirror(Scenario):
    def setUp(self):
        self.first, self.second = (Site(self.cluster(dataservers=2), name) for name in ("site1", "site2"))
        self.lab, self.copy = self.first.mnt / "lab", self.second.mnt / "lab"
        fill(self.lab)

    def push(self, *options):
        return ["mirror", "/lab", "site2:/lab", "--ssh", self.second.ssh(), *options]

    def assert_arrived(self, answer):
        name = answer["streams"][-1]["snapshot"]
        self.assertEqual(tree_of(self.copy / ".snap" / name), tree_of(self.lab / ".snap" / name))

    def test_a_push_a_pull_and_the_way_back(self):
        (self.lab / "image").write_bytes(content_of(8 * MIB))
        self.assert_arrived(self.first.answer(*self.push()))
        self.assertLess((self.copy / "sparse").stat().st_blocks * 512, MIB)
        with open(self.lab / "image", "r+b") as image:
            image.write(b"x" * 4096)
        (self.lab / "papers").rename(self.lab / "published")
        pulled = self.second.answer("mirror", "site1:/lab", self.copy, "--ssh", self.first.ssh(), "--keep", "1",
                                    "--hold", "1d", "--verify")
        self.assertEqual([stream["is_check"] for stream in pulled["streams"]], [False, True])
        self.assertLess(pulled["bytes"], 20_000)
        self.assert_arrived(pulled)
        [kept] = self.second.answer("snapshot", "list", "/lab")["snapshots"]
        self.assertIsNotNone(kept["held_until_ns"])
        self.assertIn(f"received     /lab has {kept['name']}, taken", self.second.mend("status").stdout.decode())

        (self.copy / "since").write_text("written at the second site")
        refused = self.first.mend(*self.push())
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr.decode(), "site2: /lab: it has changed since .* as in /lab/since. With --force")
        back = self.second.answer("mirror", "/lab", "site1:/lab", "--ssh", self.first.ssh())
        self.assertLess(back["bytes"], 20_000)
        self.assert_arrived(back)

    def test_it_goes_on_after_a_kill(self):
        (self.lab / "image").write_bytes(content_of(16 * MIB))
        command = self.first.command(*self.push("--bwlimit", "1M", "--progress"))
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as run:
            line = next(line for line in run.stderr if " left" in line)
            self.assertRegex(line, r"mirror-\S+: \d+ files?, .* of .*, .*/s, 0:\d\d:\d\d left")
            eventually(lambda: (self.copy / "image").exists() and (self.copy / "image").stat().st_size > 10 * MIB,
                       "most of it has arrived")
            run.send_signal(signal.SIGKILL)
        self.assertFalse((self.copy / ".snap").exists())
        rest = self.first.answer(*self.push())
        self.assertLess(rest["bytes"], 12 * MIB)
        self.assert_arrived(rest)

    def test_a_mirror_of_a_folder_above_a_target_passes_on_no_half_of_its_first_run(self):
        (self.lab / "image").write_bytes(content_of(8 * MIB))
        backups = self.second.mnt / "backups"
        (backups / "groups").mkdir(parents=True)
        inward = ["mirror", "/lab", "site2:/backups/groups/lab", "--ssh", self.second.ssh()]
        onward = ["mirror", "/backups", "site1:/third", "--ssh", self.first.ssh()]
        self.second.answer(*onward)
        self.second.answer("snapshot", "create", "/backups", "before")
        with subprocess.Popen(self.first.command(*inward, "--bwlimit", "500K")) as run:
            eventually((backups / "groups/lab/image").exists, "the first run has begun")
            run.send_signal(signal.SIGKILL)
        self.second.answer("snapshot", "create", "/backups", "halfway")
        passed_on = os.listdir(self.first.mnt / "third/.snap")
        self.assertIn("subfolder /groups/lab has only partly received", self.refusal(self.second.command(*onward))[1])
        self.assertEqual(os.listdir(self.first.mnt / "third/.snap"), passed_on)

        self.first.answer(*inward)
        # The snapshot itself shows where the target was.
        (backups / "groups/lab").rename(backups / "moved")
        for since in ([], ["--since", "before"]):
            self.assertIn("subfolder /groups/lab had only partly received",
                          self.refusal(self.second.command("send", "/backups", "halfway", *since))[1])
        self.second.answer(*onward)
        self.assertEqual(tree_of(self.first.mnt / "third/moved"), tree_of(self.lab))

    def test_no_path_meets_a_shell(self):
        self.lab.rename(self.first.mnt / ODD_NAME)
        self.first.answer("mirror", f"/{ODD_NAME}", f"site2:/{ODD_NAME}", "--ssh", self.second.ssh())
        self.assertEqual(tree_of(self.second.mnt / ODD_NAME), tree_of(self.first.mnt / ODD_NAME))

    def test_refusals(self):
        def said(*words, ssh=self.second.ssh()):
            return self.refusal(self.first.command("mirror", "--ssh", ssh, "--", *words))
        self.assertEqual(said("/lab", "/copy")[0], 2)
        self.assertIn("shorten --hold", self.refusal(self.first.command(*self.push("--every", "15m", "--hold", "30d")))[1])
        self.assertIn("a longer --hold", self.refusal(self.first.command(*self.push("--every", "24h", "--hold", "6m")))[1])
        self.assertEqual(said("/lab", "-oProxyCommand=x:/lab"), (2, "mend: '-oProxyCommand=x' is no name of a host"))
        self.assertEqual(said("/typo", "site2:/lab"), (1, "mend: /typo: there is no such folder in this filesystem"))
        self.assertEqual(said("/lab", "site2:/a/b"), (1, "mend: site2: /a/b: there is no folder a on the way to it"))
        self.assertRegex(said("/lab", "site2:/lab", ssh="false")[1], "connection to mend on site2 has failed")
        self.second.authorize('restrict,command="mend mirror-end --pull-only /lab"')
        self.assertEqual(said("/lab", "site2:/lab"), (1, "mend: site2: this ssh key may only pull /lab"))

    def test_a_remote_shell_that_prints_is_named(self):
        for rest in ("exec mend mirror-end", "exit 1"):
            self.second.authorize(f'command="echo; sleep 0.2; echo Welcome to site2; {rest}"')
            self.assertRegex(self.refusal(self.first.command(*self.push()))[1], 'first line is "Welcome to site2".*bashrc')

    def test_a_silent_host_is_given_up_and_no_progress_line_precedes_its_answer(self):
        def option_of_ssh(name):
            ssh = self.second.home / "show-options"
            ssh.write_text('#!/bin/sh\nssh -F none -G "$@" >&2\n')
            ssh.chmod(0o755)
            said = self.first.mend("mirror", "/lab", "site2:/lab", "--ssh", ssh).stderr.decode()
            return next(line.split()[1] for line in said.splitlines() if line.startswith(f"{name} "))
        self.assertEqual(option_of_ssh("connecttimeout"), "30")
        with socket.create_server(("127.0.0.1", 0)) as silent:
            ssh = self.second.ssh(f"HostName 127.0.0.1\nPort {silent.getsockname()[1]}")
            done = self.first.mend("mirror", "site2:/lab", "/copy", "--progress", "--ssh", f"{ssh} -o ConnectTimeout=2")
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr.decode(), r"\AConnection timed out")

    def test_streams_and_a_rollback(self):
        self.first.answer("snapshot", "create", "/lab", "monday")
        (self.lab / "papers/draft").write_text("encrypted")
        (self.lab / "sparse").unlink()
        self.first.answer("snapshot", "create", "/lab", "tuesday")
        whole = self.first.mend("send", "/lab", "monday").stdout
        changes = self.first.mend("send", self.lab, "tuesday", "--since", "monday").stdout
        self.second.answer("receive", "/lab", input=whole)
        cut = self.second.mend("receive", "/lab", input=changes[:-1])
        self.assertEqual((cut.returncode, os.listdir(self.copy / ".snap")), (1, ["monday"]))
        self.assertIn(b"it is cut off", cut.stderr)
        self.assert_arrived(self.second.answer("receive", "/lab", input=changes))
        with open("/dev/full", "wb") as full:
            self.assertEqual(self.first.mend("send", "/lab", "monday", stdout=full).returncode, 1)

        done = self.first.answer("snapshot", "rollback", self.lab, "monday")
        self.assertEqual(done["copied_bytes"], 0)
        self.assertEqual(tree_of(self.lab), tree_of(self.lab / ".snap/monday"))
        self.assertEqual(tree_of(self.lab / ".snap" / done["saved_in"]), tree_of(self.lab / ".snap/tuesday"))

    def test_the_streams_of_level_18_are_read(self):
        for name in ("monday", "tuesday"):
            self.second.answer("receive", "/lab", input=(STREAMS / f"level-18-{name}.stream").read_bytes())
        monday, tuesday = self.copy / ".snap/monday", self.copy / ".snap/tuesday"
        self.assertEqual((monday / "papers" / ODD_NAME).read_bytes(), b"odd")
        self.assertEqual((monday / "sparse").read_bytes(), bytes(8 * MIB) + b"end")
        self.assertEqual(stat.S_IMODE((monday / "sparse").stat().st_mode), 0o4750)
        self.assertEqual(os.getxattr(monday / "papers", DEFAULT), FOR_NOBODY)
        self.assertEqual(sorted(os.listdir(tuesday)), ["linked", "published", "sparse"])
        self.assertEqual((tuesday / "linked").read_bytes(), content_of(3000) + b"more")
        self.assertTrue((tuesday / "linked").samefile(tuesday / "published/draft"))
        self.assertEqual(os.getxattr(tuesday / "linked", "user.colour"), b"\0red")
        self.assertEqual(os.readlink(tuesday / "published/symlink"), "../nowhere")


if __name__ == "__main__":
    cluster.main()
