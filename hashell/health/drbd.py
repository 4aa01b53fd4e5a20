"""The shell test for whether DRBD's fence-peer handler can identify its own node."""

from __future__ import annotations

from collections.abc import Iterable
from shlex import quote

_OPTIONS = ("-a ", "--fencing-attribute ", "--fencing-attribute=")


def build_handler_test(config: str, node: str, attributes: Iterable[str]) -> str:
    """Return a shell test that fails if DRBD's fence-peer handler would ban promotion on its own node.

    The handler bans promotion on every node whose cluster name differs from the local `uname -n`. If the local node's
    two names differ, it therefore bans that node too. The test still passes if the handler is configured to identify
    the node by one of its node `attributes` instead. `config` is the path of the DRBD configuration file.
    """
    accepted = [f" {option}{name} " for name in attributes if not name.startswith("#") for option in _OPTIONS]
    patterns = " ".join(f"-e {quote(text)}" for text in accepted)
    handlers = f"drbdadm -c {quote(config)} dump 2>/dev/null | grep crm-fence-peer | tr -s \"'\\\" \" ' '"
    return f"uname -n | grep -qixF -e {quote(node)} || ! {handlers} | grep -qvF -f /dev/null {patterns}"
