"""How scripts/lint runs the tools of others."""

import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile


def findings_of(command: list[str], root: pathlib.Path) -> list[str]:
    """What a tool prints. One that is missing, or fails without a word, is a finding too."""
    if shutil.which(command[0]) is None:
        return [f"{command[0]} is missing; run scripts/deps all"]
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, errors="replace")
    if done.returncode == 0:
        return []
    return (done.stdout + done.stderr).splitlines() or [f"{command[0]} failed with exit code {done.returncode}"]


def gcc_folder() -> str:
    """Where the project's GCC is installed. By itself, clang would take the C++ library of Debian's older GCC."""
    command = f"{os.environ.get('CXX', 'g++')} -print-libgcc-file-name"
    return os.path.dirname(subprocess.run(command, shell=True, stdout=subprocess.PIPE, text=True).stdout)


def compiler_flags(database: pathlib.Path) -> list[str]:
    """The macros and include paths of all targets together."""
    flags: dict[str, None] = {}
    for entry in json.loads(database.read_text()):
        words = shlex.split(entry["command"].replace("-isystem ", "-isystem"))
        flags.update((word, None) for word in words if word.startswith(("-D", "-I", "-isystem")))
    return ["-std=c++23", f"--gcc-install-dir={gcc_folder()}", *flags]


def batches(files: list[str], depth: int | None = None) -> list[list[str]]:
    """Most of the time goes into headers, so the files of a folder are read together. Programs stand alone.

    With `depth`, so are all files whose paths begin with so many same folders, not counting tests/unit.
    """
    folders: dict[tuple[str, ...], list[str]] = {}
    for name in files:
        is_program = name.endswith(("/main.cpp", "_fuzz.cpp", "_bench.cpp"))
        folder = pathlib.PurePath(name).parent.parts
        if depth is not None:
            folder = folder[:depth + 2 * name.startswith("tests/unit/") + name.startswith("tests/sim/")]
        folders.setdefault((name,) if is_program else folder, []).append(name)
    # The largest batch goes first, so that the cores finish together.
    return sorted(folders.values(), key=len, reverse=True)


def tidy(files: list[str], root: pathlib.Path) -> list[str]:
    """What clang-tidy finds in these files, with the checks of .clang-tidy."""
    database = root / "build" / "compile_commands.json"
    if not database.exists():
        return ["build/compile_commands.json is missing; run scripts/build"]
    flags = compiler_flags(database)
    os.environ["GLIBC_TUNABLES"] = "glibc.malloc.hugetlb=1"  # with huge pages for its heap, clang takes a fifth less time

    def check(batch: list[str]) -> list[str]:
        with tempfile.NamedTemporaryFile("w", suffix=".cpp") as unit:
            unit.writelines(f'#include "{root / name}"  // NOLINT(bugprone-suspicious-include)\n' for name in batch)
            unit.flush()
            lines = findings_of(["clang-tidy-22", "--quiet", f"--config-file={root / '.clang-tidy'}",
                                 f"--header-filter=/({'|'.join(map(re.escape, batch))})$", unit.name, "--", *flags], root)
        return [line.removeprefix(f"{root}/") for line in lines if ": error: " in line] or lines

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        # Files of different folders may use one name for two things. So only a folder by itself can be blamed.
        large = batches(files, depth=1)
        suspects = [name for batch, lines in zip(large, pool.map(check, large)) if lines for name in batch]
        return [line for lines in pool.map(check, batches(suspects)) for line in lines]
