"""Holds a crashed standby that PAF has failed to stop, so that its node need not be fenced.

The executor runs this program with the resource's id as its argument, and the stop's parameters as JSON on standard
input. It exits with 0 if the instance is held and has no process. docs/internals/replicas.md gives the argument.
"""

from __future__ import annotations

import json
import subprocess
import sys

from hashell.deploy.polling import attempts
from hashell.model.diagnostics import HashellError
from hashell.workloads.paf.guard import has_crashed, start_watcher
from hashell.workloads.paf.instance import Instance

#: The wait for the remaining processes of a server that is still crashing.
_EXIT_SECONDS = 5.0


def hold_standby(instance: Instance) -> str:
    """Hold a crashed standby, and return "", or else the reason why its stop must count as failed."""
    if instance.was_primary() or not instance.control_file.exists():
        return "it is not a standby"
    if all(instance.has_processes() for _ in attempts(_EXIT_SECONDS, 0.2)):
        return "its server is running"
    if b"resource guard" not in _read_unit("ExecStartPre"):
        return "hashelld does not run `resource guard`, so nothing would end a hold after a reboot"
    if not instance.is_held():
        if not has_crashed(instance):
            return "it has not crashed"
        # This stop may belong to a transition that promotes another standby, which can lack commits of this one.
        if obstacle := instance.check_primary(instance.read_conninfo()):
            return f"no primary answers: {obstacle}"
        instance.hold()
    if not instance.is_held():
        return f"{instance.hold_file} is another file"
    if _read_unit("ActiveState") != b"deactivating":  # systemd could refuse it, and the next start creates it
        start_watcher()
    return "its server is running" if instance.has_processes() else ""


def _read_unit(name: str) -> bytes:
    words = ["systemctl", "show", "--value", f"--property={name}", "hashelld.service"]
    return subprocess.run(words, capture_output=True, timeout=60).stdout.strip()


if __name__ == "__main__":
    try:
        sys.exit(hold_standby(Instance.from_parameters(sys.argv[1], json.load(sys.stdin))) or 0)
    except (HashellError, OSError, subprocess.TimeoutExpired) as error:
        sys.exit(str(error))
