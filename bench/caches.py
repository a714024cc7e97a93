"""Ways to make the next step cold."""

import mmap
import os
import pathlib


def forget_file(path: pathlib.Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
    finally:
        os.close(descriptor)


def forget_large_files(folder: pathlib.Path) -> None:
    """Any user may drop the mount's pages of these files. The servers keep theirs."""
    for path in folder.glob("large*"):
        forget_file(path)


def drop_all(needed_mib: int) -> None:
    """Drops the caches of the whole machine, as root, before a step that needs so much memory."""
    os.sync()
    pathlib.Path("/proc/sys/vm/drop_caches").write_text("3\n")
    if needed_mib and os.path.exists("/sys/module/page_reporting"):
        touch_memory(needed_mib)


def touch_memory(mib: int) -> None:
    """The host of a virtual machine takes free pages back. Whoever is measured next would pay for their first touch."""
    zones = pathlib.Path("/proc/buddyinfo").read_text().splitlines()
    # The kernel hands out its smaller free blocks first, so they count too.
    fragments = sum(int(count) << order for zone in zones for order, count in enumerate(zone.split()[4:-1]))
    pages = min((mib << 20) // mmap.PAGESIZE + fragments, os.sysconf("SC_AVPHYS_PAGES") // 2)
    with mmap.mmap(-1, pages * mmap.PAGESIZE, flags=mmap.MAP_PRIVATE) as memory:
        memory.madvise(mmap.MADV_NOHUGEPAGE)
        memory[::mmap.PAGESIZE] = bytes(pages)
