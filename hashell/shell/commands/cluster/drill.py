"""The handler of `cluster drill`, which fences or evacuates one node at a time and checks the recovery."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, chosen_hosts
from hashell.client.voters import resource_hosts
from hashell.deploy.rolling_upgrade import main_loop
from hashell.history.live_records import LiveRecords
from hashell.history.names import Names
from hashell.model.fencing_lease_policy.unsafe_states import uses_unfencing
from hashell.model.fencing_proofs import read_proofs
from hashell.operations.drill import (
    Drill,
    Turn,
    describe_moves,
    find_untested,
    predict_turns,
    read_placement,
    require_health,
)
from hashell.operations.node_loss import read_votes
from hashell.operations.rolling_job import WatchedCluster
from hashell.prediction.fault_tolerance import Places
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.lifecycle import open_embedded
from hashell.shell.commands.history_logs import refresh_records, resolve_log_names
from hashell.shell.session import Session

if TYPE_CHECKING:
    from hashell.stack.embedded.cluster import EmbeddedCluster


def drill(session: Session, words: Arguments) -> None:
    """Show the predicted moves, ask, and test each node in turn. Raises HashellError at the first surprise."""
    if session.is_file:
        raise failed("a CIB file has no nodes to test", "try: simulate --survive 1", reason="live-cluster-required")
    fences = not words.has("--standby")
    proofs = read_proofs(session.cib().query) if words.has("--unproved") else {}
    proved = [name for name, proof in proofs.items() if proof]
    hosts = _choose_hosts(session, list(words), proved, fences=fences)
    if proved and not hosts:
        session.note(f"an earlier drill has proved the fencing of {' '.join(proved)}, so no node is fenced now")
        return
    session.note("checking the cluster's health")
    require_health(session)
    placements: list[Places] = []
    if words.has("--unproved") and fences and not words:
        # A new cluster often runs everything on the local node, which would leave the other nodes nothing to fail over.
        local = [
            host for host in resource_hosts(all_hosts(session.environ())) if host.local and host.name not in proved
        ]
        if local and not local[0].settings.embedded:
            _confirm_and_run(session, local, placements, fences=False)
    _confirm_and_run(session, hosts, placements, fences=fences)
    cib = session.cib().root
    for node, units in find_untested(cib, time.time(), [*placements, read_placement(cib)]).items():
        message = f"not proved: {node} did not run {', '.join(units)} during the drill"
        session.tell(Warned(message=message, hint=f"`resource move RESOURCE {node}` tests that"))
    subject = "the fencing" if fences else "the evacuation, but not the fencing,"
    session.out(f"The drill passed: it proved {subject} of {' '.join(host.name for host in hosts)}.")


def _confirm_and_run(session: Session, hosts: Sequence[Host], placements: list[Places], *, fences: bool) -> None:
    """Predict, confirm and run the turns of some nodes, and add the placements that they lead to."""
    turns = list(predict_turns(session.cib().root, [host.name for host in hosts], read_votes(session), fences=fences))
    session.out("\n".join(_describe_plan(turns, fences=fences)))
    if fences and not hosts[0].settings.embedded:
        session.out("A fence device that controls the wrong node takes down two nodes, which can stop all services.")
        session.out("If this host goes down during the drill, that is the cause.")
    verb = "reboots" if fences else "evacuates"
    session.confirm(f"This {verb} {' '.join(host.name for host in hosts)} and interrupts their services. Continue")
    Drill(session, _FrontEnd(session), placements, fences=fences).run(hosts, turns)


def _choose_hosts(session: Session, names: list[str], proved: Sequence[str], *, fences: bool) -> list[Host]:
    """Return the hosts to test that are not `proved`, those with the fewest resources first. Raises HashellError."""
    members = {host.name: host for host in resource_hosts(all_hosts(session.environ()))}
    hosts = chosen_hosts(session.environ(), names) if names else list(members.values())
    if voters := [host.name for host in hosts if host.name not in members]:
        raise failed(f"{voters[0]} is a voter and runs no resources", "name another node", reason="wrong-node-type")
    if len(members) < 2:
        raise failed("the cluster has a single node, so nothing can fail over", reason="services-would-stop")
    if fences and uses_unfencing(session.cib().root):
        message = "the drill proves fencing by a reboot, but this cluster fences by cutting off storage"
        raise failed(message, "to test the moves: cluster drill --standby", reason="unsupported-feature")
    hosts = [host for host in hosts if host.name not in proved]
    for host in [host for host in hosts if fences and host.local and not host.settings.embedded]:
        hint = f"on {min(members.keys() - {host.name})}, run `cluster drill {host.name}`"
        if names:
            raise failed(f"{host.name} cannot fence itself and report the result", hint, reason="local-node-named")
        message = f"the drill does not fence {host.name}, which cannot watch its own fencing"
        session.tell(Warned(message=message, hint=hint))
        hosts.remove(host)
    return sorted(hosts, key=lambda host: main_loop.rank(WatchedCluster(session), host))


def _describe_plan(turns: Sequence[Turn], *, fences: bool) -> Iterator[str]:
    yield "Predicted moves, one node at a time:"
    for turn in turns:
        how = "evacuate, then fence" if turn.stateful else "fence" if fences else "evacuate"
        yield f"  {how} {turn.node}: {describe_moves(turn.compare())}"
        if turn.compare().moved:
            wait = "fencing" if fences and not turn.stateful else "stopping"
            yield f"    outage: the time for {wait}, plus about {turn.start_seconds:.1f} s for starting"
        if turn.stateful:
            yield f"    evacuated first, because its fencing is unproved and {turn.stateful[0]} may hold data"


class _FrontEnd:
    """The shell's part of a drill."""

    def __init__(self, session: Session) -> None:
        self._session = session

    def report(self, result: str) -> None:
        self._session.out(result)

    def select_node(self, name: str) -> str:
        previous, self._session.options.node = self._session.options.node, name
        return previous

    def open_embedded(self) -> EmbeddedCluster | None:
        return open_embedded(self._session)

    def fetch_logs(self, records: LiveRecords) -> Names:
        refresh_records(self._session, records)
        return resolve_log_names(self._session, records)
