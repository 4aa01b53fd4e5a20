"""Detail views for resources, nodes and events: the explanation, agent output, log lines and suggested commands."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.history.operation_statistics import operation_name, runs_of
from hashell.lightclass import dataclass, field
from hashell.model.data_records import is_recorded_ban
from hashell.model.diagnostics import HashellError
from hashell.model.hints import Remedy, commands_in
from hashell.model.operation.timeouts import Timeouts
from hashell.model.result_codes import describe_agent_result
from hashell.model.secrets import redact_configuration
from hashell.model.text.excerpts import find_further_lines
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.dates import format_local_time
from hashell.model.values.scalars import integer_of
from hashell.prediction.cleanup import members
from hashell.status.dashboard.fencing_problems import find_postponements
from hashell.status.dashboard.notices import describe_pending_node
from hashell.status.dc_waits import describe_postponement
from hashell.status.time_formats import host_moment
from hashell.why.dc_waits import add_waits
from hashell.why.explanation import Cause, Explanation, walk
from hashell.why.fencing import describe_fencing, headline
from hashell.why.promotion import add_replicas
from hashell.why.resources import explain_resource

if TYPE_CHECKING:
    from hashell.client.fencing.history import FencingEvent
    from hashell.history.history_files import Records
    from hashell.status.dashboard.snapshot import Snapshot


# A start within this many seconds after a fencing is attributed to it.
_TAKEN_OVER = 20
# The kinds of answer that may indicate a problem.
_PROBLEM_QUESTIONS = ("stopped", "unmanaged", "waits", "failures", "changes")
_CLEANUP = re.compile(r"resource cleanup \S+")


@dataclass
class DetailReport:
    """A detail view: titled `sections` of lines, and suggested shell `commands` with the most helpful first.

    `by_hand` lists the manual repairs that must precede the commands.
    """

    title: str
    sections: list[tuple[str, list[str]]] = field(default_factory=list)
    commands: list[str] = field(default_factory=list)
    by_hand: list[str] = field(default_factory=list)

    def add(self, heading: str, lines: Iterable[str]) -> None:
        """Add a heading and its lines to this detail view, with secrets redacted. Do nothing if there is no text."""
        if text := "\n".join(lines):
            self.sections.append((heading, redact_configuration(text).split("\n")))

    def suggest_commands(self, *commands: str) -> None:
        self.commands += [command for command in commands if command and command not in self.commands]

    def text(self) -> str:
        parts = [f"{heading}\n" + "\n".join(f"  {line}" for line in lines) for heading, lines in self.sections]
        return "\n\n".join(parts)


#: (words that a line must have one of, epoch seconds or 0 for the newest) -> lines
LogReader = Callable[[tuple[str, ...], float], list[str]]


def no_logs(_words: tuple[str, ...], _when: float) -> list[str]:
    """Return no log lines, as a stand-in for the log search when the cluster's logs are unavailable."""
    return []


def build_resource_details(
    shot: Snapshot, name: str, node: str = "", logs: LogReader = no_logs, called: Callable[[str], str] = str
) -> DetailReport:
    """Build the detail view of a resource, which explains its state and lists its failures and log lines.

    If `node` is given, the explanation is about that node. The callback `called` formats each suggested command for
    display, for example as a keyboard shortcut.
    """
    story = DetailReport(f"{name} on {node}" if node else name)
    assert shot.cib is not None
    try:
        waits = shot.board.waits
        explanation = add_waits(explain_resource(shot.cib, name, node, waits=waits), shot.cib, waits)
        story.add("Why", [*_describe_failover_start(shot, name), *add_replicas(explanation, shot.board).lines(called)])
        story.suggest_commands(*suggest_commands(explanation, shot.board.places(name)))
        story.by_hand = list_manual_repairs(explanation)
    except HashellError as error:
        story.add("Why", str(error).splitlines())
    if any(view.hidden_by_acl and view.id == name for view in shot.board.resources):
        return story  # a user who cannot read the configuration cannot change it either
    failures = [f for f in shot.board.failures if f.resource.partition(":")[0] == name.partition(":")[0]]
    story.add(
        "Failures",
        [
            f"{format_local_time(f.when)} {f.operation} on {f.node}: {f.result}"
            + (f", reason: {f.reason}" if f.reason else "")
            for f in failures
        ]
        + [f"log on that node: {log}" for log in dict.fromkeys(f.log for f in failures) if log],
    )
    for failure in failures:
        story.add(
            f"Output of {failure.operation} on {failure.node}", find_further_lines(failure.reason, failure.output)
        )
    story.add("Last operations", _operations(shot.cib, shot.when, name, node))
    if any(f.parameter for f in failures):
        story.commands[:] = dict.fromkeys([Remedy("configure edit", name), *story.commands])
    if failures:
        story.suggest_commands(Remedy("resource cleanup", name), Remedy("resource refresh", name))
    if len(failures) > 1 or any(f.count > 1 for f in failures):
        story.suggest_commands(Remedy("resource stop", name))  # stops the failures until they can be investigated
    story.add("Configuration", _configuration(shot.cib, name.partition(":")[0]))
    when = max((f.when for f in failures), default=0)
    story.add("Log", logs((name.partition(":")[0],), float(when)))
    return story


def _describe_failover_start(shot: Snapshot, name: str) -> list[str]:
    """Return a note if the resource started on its current node right after a node was fenced, else [].

    Placement scores alone would not show that a failover put it there.
    """
    places = list(shot.board.places(name))
    if shot.cib is None or len(places) != 1:
        return []
    inside = f"status/node_state[@uname={xpath_literal(places[0])}]/lrm/lrm_resources/lrm_resource"
    histories = [each for each in shot.cib.iterfind(inside) if each.get("id") in members(shot.cib, name)]
    starts = [op for each in histories for op in each.iterfind("lrm_rsc_op[@operation='start'][@rc-code='0']")]
    came = min((integer_of(op, "last-rc-change") for op in starts), default=0)
    fenced = [
        f"{e.target} {e.done}" for e in shot.board.fencing if e.state == "success" and 0 <= came - e.when <= _TAKEN_OVER
    ]
    return [f"{name} started on {places[0]} on {format_local_time(came)}, after {fenced[0]}"] if fenced else []


def build_node_details(
    shot: Snapshot, name: str, logs: LogReader = no_logs, records: Records | None = None
) -> DetailReport:
    """Build the detail view of a node, with its state, resources, failures and last fencing.

    `records` provides the cluster's logs and saved scheduler inputs.
    """
    story = DetailReport(f"node {name}")
    view = next((node for node in shot.board.nodes if node.name == name), None)
    if view is None:
        story.add("State", ["this node is not known"])
        return story
    what = {
        "UNCLEAN": "it may still run resources: it has to be fenced before they start elsewhere",
        "offline": "it is not in the cluster",
        "pending": describe_pending_node("it", view.stops_before_join),
        "standby": "it accepts no resources until it is online again",
        "maintenance": "its resources are not managed or monitored",
    }
    if wait := find_postponements(shot.board).get(name):
        what["UNCLEAN"] = describe_postponement(wait)
        story.suggest_commands(Remedy("node fence", name))
    state = view.state + (f": {what[view.state]}" if view.state in what else "")
    lines = [f"{state} (id {view.id}{', the DC' if view.dc else ''})"]
    if view.health_issues:
        lines.append(f"unhealthy, so it accepts no resources: {view.health_issues}")
        story.suggest_commands(view.health_remedy)
    story.add("State", lines)
    story.add(
        "Runs here",
        [
            f"{r.id}: {r.state}" + (f" ({', '.join(r.flags())})" if r.flags() else "")
            for r in shot.board.resources
            if r.kind == "primitive" and name in r.nodes
        ],
    )
    story.add(
        "Failures here",
        [
            f"{format_local_time(f.when)} {f.resource} {f.operation}: {f.result} {f.reason}".rstrip()
            for f in shot.board.failures
            if f.node == name
        ],
    )
    events = [f for f in shot.board.fencing if f.target == name]
    if cuts := [f for f in events if f.action != "on"]:
        last = max(cuts, key=lambda f: (f.state == "pending", f.moment))
        story.add(_question(last), _answer(last, records))
    story.add(
        "Fencing",
        [
            f"{format_local_time(f.when)} {f.action} {f.state}{f' by {f.delegate}' if f.delegate else ''}, requested "
            "by "
            f"{f.client}@{f.origin}{': ' + f.reason if f.reason else ''}"
            for f in events
        ],
    )
    story.add("Attributes", [f"{a.name} = {a.value}" for a in shot.attributes if a.node == name])
    story.add("Log", logs((name,), float(max((f.when for f in events), default=0))))
    if view.state == "standby":
        story.suggest_commands(Remedy("node online", name))
    if view.state == "maintenance":
        story.suggest_commands(Remedy("node ready", view.maintenance_owner))
    if name in shot.board.unseen:
        story.suggest_commands("corosync status", view.start_command())  # it may be in another partition, or stopped
    if view.state == "UNCLEAN" and not wait and (name not in shot.board.unseen or shot.board.no_quorum == "ignore"):
        story.suggest_commands(Remedy("node fence", name), Remedy("node clearstate", name))
    if view.state == "offline" and name not in shot.board.unseen:
        story.suggest_commands("corosync status" if name in shot.board.unable_to_join else view.start_command())
    story.suggest_commands(
        *(Remedy("resource cleanup", f.resource, name) for f in shot.board.failures if f.node == name)
    )
    return story


def build_fencing_details(
    event: FencingEvent, records: Records | None = None, logs: LogReader = no_logs
) -> DetailReport:
    """Build the detail view of a fencing event.

    `records` provides the cluster's logs and saved scheduler inputs, from which the event's cause and effects are read.
    """
    story = DetailReport(_question(event))
    story.add("Answer", _answer(event, records))
    story.add("Log", logs((event.target,), float(event.when)))
    return story


def _question(event: FencingEvent) -> str:
    name = event.target
    asked = f"Who confirmed that {name} was down?" if event.by_hand else f"Why was {name} fenced?"
    questions = {"success": asked, "failed": f"Why could {name} not be fenced?"}
    return questions.get(event.state, f"Why is {name} being fenced?")


def _answer(event: FencingEvent, records: Records | None) -> list[str]:
    sentences, _ = describe_fencing(event, records)
    return [headline(event) + (f": {event.reason}" if event.reason else ""), *sentences]


def build_element_details(shot: Snapshot, id: str) -> DetailReport:
    """Return the details of a configuration element, such as a constraint."""
    story = DetailReport(id)
    assert shot.cib is not None
    element = next((e for e in shot.cib.iter("*") if e.get("id") == id), None)
    story.add("Configuration", _configuration(shot.cib, id) or ["it does not exist any more"])
    if element is not None:
        named = [value for key, value in element.attrib.items() if key in ("rsc", "with-rsc", "first", "then")]
        story.add("Between", [str(value) for value in named])
        if is_recorded_ban(shot.cib, element):
            return story
        if id.startswith(("cli-ban-", "cli-prefer-")) and element.get("rsc"):
            story.suggest_commands(Remedy("resource clear", element.get("rsc")))
        story.suggest_commands(Remedy("configure delete", id))
    return story


def build_event_details(
    title: str, lines: list[str], logs: LogReader, words: tuple[str, ...], when: float
) -> DetailReport:
    """Build the detail view of a cluster event: its description and related log lines.

    Log lines are related if they are near the time `when` and contain any of the search terms in `words`.
    """
    story = DetailReport(title)
    story.add("What", lines)
    story.add("Log", logs(words, when))
    return story


def _operations(cib: etree._Element, when: float, name: str, node: str) -> list[str]:
    base = name.partition(":")[0]
    runs = [
        run
        for run in runs_of(cib, Timeouts(cib, host_moment(int(when))))
        if run.resource.partition(":")[0] == base and (not node or run.node == node)
    ]
    runs.sort(key=lambda run: (run.when, run.call))
    return [
        f"{format_local_time(run.when)} {operation_name(run.task, run.interval)} on {run.node}: "
        f"{describe_agent_result(run.rc, run.status)}, took {run.took} ms of {run.timeout} ms"
        for run in runs[-12:]
    ]


def _configuration(cib: etree._Element, id: str) -> list[str]:
    """Return a configuration object and its members in the format of `configure show`."""
    root = etree.Element("cib")
    root.extend(deepcopy(section) for section in cib.iterfind("configuration"))
    config = Configuration(root)
    chosen = config.find(id)
    if chosen is None:
        return []
    members = chosen.iterdescendants("primitive", "group")
    return [line for each in (chosen, *members) for line in config.show([each]).splitlines()]


# Suggested commands and manual repairs, extracted from a resource's explanation.


def suggest_commands(explanation: Explanation, places: Mapping[str, bool]) -> list[str]:
    """Return the hashell commands that may fix a resource's problems, most helpful first, or [] if it has none.

    `places` maps each node on which the resource is active to whether it is promoted there.

    A configured ban is no problem while the resource runs elsewhere. Nor is an unpromoted instance while another is
    promoted. No command is suggested for these cases, because it could interrupt the resource.
    """
    amiss = [*_PROBLEM_QUESTIONS] if places else [*_PROBLEM_QUESTIONS, "not-there"]
    if not any(places.values()):
        amiss.append("role")
    found = _remedies(
        cause
        for each in explanation.answers
        for cause in each.causes
        if each.question in amiss or _is_failure_ban(cause)
    )
    return _merge_cleanups(dict.fromkeys(command for command in found if "…" not in command))


def list_manual_repairs(explanation: Explanation) -> list[str]:
    """Return the manual repairs needed before any suggested command can help, such as installing a package."""
    causes = [cause for each in explanation.answers for cause in walk(each.causes)]
    return list(dict.fromkeys(cause.first for cause in causes if cause.first and not commands_in(cause.first)))


def _merge_cleanups(commands: Iterable[str]) -> list[str]:
    """Merge per-node cleanups of the same resource into one command."""
    kept = [(command, _CLEANUP.match(command)) for command in commands]
    names = Counter(cleanup[0] for _, cleanup in kept if cleanup)
    return list(
        dict.fromkeys(cleanup[0] if cleanup and names[cleanup[0]] > 1 else command for command, cleanup in kept)
    )


def _is_failure_ban(cause: Cause) -> bool:
    """Return whether the resource is banned from a node because it failed there.

    Such a ban needs a remedy even if the resource can run elsewhere.
    """
    return cause.kind == "failure-ban"


def _remedies(causes: Iterable[Cause]) -> Iterator[str]:
    for cause in walk(causes):
        yield from commands_in(cause.first)
        if cause.remedy:
            yield cause.remedy
