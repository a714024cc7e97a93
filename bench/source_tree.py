"""Made-up source code for git, tar and grep. It is the same on every machine."""

import functools
import pathlib
import random
import string
import subprocess

LAST_LINE = "the end of the file"


@functools.cache
def source_tree(scratch: pathlib.Path, files: int) -> pathlib.Path:
    """Returns a folder with tree.git and tree.tar. Half of the files are below 4 KiB, and each ends with LAST_LINE."""
    tree = scratch / f"sources{files}" / "tree"
    draw = random.Random(1)
    words = ["".join(draw.choices(string.ascii_lowercase, k=draw.randint(2, 12))) for _ in range(3000)]
    lines = [" ".join(draw.choices(words, k=draw.randint(3, 12))) + ";\n" for _ in range(20000)]
    line_size = sum(map(len, lines)) / len(lines)
    folders = [tree / "src"]
    for word in words[:249]:
        folders.append(draw.choice(folders[-60:]) / word)
    for number in range(files):
        path = draw.choice(folders) / f"{draw.choice(words)}{number}.c"
        size = min(256 << 10, draw.lognormvariate(8.3, 1.3))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(draw.choices(lines, k=round(size / line_size))) + LAST_LINE + "\n")
    for command in ("tar cf ../tree.tar src", "git init -q", "git add .",
                    "git -c user.name=bench -c user.email=bench@localhost -c gc.auto=0 commit -qm all",
                    "git clone -q --bare --no-local . ../tree.git"):
        subprocess.run(command.split(), cwd=tree, check=True)
    return tree.parent
