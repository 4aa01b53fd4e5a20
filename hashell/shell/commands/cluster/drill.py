"""The handler of `cluster drill`, which fences or evacuates one node at a time and checks the recovery."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.client.host import Host, all_hosts, chosen_hosts
from hashell.client.voters import resource_hosts
from hashell.deploy.rolling_upgrade import main_loop
from hashell.history.live_records import LiveRecords
from hashell.history.names import Names
from hashell.model.fencing_lease_policy.unsafe_states import uses_unfencing
from hashell.model.fencing_proofs import has_any_record, read_proofs
from hashell.model.hints import Advice
from hashell.operations.drill import (
    Drill,
    Findings,
    Turn,
    describe_moves,
    find_untested,
    predict_turns,
    read_placement,
    require_health,
)
from hashell.operations.node_loss import read_votes
from hashell.operations.rolling_job import WatchedCluster
from hashell.operations.survival import predict_survival
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.lifecycle import open_embedded
from hashell.shell.commands.history_logs import refresh_records, resolve_log_names
from hashell.shell.session import Session
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from hashell.stack.embedded.cluster import EmbeddedCluster


def drill(session: Session, words: Arguments) -> None:
    """Show the plan, ask, test each node in turn, and summarize. Raises HashellError at the first surprise."""
    if session.is_file:
        raise failed("a CIB file has no nodes to test", "try: simulate --survive 1", reason="live-cluster-required")
    fences = not words.has("--standby")
    proofs = read_proofs(session.cib().query) if words.has("--unproved") else {}
    proved = [name for name, proof in proofs.items() if proof]
    hosts = _choose_hosts(session, list(words), proved, fences=fences)
    findings = Findings()
    if hosts:
        session.note("checking the cluster's health")
        require_health(session)
        # A new cluster often runs everything on the local node, which would leave the other nodes nothing to fail over.
        if words.has("--unproved") and fences and not words and not has_any_record(session.cib().query):
            local = [host for host in resource_hosts(all_hosts(session.environ())) if host.local]
            if local and not local[0].settings.embedded:
                _confirm_and_run(session, local, findings, fences=False)
        _confirm_and_run(session, hosts, findings, fences=fences)
    session.out("The drill passed." if hosts else "The drill has no node to test from here, and changed nothing.")
    for line in _summarize(session, findings, [host.name for host in hosts if fences]):
        session.output.print_report(session.adapt_hint(line))


def _summarize(session: Session, findings: Findings, fenced: Sequence[str]) -> Iterator[str]:
    """Yield the lines that separate what is proved, what is only predicted, and what needs an operator."""
    cib, now = session.cib(), host_now()
    proofs = read_proofs(cib.query)
    proved = {
        "the fencing of": [node for node, when in proofs.items() if when],
        "a failover from": findings.failovers,
        "a switchover from": findings.switchovers,
    }
    untested = []
    if never := [node for node, when in proofs.items() if not when]:
        other = min(proofs.keys() - never, default="another node")
        advice = Advice("on {}, run `cluster drill {}`", other, never[0] if len(never) == 1 else "NODE")
        untested.append(f"the fencing of {' '.join(never)}" + ("" if uses_unfencing(cib.root) else f": {advice}"))
    if spared := [node for node in fenced if node not in findings.failovers]:
        untested.append(f"a failover from {' '.join(spared)} (idle or evacuated when fenced)")
    placements = [*findings.placements, read_placement(cib.root)]
    if findings.placements and (unvisited := find_untested(cib.root, now.epoch(), placements)):
        places = "; ".join(f"{', '.join(units)} on {node}" for node, units in sorted(unvisited.items()))
        untested.append(f"{places}: run `resource move RESOURCE NODE`")
    survival = predict_survival(cib.root, read_votes(session), now)
    if text := "; ".join(f"{what} {' '.join(nodes)}" for what, nodes in proved.items() if nodes):
        yield f"Proved: {text}"
    sections = {
        "Slower than expected": findings.slow,
        "Not tested": untested,
        "Predicted": survival.predicted,
        "Needs an operator": survival.manual,
    }
    for title, items in sections.items():
        if len(items) == 1:
            yield f"{title}: {items[0]}"
        elif items:
            yield from (f"{title}:", *(f"- {item}" for item in items))


def _confirm_and_run(session: Session, hosts: Sequence[Host], findings: Findings, *, fences: bool) -> None:
    """Predict, confirm and run the turns of some nodes, and add their results to `findings`."""
    turns = list(predict_turns(session.cib().root, [host.name for host in hosts], read_votes(session), fences=fences))
    session.out("\n".join(_describe_plan(turns, fences=fences)))
    if fences and not hosts[0].settings.embedded:
        session.out("A fence device that controls the wrong node takes down two nodes, which can stop all services.")
        session.out("If this host goes down during the drill, that is the cause.")
    verb = "reboots" if fences else "evacuates"
    session.confirm(f"This {verb} {' '.join(host.name for host in hosts)} and interrupts their services. Continue")
    Drill(session, _FrontEnd(session), findings, fences=fences).run(hosts, turns)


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
        if names:
            hint = f"on {min(members.keys() - {host.name})}, run `cluster drill {host.name}`"
            raise failed(f"{host.name} cannot fence itself and report the result", hint, reason="local-node-named")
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
