"""Health checks that the fence-peer handlers in a node's DRBD configuration can work."""

from __future__ import annotations

from collections.abc import Iterable
from shlex import quote

from hashell.model.drbd_events import SAFE_QUORUM

_OPTIONS = ("-a ", "--fencing-attribute ", "--fencing-attribute=")
_KERNEL_PATH = "/sbin:/usr/sbin:/bin:/usr/bin"


def build_installation_test(config: str) -> str:
    """Return a shell test that fails if the DRBD configuration in `config` names hashell's handler at a wrong path."""
    programs = f'{_dump(config)} | grep -o "[^ \\"\']*drbd_fence_peer"'
    return f'for p in $({programs}); do PATH={_KERNEL_PATH} command -v "$p" >/dev/null || exit 1; done'


def build_handler_test(config: str, node: str, attributes: Iterable[str]) -> str:
    """Return a shell test that fails if drbd-utils' fence-peer handler would ban promotion on its own node.

    The handler bans every node whose name differs from the local `uname -n`. It therefore bans its own node too if the
    cluster knows that node (`node`) by another name. A handler that identifies the node by one of the node attributes
    in `attributes` is safe. `config` is the path of the DRBD configuration file.
    """
    accepted = [f" {option}{name} " for name in attributes if not name.startswith("#") for option in _OPTIONS]
    patterns = " ".join(f"-e {quote(text)}" for text in accepted)
    handlers = f"{_dump(config)} | grep crm-fence-peer | tr -s \"'\\\" \" ' '"
    return f"uname -n | grep -qixF -e {quote(node)} || ! {handlers} | grep -qvF -f /dev/null {patterns}"


def build_quorum_test(config: str, resource: str) -> str:
    """Return a shell test that fails if a DRBD 9 resource has a third host but no quorum.

    A stale replica that has restarted then takes itself to be up to date as soon as it loses that host.
    """
    commands = f"drbdadm --dry-run -c {quote(config)} up {quote(resource)} 2>/dev/null"
    has_two_hosts = f'[ "$({commands} | grep -c " new-peer ")" -lt 2 ]'
    return f"{has_two_hosts} || {commands} | grep -qE -e '--quorum=({SAFE_QUORUM})'"


def _dump(config: str) -> str:
    return f"drbdadm -c {quote(config)} dump 2>/dev/null"
