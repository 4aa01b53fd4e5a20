"""Runs one cluster simulation and prints the initial status, the transition and the resulting status.

See section 18 of docs/protocols/scheduler-actions.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.dates import DateTime, from_epoch
from hashell.model.values.scalars import integer_of, scan_integer
from hashell.prediction.injections import Injection, Injections
from hashell.prediction.summary import write_summary
from hashell.stack.pengine import Schedule, collector_paused, new_working_set, run, unpack_cluster, upgrade
from hashell.status.listing.display import Display
from hashell.status.listing.failures import shown_failures, write_failcounts, write_failed_actions
from hashell.status.listing.node_attributes import write_attributes
from hashell.status.listing.node_list import write_nodes
from hashell.status.listing.outline import Outline
from hashell.status.listing.resource_list import write_resources

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import WorkingSet


@dataclass
class Request:
    """The options for one simulation."""

    schedule: bool = False  # compute the transition
    execute: bool = False  # also simulate its execution
    show_scores: bool = False
    show_utilization: bool = False
    show_attributes: bool = False
    show_failures: bool = False
    quiet: bool = False
    sanitized: bool = False  #: secrets may be masked in the input, as they are in saved ones
    date: DateTime | None = None
    date_text: str = ""
    injections: Injections = field(default_factory=Injections)
    failures: Sequence[Injection] = ()
    silent: Collection[str] | None = None  # lost nodes whose leases have expired; None uses the CIB as is
    keep: bool = True  # preserve the CIB for the caller instead of letting the scheduler modify it


class Simulation:
    """Runs a simulation request and streams its output through `write`.

    `cib` is upgraded and modified in place by injections and execution, and holds the result afterwards. `now` is the
    host's time, used unless the request or the input specifies a date.
    """

    def __init__(
        self,
        cib: _Element,
        request: Request,
        now: DateTime,
        write: Callable[[str], None],
        warn: Callable[[str], None] = lambda text: None,
    ) -> None:
        self.cib = cib
        self.request = request
        self.host_now = now
        self.write = write
        self.warn = warn  # receives errors in the input or transition
        self.result: Schedule | None = None
        self._model: WorkingSet | None = None
        self.dropped = upgrade(cib)  # configuration that the schema upgrade dropped

    @property
    def model(self) -> WorkingSet:
        assert self._model is not None, "call status() first"
        return self._model

    @property
    def messages(self) -> Sequence[Diagnostic]:
        """The scheduler's warnings and errors about the configuration."""
        return self.model.messages

    @property
    def now(self) -> DateTime:
        """The date and time that the simulation treats as current."""
        return self.model.now

    @collector_paused()
    def status(self) -> None:
        """Load the simulation's CIB, print the initial cluster status and inject the requested events.

        Raises HashellError if the CIB is too old.
        """
        request = self.request
        last = not (request.keep or request.execute or request.injections)
        self._model = self._unpack(self.cib if last and request.silent is None else self._scheduler_input())
        if not request.quiet:
            self._show_current_status(self._model)
        if request.injections:
            self._inject(self._model)
            self._model = self._unpack(self._scheduler_input())
        if not self._model.accepted:
            raise HashellError(*self._model.messages, exit_code=ExitCode.OLD)

    def _scheduler_input(self) -> _Element:
        """Return a copy of the simulation's CIB to pass to the scheduler.

        Unless the request asks for the CIB as it is, the copy is edited as the DC would edit it.
        """
        cib, silent = deepcopy(self.cib), self.request.silent
        if silent is not None:
            from hashell.model.scheduler_passes import prepare_preview

            states = [state for state in cib.iterfind("status/node_state") if state.get("uname") in silent]
            prepare_preview(cib, {integer_of(state, "id") for state in states})
        return cib

    def _inject(self, ws: WorkingSet) -> None:
        from hashell.prediction.event_injection import inject
        from hashell.prediction.recorder import Recorder

        out = Outline()
        out.blank()

        def show() -> None:
            if not self.request.quiet:
                self.write(str(out))
            out.lines.clear()

        def refuse(text: str) -> None:
            show()
            self.warn(f"{text}\n")

        inject(ws, Recorder(self.cib, self.host_now.epoch()), self.request.injections, out, refuse)
        show()

    @collector_paused()
    def decide(self) -> Schedule:
        """Run the scheduler on the simulated cluster, and return the scheduled actions.

        Also print node scores and utilization if the simulation's options ask for them.
        """
        ws, request = self.model, self.request
        ws.output_scores = request.show_scores
        ws.show_utilization = request.show_utilization
        self.result = run(ws)
        if request.show_scores or request.show_utilization:
            out = Outline(fancy=not (request.quiet and request.show_scores))
            out.blank()
            out.begin(_score_heading(request))
            for note in ws.notes if not request.quiet else ():
                out.info(note)
            for line in ws.scores:
                out.item(line)
            out.end()
            self.write(str(out))
        return self.result

    def drawing(self, all_actions: bool) -> str:
        """Return the transition graph in Graphviz format, including optional actions if `all_actions` is set."""
        from hashell.stack.pengine import build_dot

        return build_dot(self.model, all_actions)

    def show_summary(self) -> None:
        """Print the actions that the simulation scheduled, as crm_simulate's "Transition Summary", unless quiet."""
        out = Outline()
        out.blank()
        assert self.result is not None
        write_summary(self.result.working_set, out)
        if not self.request.quiet:
            self.write(str(out))

    @collector_paused()
    def execute(self) -> bool:
        """Simulate the transition, show the revised status, and return whether the graph completed."""
        from hashell.prediction.graph_executor import Executor
        from hashell.prediction.recorder import Recorder

        assert self.result is not None and self.result.graph is not None
        ws = self.result.working_set
        out = Outline()
        out.blank()
        out.begin("Executing Cluster Transition")
        recorder = Recorder(self.cib, self.host_now.epoch(), new_nodes=bool(self.request.injections.up))
        executor = Executor(ws, self.result.graph, recorder, out, self.request.failures)
        complete = executor.run()
        out.end()
        started = len(out.lines) > 2
        texts: list[tuple[Callable[[str], None], str]] = [] if self.request.quiet else [(self.write, str(out))]
        if not complete:
            # crm_simulate prints an empty list's heading only when the list ends, after the error.
            verdict = (self.warn, "Transition failed: terminated\nAn invalid transition was produced\n")
            texts.insert(len(texts) if started else 0, verdict)
        for write, text in texts:
            write(text)
        revised = self._unpack(deepcopy(self.cib) if self.request.keep else self.cib)
        if not self.request.quiet:
            out = Outline()
            out.blank()
            self._write_status(revised, out, "Revised Cluster Status", pending=False)
            self.write(str(out))
        return complete

    def _unpack(self, cib: _Element) -> WorkingSet:
        """Unpack `cib` into a new working set. Scheduling it will modify `cib`."""
        ws = new_working_set(cib, now=self._now(), sanitized=self.request.sanitized)
        unpack_cluster(ws)
        if not self.request.quiet:
            self.write("".join(f"{note}\n" for note in ws.notes))
        ws.notes.clear()
        return ws

    def _now(self) -> DateTime:
        request = self.request
        recorded, _ = scan_integer(self.cib.get("execution-date"))
        if request.date is not None:
            if not request.quiet:
                self.write(f"Setting effective cluster time: {request.date_text}\n")
            return request.date
        if recorded is None:
            return self.host_now
        now = from_epoch(recorded, self.host_now.host_offset)
        if not request.quiet:
            self.write(f"Using the original execution date of: {now.text()}\n")
        return now

    def _show_current_status(self, ws: WorkingSet) -> None:
        out = Outline()
        if ws.in_maintenance:
            out.text("\n              *** Resource management is DISABLED ***")
            out.text("  The cluster will not attempt to start, stop or recover services")
            out.blank()
        if ws.disabled_resources or ws.blocked_resources:
            out.text(
                f"{ws.disabled_resources} of {ws.ninstances} resource instances DISABLED and "
                f"{ws.blocked_resources} BLOCKED from further action due to failure"
            )
            out.blank()
        self._write_status(ws, out, "Current cluster status", pending=True)
        self.write(str(out))

    def _write_status(self, ws: WorkingSet, out: Outline, heading: str, pending: bool) -> None:
        request = self.request
        display = Display(pending=pending, attributes=request.show_attributes, failcounts=request.show_failures)
        write_status(ws, out, heading, display)


def simulate_transition(cib: _Element, now: DateTime, silent: Collection[str] | None = None) -> Simulation:
    """Apply the next transition to `cib` without output. Raises HashellError if the scheduler rejects the CIB."""
    simulation = Simulation(cib, Request(schedule=True, execute=True, quiet=True, silent=silent), now, lambda _: None)
    simulation.status()
    simulation.decide()
    simulation.execute()
    return simulation


def _score_heading(request: Request) -> str:
    if request.show_scores and request.show_utilization:
        return "Assignment Scores and Utilization Information"
    return "Assignment Scores" if request.show_scores else "Utilization Information"


def write_status(ws: WorkingSet, out: Outline, heading: str, display: Display) -> None:
    """Write the node and resource lists under `heading`, optionally with node attributes and failures."""
    out.begin(heading)
    if write_nodes(ws, out, display):
        out.blank()
    out.begin("Full List of Resources")
    write_resources(ws, out, display)
    out.end()
    if display.attributes:
        write_attributes(ws, out, display)
    if display.failcounts:
        write_failcounts(ws, out, display)
        if shown_failures(ws):
            out.blank()
            write_failed_actions(ws, out)
    out.end()
