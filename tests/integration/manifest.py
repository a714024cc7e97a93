"""What a user can see of a tree, as data: kept beside old stores, and compared with what later versions show of them."""

import hashlib
import os
import stat

KINDS = {stat.S_IFREG: "file", stat.S_IFDIR: "directory", stat.S_IFLNK: "symlink", stat.S_IFIFO: "fifo",
         stat.S_IFSOCK: "socket", stat.S_IFCHR: "device"}


def content_of(size, seed=0):
    """Bytes that any test can make again: lines of 16 bytes that say which they are, so no two blocks are alike."""
    return b"".join(b"%6d%9d\n" % (seed, line) for line in range(size // 16 + 1))[:size]


def digests_in(store):
    """Returns the SHA-256 of each file in a server's directory. Each start makes the file `lock`, which is left out."""
    return {str(path.relative_to(store)): path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest()
            for path in store.rglob("*") if path.name != "lock"}


def manifest_of(root, without=None):
    """Path -> what lstat(2), readlink(2), getxattr(2) and read(2) tell. Times of access only where looking here does not
    change them: those of a mount with noatime, and not of directories and symlinks. `without`: a folder of the root."""
    root = os.fsencode(root)
    paths = [root]
    for directory, directories, files in os.walk(root):
        if without and directory == root:
            directories[:] = [name for name in directories if name != os.fsencode(without)]
        paths += [os.path.join(directory, name) for name in directories + files]
    paths.sort()
    seen = {path: os.lstat(path) for path in paths}
    first_name = {}
    manifest = {}
    for path, status in seen.items():
        name = os.fsdecode(os.path.relpath(path, root))
        entry = {"type": KINDS[stat.S_IFMT(status.st_mode)], "mode": f"{stat.S_IMODE(status.st_mode):04o}",
                 "uid": status.st_uid, "gid": status.st_gid, "mtime": status.st_mtime_ns}
        if entry["type"] not in ("directory", "symlink"):
            entry["atime"] = status.st_atime_ns
        if entry["type"] != "directory":
            entry["links"] = status.st_nlink
            if (first := first_name.setdefault(status.st_ino, name)) != name:
                entry["same_as"] = first
        if entry["type"] == "file":
            with open(path, "rb") as file:
                entry.update(size=status.st_size, sha256=hashlib.sha256(file.read()).hexdigest())
        elif entry["type"] == "symlink":
            entry["target"] = os.fsdecode(os.readlink(path))
        elif entry["type"] == "device":
            entry["device"] = [os.major(status.st_rdev), os.minor(status.st_rdev)]
        attributes = {attribute: os.fsdecode(os.getxattr(path, attribute, follow_symlinks=False))
                      for attribute in os.listxattr(path, follow_symlinks=False) if attribute.startswith("user.")}
        if attributes:
            entry["attributes"] = attributes
        manifest[name] = entry
    return manifest
