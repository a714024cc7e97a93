"""POSIX ACLs as the kernel stores them in extended attributes."""

import struct

ACCESS = "system.posix_acl_access"
DEFAULT = "system.posix_acl_default"
OWNER, USER, OWNING_GROUP, GROUP, MASK, OTHERS = 1, 2, 4, 8, 16, 32
NOBODY = 65534


def acl(*entries):
    """Entries are (tag, permissions) or (tag, permissions, id)."""
    packed = [struct.pack("<HHI", *entry, *([0xffffffff] if len(entry) == 2 else [])) for entry in entries]
    return struct.pack("<I", 2) + b"".join(packed)


FOR_NOBODY = acl((OWNER, 7), (USER, 7, NOBODY), (OWNING_GROUP, 5), (MASK, 7), (OTHERS, 0))
