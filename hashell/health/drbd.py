"""A health check that DRBD's fence-peer handler will not ban promotion on its own node.

That happens if the node's name in the cluster differs from `uname -n`.
"""

from __future__ import annotations

from collections.abc import Iterable
from shlex import quote

_OPTIONS = ("-a ", "--fencing-attribute ", "--fencing-attribute=")


def build_handler_test(config: str, node: str, attributes: Iterable[str]) -> str:
    """Return a shell test that fails if DRBD's fence-peer handler would ban promotion on its own node.

    The handler bans every node whose name differs from the local `uname -n`. It therefore bans its own node too if the
    cluster knows that node (`node`) by another name. A handler that identifies the node by one of the node attributes
    in `attributes` is safe. `config` is the path of the DRBD configuration file.
    """
    accepted = [f" {option}{name} " for name in attributes if not name.startswith("#") for option in _OPTIONS]
    patterns = " ".join(f"-e {quote(text)}" for text in accepted)
    handlers = f"drbdadm -c {quote(config)} dump 2>/dev/null | grep crm-fence-peer | tr -s \"'\\\" \" ' '"
    return f"uname -n | grep -qixF -e {quote(node)} || ! {handlers} | grep -qvF -f /dev/null {patterns}"
