"""Health checks of mounted Filesystem resources, whose default monitor only checks that the mount exists."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from shlex import quote

from hashell.health.check_result_types import Check, State
from hashell.health.host_prerequisites import Requirement

_READ_ONLY_TYPES = ("cramfs", "erofs", "iso9660", "squashfs", "udf")
#: Bytes. Some file systems refuse writes while they still report a few free blocks.
_MIN_FREE = 256 * 1024


def list_mount_requirements(resource: str, node: str, parameters: Mapping[str, str]) -> Iterator[Requirement]:
    """Yield shell tests that a mounted file system is writable and has free space and inodes.

    File systems that are meant to be read-only are exempt.
    """
    directory = parameters.get("directory", "")
    if (
        not directory
        or "ro" in parameters.get("options", "").split(",")
        or parameters.get("fstype") in _READ_ONLY_TYPES
    ):
        return
    # A mount whose server is gone blocks every access. Exit status 127 makes the result unknown.
    limit = "timeout -v -s KILL 2"
    usage = f"s=$({limit} stat -f -c '%a %S %b %c %d' -- {quote(directory)}) || exit 127; set -- $s"
    mount = f"s=$({limit} findmnt -n -o FSTYPE,OPTIONS -M {quote(directory)}); test $? -le 1 || exit 127"
    # The type may have been detected instead of configured. Of stacked mounts, the last is visible.
    exempt = f'{mount}; set -- $(echo "$s" | tail -n 1); case "$1" in {"|".join(_READ_ONLY_TYPES)}) exit 0;; esac'
    for test, cause, advice in (
        (
            'case ",$2," in *,ro,*|*,emergency_ro,*) false;; esac',
            "is mounted read-only",
            f"look for disk errors in dmesg there and repair them, then run `resource restart {resource}`",
        ),
        (f"{usage}; test $3 -eq 0 -o $1 -ge $(({_MIN_FREE} / $2 + 1))", "is full", "free some space"),
        (f"{usage}; test $4 = 0 -o $5 != 0", "has no free inodes", "delete some files"),
    ):
        message = f"the file system of {resource}, {directory}, {cause} on {node}"
        yield Requirement(f"{exempt}; {test}", Check("mounts", State.PROBLEM, message, advice, node, resource))
