#!/usr/bin/python3
"""Each check of scripts/lint that runs a tool or knows the layers says no, in a small repository with one fault."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
DIVIDES_WRONGLY = "double half(int number) { return 1.5 * (number / 2); }\n"


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.root / "scripts").mkdir()
        for name in ("scripts/lint", "scripts/lint_tools.py", "scripts/lint_coroutines.py", "scripts/lint_words.py",
                     "scripts/lint_links.py", "scripts/format", "scripts/lib.sh", ".clang-format", ".clang-tidy",
                     ".shellcheckrc"):
            shutil.copy(ROOT / name, self.root / name)
        self.write(".clang-tidy-exempt", "lib/old.cpp\n")
        self.write("lib/old.cpp", DIVIDES_WRONGLY)
        self.write("build/compile_commands.json", json.dumps([{"command": "c++ -DSOME -c lib/old.cpp"}]))
        subprocess.run(["git", "init", "--quiet", self.root], check=True)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, *checks, **options):
        done = subprocess.run([self.root / "scripts" / "lint", *checks], capture_output=True, text=True, **options)
        return done.returncode, done.stdout

    def assert_finds(self, check, text, **options):
        code, output = self.lint(check, **options)
        self.assertIn(text, output)
        self.assertEqual(code, 1)

    def test_nothing_is_found_where_nothing_is_wrong(self):
        self.write("lib/new.cpp", "int twice(int number) { return 2 * number; }\n")
        self.assertEqual(self.lint("format", "shell", "tidy"), (0, ""))

    def test_an_include_that_runs_upwards(self):
        self.write("CMakeLists.txt", "mendfs_library(client lib/client LAYERS low high DEPENDS fmt)\n"
                                     "mendfs_library(meta metaserver LAYERS migrate api\n  DEPENDS mendfs_client)\n")
        self.write("tests/CMakeLists.txt", "")
        self.write("lib/client/low/a.h", "")
        for name in ("lib/client/high/b.h", "metaserver/migrate/c.cpp"):
            self.write(name, '#include "client/low/a.h"\n')
        self.assertEqual(self.lint("includes"), (0, ""))
        self.write("lib/client/low/a.h", '#include "client/high/b.h"\n')
        self.assert_finds("includes", "lib/client/high is a higher layer")
        for name in ("metaserver/api/d.cpp", "metaserver/main.cpp", "metaserver/migrate/c.h"):
            self.write(name, '#include "client/low/a.h"\n')
            self.assert_finds("includes", f"{name}:1: of the metaserver, only the .cpp files of metaserver/migrate may")

    def test_words(self):
        self.write("lib/new.cpp", 'auto text = "a holder is away";\n')
        self.assert_finds("words", 'lib/new.cpp:1: "holder" is a word of the code')

    def test_format(self):
        self.write("lib/new.cpp", "int   number;\n")
        self.assert_finds("format", "lib/new.cpp: not formatted")

    def test_format_leaves_out_only_what_is_listed(self):
        self.write(".clang-format-ignore", "lib/old.cpp\n")
        for name in ("lib/new.cpp", "lib/old.cpp"):
            self.write(name, "int   number;\n")
        self.assertEqual(self.lint("format"), (1, "lib/new.cpp: not formatted; run scripts/format\n"))

    def test_format_fails_where_git_lists_nothing(self):
        shutil.rmtree(self.root / ".git")
        self.assert_finds("format", "none was looked at", stdin=subprocess.DEVNULL)

    def test_shell(self):
        self.write("debian/mendfs.postrm", "#!/bin/sh\nrm $1\n")
        self.assert_finds("shell", "debian/mendfs.postrm:2")

    def test_python(self):
        self.write("scripts/new.py", "def untyped(number):\n    return unknown\n")
        self.assert_finds("python", "undefined name 'unknown'")
        self.assert_finds("python", "missing a type annotation")

    def test_javascript(self) -> None:
        self.write("gateway/web/a.js", 'export const text = document.getElementById("name").value;\n')
        self.write("gateway/web/b.js", 'import { text, absent } from "./a.js";\nconst unused = absent(text, typo);\n')
        code, output = self.lint("javascript")
        self.assertEqual(code, 1)
        for name in ("'absent'", "'unused'", "'typo'"):
            self.assertIn(name, output)
        self.assertNotIn("gateway/web/a.js", output)
        self.write("gateway/web/b.js", "export const open = (;\n")
        self.assert_finds("javascript", "gateway/web/b.js(1,")

    def test_alerts(self) -> None:
        shutil.copytree(ROOT / "packaging/monitoring", self.root / "packaging/monitoring")
        self.assertEqual(self.lint("alerts"), (0, ""))
        rules = self.root / "packaging/monitoring/alerts.yml"
        text = rules.read_text()
        rules.write_text(text.replace("expr: ", "expr: (", 1))
        self.assert_finds("alerts", "could not parse expression")
        rules.write_text(text.replace("mendfs_", "typo_"))
        self.assert_finds("alerts", "alertname: Mendfs")

    def test_tidy_looks_at_new_sources_headers_and_tests(self):
        for name in ("lib/new.cpp", "mend/new.h", "tests/unit/new_test.cpp"):
            self.write(name, DIVIDES_WRONGLY)
        code, output = self.lint("tidy")
        self.assertEqual({line.split(":")[0] for line in output.splitlines()},
                         {"lib/new.cpp", "mend/new.h", "tests/unit/new_test.cpp"})
        self.assertEqual(code, 1)

    def test_tidy_fails_on_a_file_that_it_cannot_compile(self):
        self.write("lib/new.cpp", '#include "absent.h"\n')
        self.assert_finds("tidy", "'absent.h' file not found")

    def test_an_old_file_that_has_moved_is_named(self):
        (self.root / "lib/old.cpp").unlink()
        self.assert_finds("exempt", "there is no lib/old.cpp")

    def test_an_old_node_is_a_failure(self):
        self.write("old_node.cjs", 'Object.defineProperty(process.versions, "node", {value: "25.9.0"});\n')
        old_node = {**os.environ, "NODE_OPTIONS": f"--require={self.root / 'old_node.cjs'}"}
        self.assert_finds("javascript", "Node.js 26 or later is needed", env=old_node)

    def test_a_missing_tool_is_a_failure(self):
        self.write("lib/new.cpp", "int number;\n")
        (self.root / "bin").mkdir()
        (self.root / "bin" / "git").symlink_to(shutil.which("git"))
        only_git = {**os.environ, "PATH": str(self.root / "bin")}
        for check, tool in (("shell", "shellcheck"), ("tidy", "clang-tidy-22"), ("python", "mypy"),
                            ("javascript", "tsc"), ("javascript", "node"), ("alerts", "promtool")):
            self.assert_finds(check, f"{tool} is missing", env=only_git)


if __name__ == "__main__":
    unittest.main()
