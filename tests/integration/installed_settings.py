"""The settings that `mend init` and `mend join` give the root folder. They are read from the product's source, so the
tests follow any change there."""

import pathlib
import re

_SOURCE = (pathlib.Path(__file__).resolve().parents[2] / "mend/setup/cluster_steps.h").read_text()


def _constant(name):
    found = re.search(rf"^constexpr \S+ {name} = (?:(true|false)|(\d+)U?(?: << (\d+))?);", _SOURCE, re.M)
    assert found, f"mend/setup/cluster_steps.h has no constant {name} with a literal value"
    return found[1] == "true" if found[1] else int(found[2]) << int(found[3] or 0)


BLOCK_SIZE = _constant("kFirstBlockSize")
STRIPE_SIZE = _constant("kFirstStripeSize")
AUDIT = _constant("kFirstAudit")
TRASH_HOURS = _constant("kProtectedTrashHours")
COPIES = _constant("kProtectedCopies")
WRITE_MIN = _constant("kProtectedWriteMin")


def options_for(host_count):
    """Returns the options of `mend set`. With too few hosts, a cluster keeps the two copies of a new filesystem."""
    options = ["--block-size", BLOCK_SIZE, "--stripe", STRIPE_SIZE, "--audit", "on" if AUDIT else "off",
               "--trash", f"{TRASH_HOURS}h"]
    return [*options, "--copies", COPIES, "--write-min", WRITE_MIN] if host_count >= COPIES else options
