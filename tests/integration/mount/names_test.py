"""File names are arbitrary bytes, up to 255 of them; directories may be large and change while they are read."""

import ctypes
import os

import cluster
from twin import Twin

STRANGE = [
    b"with space", b" leading", b"trailing ", b"new\nline", b"tab\tbed", b"quote'\"s", b"back\\slash", b"-rf", b"*?[a]",
    b"\xff\xfe\x80", b"\xc3\x28", "grün €".encode(), b"...", b".hidden", b"a" * 255, "ü".encode() * 127, b"\x01\x7f",
    b"<&>]]>", b"%s%n",
]


class Entry(ctypes.Structure):
    _fields_ = [("d_ino", ctypes.c_uint64), ("d_off", ctypes.c_int64), ("d_reclen", ctypes.c_uint16),
                ("d_type", ctypes.c_uint8), ("d_name", ctypes.c_char * 256)]


class Stream:
    """An open directory as C programs have it."""

    LIBC = ctypes.CDLL(None, use_errno=True)
    LIBC.opendir.restype = ctypes.c_void_p
    LIBC.readdir.restype = ctypes.POINTER(Entry)
    LIBC.telldir.restype = ctypes.c_long

    def __init__(self, path):
        self._stream = ctypes.c_void_p(self.LIBC.opendir(os.fsencode(path)))
        assert self._stream, os.strerror(ctypes.get_errno())

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.LIBC.closedir(self._stream)

    def read(self):
        """None: there are no more."""
        entry = self.LIBC.readdir(self._stream)
        return entry.contents.d_name if entry else None

    def tell(self):
        return self.LIBC.telldir(self._stream)

    def seek(self, place):
        self.LIBC.seekdir(self._stream, ctypes.c_long(place))


class Names(Twin):
    def path(self, root, name):
        return os.path.join(os.fsencode(root), name)

    def test_strange_names(self):
        for name in STRANGE:
            with self.subTest(name=name):
                def make(root):
                    with open(self.path(root, name), "xb") as file:
                        file.write(name)
                    os.symlink(name, self.path(root, b"link"))
                    target = os.readlink(self.path(root, b"link"))
                    os.unlink(self.path(root, b"link"))
                    return target
                self.both(make)
        self.both(lambda root: sorted(os.listdir(os.fsencode(root))))
        self.assert_same_trees()

    def test_names_too_long(self):
        for size in (255, 256, 1000):
            self.both(lambda root: os.mkdir(self.path(root, b"x" * size)), f"{size} bytes")
            self.both(lambda root: os.stat(self.path(root, b"y" * size)), f"{size} bytes, missing")
        self.both(lambda root: os.symlink(b"t" * 4095, self.path(root, b"long")))
        self.both(lambda root: os.readlink(self.path(root, b"long")))
        self.both(lambda root: os.symlink(b"t" * 4096, self.path(root, b"longer")))
        self.both(lambda root: os.symlink(b"", self.path(root, b"empty")))

    def test_deep_directories(self):
        def go_down(root):
            here = os.open(root, os.O_RDONLY)
            for _ in range(60):
                os.mkdir(b"d" * 100, dir_fd=here)
                below = os.open(b"d" * 100, os.O_RDONLY, dir_fd=here)
                os.close(here)
                here = below
            with os.fdopen(os.open(b"bottom", os.O_WRONLY | os.O_CREAT, dir_fd=here), "wb") as file:
                file.write(b"deep")
            names = os.listdir(here)
            os.close(here)
            return names
        self.both(go_down, "6,000 bytes of path, one step at a time")

    def test_a_large_directory(self):
        count = 1100  # more than the largest page of a listing
        directory = self.mnt / "large"
        directory.mkdir()
        for i in range(count):
            os.mknod(directory / f"file{i}")
        self.assertEqual(sorted(os.listdir(directory)), sorted(f"file{i}" for i in range(count)))
        with os.scandir(directory) as entries:
            self.assertTrue(all(entry.is_file(follow_symlinks=False) for entry in entries))

        removed = 0
        with os.scandir(directory) as entries:
            for entry in entries:
                os.unlink(entry.path)
                removed += 1
        self.assertEqual(removed, count, "removing while reading meets each name once")
        os.rmdir(directory)

    def test_seekdir_goes_on_where_telldir_was(self):
        count = 1100  # more than the largest page of a listing
        directory = self.mnt / "large"
        directory.mkdir()
        for i in range(count):
            os.mknod(directory / f"file{i}")
        with Stream(directory) as stream:
            places, names = [stream.tell()], []
            while name := stream.read():
                names.append(name)
                places.append(stream.tell())
            self.assertEqual(len(names), count + 2, "with . and ..")
            for start in (*range(0, count, 271), count, count + 1, count + 2):
                stream.seek(places[start])
                self.assertEqual([stream.read() for _ in range(10)], (names[start:start + 10] + [None] * 10)[:10])
            stream.seek(places[77])
            self.assertEqual(list(iter(stream.read, None)), names[77:])

    def test_directories_refuse_as_they_should(self):
        for root in (self.mnt, self.local):
            (root / "full").mkdir()
            (root / "full" / "file").touch()
            (root / "file").touch()
        for action in (
            lambda root: os.rmdir(root / "full"),
            lambda root: os.rmdir(root / "file"),
            lambda root: os.unlink(root / "full"),
            lambda root: os.mkdir(root / "full"),
            lambda root: os.rmdir(root / "missing"),
            lambda root: os.unlink(root / "missing"),
            lambda root: os.mkdir(root / "file" / "below"),
            lambda root: os.listdir(root / "file"),
            lambda root: open(root / "full", "wb").close(),
            lambda root: os.link(root / "full", root / "second"),
            lambda root: os.link(root / "file", root / "full"),
            lambda root: os.open(root / "file", os.O_CREAT | os.O_EXCL),
            lambda root: os.open(root / "file", os.O_DIRECTORY),
            lambda root: os.stat(root / "full" / "." / ".." / "file").st_size,
        ):
            self.both(action)
        self.assert_same_trees()


if __name__ == "__main__":
    cluster.main()
