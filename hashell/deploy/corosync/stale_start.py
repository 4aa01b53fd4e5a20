"""The layouts in which a node that was down can gain quorum and run a replica that lacks the latest writes.

The list of current replicas does not prevent that, because such a node has only its own, older list.
Every change that first combines such a layout with such a replica sets wait_for_all, unless the file has the value 0.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Note, failed
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated
from hashell.model.values.scalars import integer
from hashell.model.workloads import PROFILES
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.limited_reads import read_text

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.host import Host
    from hashell.client.sources import LiveSource
    from hashell.deploy.progress_events import ProgressCallback
    from hashell.stack.corosyncconf.editor import CorosyncEditor

WAIT_FOR_ALL = "quorum.wait_for_all"
DECLINE = f"to accept the risk instead, run `corosync set {WAIT_FOR_ALL} 0` first"
_LACKS_OPTION = "pgrep -x corosync >/dev/null && ! corosync-quorumtool -s | grep -q WaitForAll"
#: In lower case. A service of the same name compares its replicas too.
_COMPARING_AGENTS = {name.lower() for name, profile in PROFILES.items() if profile.compares_replicas}


def list_trusting_replicas(cib: _Element) -> list[str]:
    """Return the replicated primitives whose agents would promote an outdated replica that starts alone."""
    query = CibQuery(cib)
    replicated = list_replicated(query)
    return [each.get("id", "") for each in replicated if query.agent(each).type.lower() not in _COMPARING_AGENTS]


def allows_stale_quorum(conf: CorosyncText) -> bool:
    """Return whether starting nodes can gain quorum although none of them has the CIB of the last quorate partition."""
    return not integer(conf.value(WAIT_FOR_ALL, conf.value("quorum.two_node")), 0) and _has_disjoint_quorums(conf)


def _has_disjoint_quorums(conf: CorosyncText) -> bool:
    """Return whether two quorums may have no member in common that can report an outdated node.

    A quorum device cannot report that. Nor can voters, unless there is only one.
    """
    forgetful = conf.voters() if len(conf.voters()) > 1 else []
    keepers = [number for number, name in enumerate(conf.names()) if name not in forgetful]
    return conf.count_votes().allows_disjoint_quorums(keepers)


def needs_option(conf: CorosyncText) -> bool:
    """Return whether replicas depend on an explicit wait_for_all in this layout, and the file does not decline it."""
    is_implied = integer(conf.value("quorum.two_node"), 0)
    return bool(integer(conf.value(WAIT_FOR_ALL), 1)) and not is_implied and _has_disjoint_quorums(conf)


def find_exposed_replicas(
    before: _Element, after: _Element, source: LiveSource
) -> tuple[list[str], CorosyncText] | None:
    """Return the replicated resources that a change adds and the local corosync.conf, if these need wait_for_all."""
    if not (replicated := list_trusting_replicas(after)):
        return None
    known = list_trusting_replicas(before)
    if added := [name for name in replicated if name not in known]:
        with suppress(OSError):  # a remote node has no such file
            conf = CorosyncText(read_text(source.settings.corosync_conf))
            return (added, conf) if needs_option(conf) else None
    return None


def add_option(before: str, conf: CorosyncEditor, resources: Sequence[str]) -> bool:
    """Set wait_for_all if the change of the votes from `before` makes the resources need it. Return whether it did."""
    is_due = bool(resources) and needs_option(conf) and not conf.get(WAIT_FOR_ALL)
    if not is_due or needs_option(CorosyncText(before)):
        return False
    conf.set(WAIT_FOR_ALL, "1")
    return True


def require_reloadable(hosts: Sequence[Host]) -> None:
    """Raise HashellError if a host runs Corosync without wait_for_all, because Corosync ignores it on a reload."""
    if names := [host.name for host in hosts if not host.settings.embedded and not host.run(_LACKS_OPTION).returncode]:
        raise failed(
            f"Corosync on {' '.join(names)} applies wait_for_all only at a start",
            f"run `corosync set {WAIT_FOR_ALL} 1` and `corosync push`, then `cluster restart NODE` for each in turn",
            reason="wait-for-all-required",
        )


def describe_stale_start(resources: Sequence[str]) -> str:
    return f"a node that was down can gain quorum without the others, and run {', '.join(resources)} with outdated data"


def report_setting(resources: Sequence[str], progress: ProgressCallback) -> None:
    """Report that the option has been set, and what it costs."""
    message = (
        f"wait_for_all is set on all nodes, so that {', '.join(resources)} cannot start with outdated data: "
        "after a start or a loss of quorum, the cluster waits for all votes or for `cluster unblock`"
    )
    progress(Note(message=message))
