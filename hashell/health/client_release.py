"""The health check for host settings that keep a node from resetting the connections of a moved virtual IP."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from hashell.health.context import Context
from hashell.health.host_checks import evaluate
from hashell.health.requirements import Requirement
from hashell.health.results import Check, State
from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES

_ID = "client-release"
_SETTING = "net.netfilter.nf_conntrack_tcp_loose"
# The file is absent without connection tracking. Without the daemon, a node resets nothing anyway.
_TEST = (
    f"! grep -qsx 0 /proc/sys/{_SETTING.replace('.', '/')} || "
    "{ set +f; ! cat /proc/[0-9]*/comm 2>/dev/null | grep -qx hashelld-tickle; }"
)


def check_client_release(context: Context) -> Iterator[Check]:
    """Yield a note for each node that may run a virtual IP, and whose connection tracking rejects a tickle's answer.

    The setting may be deliberate, and is harmless if the firewall accepts invalid packets.
    """
    if not context.has_real_hosts:
        return
    nodes = _find_address_nodes(context).intersection(context.list_online("member"), context.hosts)

    def inspect(node: str) -> list[Check]:
        message = (
            f"{node} has {_SETTING}=0: if its firewall drops invalid packets, "
            "the clients of a virtual IP that moves there are not reset, and may hang"
        )
        advice = f"unless SYNPROXY needs that value, run sysctl {_SETTING}=1 there, and set it in /etc/sysctl.d"
        return list(evaluate(context.hosts[node], [Requirement(_TEST, Check(_ID, State.NOTE, message, advice, node))]))

    with ThreadPoolExecutor(max_workers=16) as pool:
        found = [check for checks in pool.map(inspect, sorted(nodes)) for check in checks]
    yield from (check for check in found if check.state is not State.OK)


def _find_address_nodes(context: Context) -> set[str]:
    """Return the nodes that may run a virtual IP, apart from a cloned one."""
    return {
        node
        for top in context.cib.iterfind("configuration/resources/*")
        if top.tag in ("primitive", "group")
        if any(context.query.agent(primitive).type in ADDRESSES for primitive in top.iter("primitive"))
        for node in context.eligible.get(top.get("id", ""), ())
    }
