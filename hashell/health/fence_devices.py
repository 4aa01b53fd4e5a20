"""The health check that each node's fence devices can be reached from the other nodes."""

from __future__ import annotations

import asyncio
import json
import shlex
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from hashell.client.factory import connect
from hashell.client.fencing.devices import FenceDevice, NodeFencing, fencing_of_nodes
from hashell.client.fencing.gaps import device_users
from hashell.client.host import Host, last_line
from hashell.client.sources import LiveSource, Source
from hashell.health.context import Context
from hashell.health.results import Check, State, conclude
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError, printable
from hashell.model.exit_codes import ExitCode
from hashell.model.hints import Advice
from hashell.model.query.fencing import WATCHDOG_AGENT
from hashell.stack.wire.corosync.ipc_clients import is_ring_stalled

_ID = "fence-devices"
_TIMEOUT = 30.0
# A node that has lost power counts as online for the token and consensus timeouts, but stops the ring meanwhile.
_RING_SECONDS = 2.0
#: Seconds after which a device gets no further query. A real fencing request has to wait for each one.
_BUDGET = 60.0
#: These fence without contacting a device.
_PASSIVE = (WATCHDOG_AGENT, "fence_lease", "fence_kdump")


def check_fence_devices(context: Context) -> list[Check]:
    """Check that each online node's fence devices answer a query from another node. No node is fenced."""
    if not (context.is_live and context.scope.devices and context.board.stonith_enabled):
        return []
    if context.board.stalled_since is not None:
        return [Check(_ID, State.UNKNOWN, "the fence devices were not queried, as a node may just have been lost")]
    is_pending = any(event.state == "pending" for event in context.board.fencing)
    if is_pending or any(node.state == "UNCLEAN" for node in context.board.nodes):
        cause = "so as not to delay a pending fencing operation" if is_pending else "as an unclean node may need them"
        return [Check(_ID, State.UNKNOWN, f"the fence devices were not queried, {cause}")]
    targets = [each for each in fencing_of_nodes(context.cib) if each.node in context.list_online("member", "remote")]
    users = device_users(context.cib, time.time())
    members = sorted(context.access.keys() & context.list_online("member"), key=lambda n: (n != context.local_name, n))
    plans: dict[str, dict[str, list[str]]] = {}
    for target in targets:
        for device in (each for each in target.devices if not each.missing and each.agent not in _PASSIVE):
            if survivors := [name for name in members if name != target.node and name in users.get(device.id, members)]:
                plans.setdefault(device.id, {})[target.node] = survivors

    def query_targets(device: str) -> dict[str, list[Check]]:
        deadline = time.monotonic() + _BUDGET
        return {
            node: list(_try_survivors(context, device, node, names, deadline)) for node, names in plans[device].items()
        }

    with ThreadPoolExecutor(max_workers=16) as pool:
        answers = dict(zip(plans, pool.map(query_targets, plans)))
    found = [
        check
        for target in targets
        for check in assess(target, {each: answers.get(each.id, {}).get(target.node, []) for each in target.devices})
    ]
    asker = "a surviving node" if context.scope.peers else "this node"
    attempts = (check for by_target in answers.values() for checks in by_target.values() for check in checks)
    tested = sorted({node for check in attempts for node in check.examined})
    scope = "each target" if len(tested) == len(targets) else f"{' '.join(tested)} only"
    return conclude(_ID, found, f"the fence devices answer {asker} for {scope}", tested) if plans else []


def assess(target: NodeFencing, attempts: dict[FenceDevice, list[Check]]) -> Iterator[Check]:
    """Yield health results for the failed queries to one node's fence devices.

    A failure is downgraded to a note if another node reached the same device.
    """
    failed = [device for device, checks in attempts.items() if checks and checks[-1].state is not State.OK]
    for device, checks in attempts.items():
        if device not in failed:
            yield from (replace(check, state=State.NOTE) for check in checks if check.state is State.PROBLEM)
        elif device.named or not target.can_be_fenced(failed):  # without a host list, it may be meant for other nodes
            yield from checks


def _try_survivors(
    context: Context, device: str, target: str, survivors: Sequence[str], deadline: float
) -> Iterator[Check]:
    for name in survivors:
        host = context.access[name]
        if time.monotonic() > deadline:
            state, reason = State.UNKNOWN, "earlier queries of the device took too long"
        elif isinstance(host, str):
            state, reason = State.UNKNOWN, host
        elif host.local:
            state, reason = asyncio.run(query_device(LiveSource(host.settings), device, target))
        else:
            state, reason = _query_over_ssh(host, device, target)
        if state is State.OK:
            yield Check(_ID, state, reason, examined=(target,))
            return
        if state is State.UNKNOWN:
            yield Check(
                _ID, state, f"{device} was not tested from {name} for target {target}: {reason}", "", target, device
            )
        else:
            advice = Advice("check the device, and its address, credentials and port in `configure show {}`", device)
            yield Check(
                _ID, state, f"{name} would be unable to fence {target} with {device}: {reason}", advice, target, device
            )


async def query_device(source: Source, device: str, target: str) -> tuple[State, str]:
    """Test a fence device by asking it for an online node's power state; return the verdict and the reason.

    `source` selects the node that runs the query.
    """
    try:
        async with connect(source) as cluster:
            async with asyncio.timeout(_TIMEOUT):
                test = await cluster.ask_fence_device(device, target)
    except TimeoutError:
        return State.PROBLEM, f"no answer within {_TIMEOUT:.0f} s"
    except HashellError as error:
        return State.UNKNOWN, error.diagnostics[0].text()
    if test.is_off:
        if isinstance(source, LiveSource) and await is_ring_stalled(source.settings, _RING_SECONDS):
            return State.UNKNOWN, f"{target} is off and has not left the membership yet; repeat the check afterwards"
        return State.PROBLEM, f"the device reports {target} as off although it is online"
    state = State.OK if test.good else State.PROBLEM if test.known and test.was_asked else State.UNKNOWN
    return state, printable(" ".join(test.text.split()))[-300:]


def _query_over_ssh(host: Host, device: str, target: str) -> tuple[State, str]:
    host, path = replace(host, seconds=2 * _TIMEOUT), "PATH=$PATH:/usr/local/bin:/usr/sbin; "
    try:
        result = host.run(path + shlex.join(["hashell", "cluster", "health", "--query-device", device, target]))
        try:
            state, reason = json.loads(last_line(result.stdout))
            return State(state), printable(str(reason))
        except (ValueError, TypeError):
            # Pacemaker can only monitor the device as a whole.
            result = host.run(path + shlex.join(["stonith_admin", f"--timeout={_TIMEOUT:.0f}", "--query", device]))
    except HashellError as error:
        return State.UNKNOWN, error.diagnostics[0].text()
    if result.returncode == 127:
        return State.UNKNOWN, "that node has neither this release of hashell nor stonith_admin"
    if result.returncode == ExitCode.NOSUCH:
        return State.UNKNOWN, "Pacemaker can test it only on the node where it is started"
    return State.PROBLEM if result.returncode else State.OK, printable(last_line(result.stderr))
