"""Node panic: reset the host, or kill the node's processes, as fencing would (docs/protocols/daemons.md 7)."""

from __future__ import annotations

import contextlib
import logging
import os
import signal
from pathlib import Path

from hashell.settings import NodeSettings
from hashell.stack.supervisor.process_cleanup import NODE_VARIABLE, kill_marked
from hashell.stack.watchdog import sbd

# The initial PID namespace. In any other, this is a container and must not reset the host.
_FIRST_PID_NAMESPACE = "pid:[4026531836]"
_ACTIONS = {"reboot": "b", "crash": "c", "off": "o"}

log = logging.getLogger(__name__)


def panic(settings: NodeSettings, reason: str) -> None:
    """Self-fence this node immediately through sbd or sysrq, or else kill all of its cluster processes.

    An embedded node never resets the host. This function does not normally return.
    """
    log.critical("panic: %s", reason)
    logging.shutdown()
    if not settings.embedded:
        sbd.reset_machine()
    if not settings.embedded and os.getuid() == 0 and owns_machine():
        action = os.environ.get("PCMK_panic_action", "reboot")  # noqa: SIM112
        if action.startswith("sync-"):
            os.sync()
        with contextlib.suppress(OSError):
            Path("/proc/sysrq-trigger").write_text(_ACTIONS.get(action.removeprefix("sync-"), "b"))
    marker = os.environ.get(NODE_VARIABLE)
    if marker:
        kill_marked(marker)
    with contextlib.suppress(OSError):
        os.killpg(os.getpgrp(), signal.SIGKILL)


def owns_machine() -> bool:
    """Return whether this process runs directly on the host, not in a container."""
    try:
        return os.readlink("/proc/self/ns/pid") == _FIRST_PID_NAMESPACE
    except OSError:
        return False
