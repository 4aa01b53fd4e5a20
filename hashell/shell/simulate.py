"""`hashell simulate`: predicts the cluster's actions, with the options of crm_simulate."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, ClassVar

from lxml import etree

from hashell.model.cib.hidden_parts import Hidden, require_visible
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fence_device
from hashell.model.text.input_limits import MAX_XML_BYTES, InputTooLarge, read_stream
from hashell.model.text.xml_format import parse_document, pretty
from hashell.model.values.scalars import boolean
from hashell.system.atomicfile import write_keeping_inode
from hashell.system.limited_reads import read_file

if TYPE_CHECKING:
    from pathlib import Path

    from lxml.etree import _Element

    from hashell.client.sources import Source
    from hashell.model.values.dates import DateTime
    from hashell.operations.context import Context
    from hashell.prediction.fault_tolerance import Outcome
    from hashell.prediction.injections import Injection
    from hashell.prediction.simulator import Request, Simulation
    from hashell.status.membership.ring_status import RingView

_NO_VALIDATION = (
    'Schema validation of configuration is disabled (support for validate-with set to "none" is deprecated and '
    "will be removed in a future release)"
)
_FORMS = ("text", "json", "xml")


class SimulationProblem(Diagnostic):
    """The input or an option of a simulation is invalid."""

    code: ClassVar[str] = "H710"
    exit_code: ClassVar[ExitCode] = ExitCode.USAGE

    subject: str
    problem: str
    advice: str = ""
    says = "{subject}: {problem}"
    helps = "{advice}"


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="hashell simulate",
        description="Simulate the cluster's response to events.",
        allow_abbrev=False,
        formatter_class=_Formatter,
    )
    parser.add_argument("-Q", "--quiet", action="store_true", help="show only the output that other options request")
    parser.add_argument(
        "-V", "--verbose", action="count", default=0, help="also show errors and warnings about the configuration"
    )
    _operation_options(parser.add_argument_group("operations").add_argument)
    add_analysis_options(parser.add_argument_group("questions").add_argument)
    _event_options(parser.add_argument_group("synthetic events").add_argument)
    files = parser.add_argument_group("files to write")
    files.add_argument("-I", "--save-input", metavar="FILE", help="save the simulation's input CIB to FILE")
    files.add_argument(
        "-O", "--save-output", metavar="FILE", help="save the CIB that results from the simulation to FILE"
    )
    files.add_argument("-G", "--save-graph", metavar="FILE", help="save the transition graph as XML")
    files.add_argument("-D", "--save-dotfile", metavar="FILE", help="save the transition graph in Graphviz format")
    files.add_argument("-a", "--all-actions", action="store_true", help="include all possible actions in the dot file")
    source = parser.add_argument_group("input").add_mutually_exclusive_group()
    source.add_argument("-L", "--live-check", action="store_true", help="use the CIB of the running cluster")
    source.add_argument(
        "-x",
        "--xml-file",
        metavar="FILE",
        help="read the CIB from FILE; for a .crm file, assume that all resources are started",
    )
    source.add_argument("-p", "--xml-pipe", action="store_true", help="read a CIB from standard input")
    return parser


class _Formatter(argparse.HelpFormatter):
    """A help formatter that takes its width from $COLUMNS, because querying the terminal needs a slow import."""

    def __init__(self, prog: str) -> None:
        columns = os.environ.get("COLUMNS", "")
        super().__init__(prog, width=int(columns) - 2 if columns.isdecimal() and len(columns) < 5 else 100)


def _operation_options(add: Callable[..., object]) -> None:
    add("-R", "--run", action="store_true", help="show the actions that would be scheduled")
    add("-S", "--simulate", action="store_true", help="like --run, and simulate the actions on a copy of the CIB")
    add("-X", "--in-place", action="store_true", help="like --simulate, and write the result to the input file")
    add("-A", "--show-attrs", action="store_true", help="show node attributes")
    add("-c", "--show-failcounts", action="store_true", help="show fail counts")
    add("-s", "--show-scores", action="store_true", help="show the placement score of each resource on each node")
    add("-U", "--show-utilization", action="store_true", help="show node capacity and utilization")
    add("-j", "--pending", action="store_true", help=argparse.SUPPRESS)


def _event_options(add: Callable[..., object]) -> None:
    def several(short: str, long: str, metavar: str, text: str) -> None:
        add(short, long, metavar=metavar, action="append", default=[], help=text)

    several("-u", "--node-up", "NODE", "simulate NODE coming online")
    several("-d", "--node-down", "NODE", "simulate a graceful shutdown of NODE")
    several("-f", "--node-fail", "NODE", "simulate a failure of NODE, so that it needs fencing")
    several(
        "-i",
        "--op-inject",
        "RSC_OP_INTERVAL@NODE=RC",
        "add an operation result to the resource history before the simulation",
    )
    several("-F", "--op-fail", "RSC_OP_INTERVAL@NODE=RC", "make an operation fail during the simulation")
    add("-t", "--set-datetime", metavar="DATE", help="run the simulation as if it were this date and time (ISO 8601)")
    add("-q", "--quorum", metavar="BOOL", help="whether the simulated cluster has quorum")
    add("-w", "--watchdog", metavar="BOOL", help="whether the simulated cluster has a watchdog")
    several("-g", "--ticket-grant", "TICKET", "simulate granting TICKET")
    several("-r", "--ticket-revoke", "TICKET", "simulate revoking TICKET")
    several("-b", "--ticket-standby", "TICKET", "simulate putting TICKET in standby")
    several("-e", "--ticket-activate", "TICKET", "simulate taking TICKET out of standby")


def main(argv: list[str], source: Source | None = None, context: Context | None = None) -> int:
    """Run a simulation with crm_simulate's options and return the exit code.

    `source` overrides the live cluster. If it is a shadow CIB, `context` can supply the live status.
    """
    try:
        options = build_parser().parse_args(argv, argparse.Namespace(source=source, context=context))
    except SystemExit as end:
        return int(ExitCode.USAGE) if end.code else int(ExitCode.OK)
    try:
        return int(_run(options))
    except HashellError as error:
        for diagnostic in error.diagnostics:
            print(diagnostic, file=sys.stderr)
        return int(error.exit_code)
    except BrokenPipeError:
        return int(ExitCode.OK)


def _fail(subject: str, problem: str, advice: str = "", code: ExitCode = ExitCode.USAGE) -> HashellError:
    return HashellError(SimulationProblem(subject=subject, problem=problem, advice=advice), exit_code=code)


def _read_input(options: argparse.Namespace) -> _Element:
    from hashell.model.schema import NotACib, UnknownSchema, describe, find_cib_problems, place_of
    from hashell.model.schema.tolerance import simulate_refuses, sort_violations

    name = options.xml_file
    if name is not None and name.endswith(".crm") and (path := _find_crm_file(name)):
        return _load_crm_file(path)
    is_piped = options.xml_pipe or name == "-"
    name = "standard input" if is_piped else name
    if name is None:
        if options.context is not None:
            return _read_shadow(options)
        return _live_cib(options.source)
    try:
        data = read_stream(sys.stdin.buffer, MAX_XML_BYTES) if is_piped else read_file(name, MAX_XML_BYTES)
    except OSError as error:
        raise _fail(name, error.strerror or str(error), "name a readable CIB file", ExitCode.DATAERR) from None
    try:
        cib = parse_document(data)
    except InputTooLarge as error:
        raise _fail(name, str(error), "check that it is the right file", ExitCode.DATAERR) from None
    except etree.XMLSyntaxError as error:
        raise _fail(name, f"not well-formed: {error.msg}", "correct the XML", ExitCode.DATAERR) from None
    except (OSError, ValueError) as error:
        raise _fail(name, f"cannot decompress: {error}", "copy it again", ExitCode.DATAERR) from None
    errors: list[Diagnostic] = [problem for problem in find_cib_problems(cib) if problem.severity is Severity.ERROR]
    if errors:
        unreadable = isinstance(errors[0], NotACib | UnknownSchema)
        raise HashellError(*errors, exit_code=ExitCode.ERROR if unreadable else ExitCode.CONFIG)
    refused, tolerated = sort_violations(cib, simulate_refuses)
    for each in refused:
        subject, place = describe(each.element), place_of(each.element)
        errors.append(SimulationProblem(subject=subject, problem=each.message, advice=each.hint, place=place))
    if errors:
        raise HashellError(*errors, exit_code=ExitCode.CONFIG)
    for violation in tolerated:
        print(violation.as_warning(), file=sys.stderr, flush=True)
    return cib


def _find_crm_file(name: str) -> Path | None:
    from hashell.authoring.example_configs import readable_path
    from hashell.client.sources import is_crm_file

    return path if is_crm_file(path := readable_path(name)) else None


def _load_crm_file(path: Path) -> _Element:
    """Return the CIB for a .crm file, with all nodes online and all resources started."""
    from hashell.client.crm_file import CrmFile
    from hashell.client.sources import FileSource
    from hashell.prediction.resulting_cib import as_if_started

    cib, names = as_if_started(CrmFile(FileSource(path)).read())
    _warn(f"note: assuming that {', '.join(names)} are online and all resources are started\n")
    if not has_fence_device(CibQuery(cib)):
        _warn("note: assuming that lost nodes are fenced; without a fence device, resources are not recovered\n")
    return cib


def _live_cib(source: Source | None) -> _Element:
    """Fetch the CIB to simulate from the given source.

    The default is the file, shadow CIB or cluster that the environment selects.
    """
    import asyncio

    from hashell.client.factory import fetch_cib
    from hashell.client.sources import find_source

    cib = asyncio.run(fetch_cib(source or find_source()))
    require_visible(cib, "what the cluster would do", Hidden.SETTINGS)
    return cib


def _read_shadow(options: argparse.Namespace) -> _Element:
    """Return the shadow CIB in use, with the live status if it has none, and select the source of that status.

    --in-place builds up the shadow CIB's own status, as in crm_simulate, so it never takes the live one.
    """
    from hashell.client.sources import find_source
    from hashell.operations.shadows import warn_of_missing_status, with_live_status

    shadow = _live_cib(options.source)
    if options.in_place:
        warn_of_missing_status(options.context)
        return shadow
    cib = with_live_status(options.context, shadow)
    if cib is not shadow:
        options.source = find_source(options.context.base_environ())  # for the votes and the fencing leases
    return cib


def _predict_expired_nodes(cib: _Element, lost: Sequence[str], source: Source | None) -> Collection[str] | None:
    """Return the nodes whose fencing leases would be expired after the simulated node failures.

    Return None without a live cluster.
    """
    import asyncio

    from hashell.client.sources import LiveSource, find_source
    from hashell.status.membership.lease_view import expected_lease

    source = source or find_source()
    if not isinstance(source, LiveSource):
        return None
    lease = asyncio.run(expected_lease(source))
    return () if lease is None else lease.silent_nodes(cib, lost)


def _build_request(options: argparse.Namespace, now: DateTime) -> Request:
    from hashell.model.values.misreadings import exact_date
    from hashell.prediction.injections import Injections
    from hashell.prediction.simulator import Request

    date = None
    if options.set_datetime is not None:
        date = exact_date(options.set_datetime, now)
        if date is None:
            raise _fail("--set-datetime", f"invalid date '{options.set_datetime}'", "use ISO 8601")
    injected = [_parse_operation("--op-inject", text) for text in options.op_inject]
    failures = [_parse_operation("--op-fail", text) for text in options.op_fail]
    execute = bool(options.simulate or options.in_place or failures)
    return Request(
        schedule=options.run or execute or _wants_graph(options),
        execute=execute,
        show_scores=options.show_scores,
        show_utilization=options.show_utilization,
        show_attributes=options.show_attrs,
        show_failures=options.show_failcounts,
        quiet=options.quiet or wants_analysis(options),
        sanitized=options.xml_file is not None or options.xml_pipe,
        date=date,
        date_text=options.set_datetime or "",
        injections=Injections(
            quorum=_normalize_quorum(options.quorum),
            watchdog=_check_boolean("--watchdog", options.watchdog),
            up=options.node_up,
            down=options.node_down,
            fail=options.node_fail,
            grant=options.ticket_grant,
            revoke=options.ticket_revoke,
            standby=options.ticket_standby,
            activate=options.ticket_activate,
            operations=injected,
        ),
        failures=failures,
        keep=bool(options.save_output or options.in_place or wants_analysis(options)),
    )


def _parse_operation(option: str, text: str) -> Injection:
    from hashell.prediction.injections import parse_injection

    if (injection := parse_injection(text)) is None:
        raise _fail(option, f"invalid operation result '{text}'", "use RESOURCE_OPERATION_INTERVAL@NODE=RC")
    return injection


def _check_boolean(option: str, text: str | None) -> str | None:
    """Return `text` unchanged, or raise HashellError if it is not a boolean."""
    if text is not None and boolean(text) is None:
        raise _fail(option, f"invalid boolean '{text}'", "use true or false")
    return text


def _normalize_quorum(text: str | None) -> str | None:
    """Return a valid value for `have-quorum`, whose schema accepts fewer spellings than other booleans."""
    value = boolean(_check_boolean("--quorum", text))
    return text if value is None or text in ("0", "1", "true", "false") else str(value).lower()


def _wants_graph(options: argparse.Namespace) -> bool:
    return bool(options.save_graph or options.save_dotfile or options.show_scores or options.show_utilization)


def is_in_place(argv: list[str]) -> bool:
    """Return whether a command line has the option --in-place. Exits with 64 if the command line is invalid."""
    try:
        return bool(build_parser().parse_args(argv).in_place)
    except SystemExit as end:
        raise SystemExit(int(ExitCode.USAGE if end.code else ExitCode.OK)) from None


def _find_in_place_file(options: argparse.Namespace) -> str | None:
    """Return the file that --in-place overwrites: the input file, or the selected CIB file or shadow CIB.

    Return None, with a warning, if the input is a pipe or a live cluster. Raises HashellError for a .crm file.
    """
    from hashell.client.sources import FileSource, find_source

    name: str | None = options.xml_file
    if name is None and not options.xml_pipe:
        source = options.source or find_source()
        name = str(source.path) if isinstance(source, FileSource) else None
    if name is None or name == "-":
        _warn("warning: --in-place writes nothing, because the input is not a file; use --save-output\n")
        return None
    if name.endswith(".crm") and _find_crm_file(name):
        raise _fail(name, "--in-place cannot write a CIB to a .crm file", "write it elsewhere with --save-output")
    return name


def _run(options: argparse.Namespace) -> ExitCode:
    in_place_file = _find_in_place_file(options) if options.in_place else None
    cib = _read_input(options)
    from hashell.status.time_formats import host_now

    now = host_now()
    request = _build_request(options, now)
    if options.xml_file is None and not options.xml_pipe:
        request.silent = _predict_expired_nodes(cib, options.node_fail, options.source)

    from hashell.prediction.simulator import Simulation

    if cib.get("validate-with") == "none":
        print(_NO_VALIDATION, file=sys.stderr, flush=True)
    if options.save_input:
        write_file(options.save_input, pretty(cib))
    simulation = Simulation(cib, request, now, _write, _warn)
    for line in simulation.dropped:
        print(line, file=sys.stderr, flush=True)
    simulation.status()
    if wants_analysis(options):
        print_analysis(options, simulation.cib, simulation.now)
    complete = _run_transition(options, request, simulation) if request.schedule else True
    if options.verbose:
        sys.stdout.flush()
        for problem in simulation.messages:
            print(problem, file=sys.stderr)
    for name in (options.save_output, in_place_file):
        if name:
            write_file(name, pretty(simulation.cib))
    return ExitCode.OK if complete else ExitCode.ERROR


def _run_transition(options: argparse.Namespace, request: Request, simulation: Simulation) -> bool:
    """Schedule a transition and execute it if requested. Return False if it could not complete."""
    result = simulation.decide()
    if options.save_graph and result.graph is not None:
        write_file(options.save_graph, pretty(result.graph))
    if options.save_dotfile:
        write_file(options.save_dotfile, simulation.drawing(options.all_actions))
    simulation.show_summary()
    return not request.execute or simulation.execute()


def _write(text: str) -> None:
    sys.stdout.write(text)


def _warn(text: str) -> None:
    sys.stdout.flush()
    sys.stderr.write(text)
    sys.stderr.flush()


def write_file(name: str, text: str) -> None:
    """Replace a file atomically, and make it private: CIBs and graphs hold passwords. Raises HashellError."""
    from pathlib import Path

    with suppress(OSError):  # another user's file
        if Path(name).is_file():
            Path(name).chmod(0o600)
    try:
        write_keeping_inode(Path(name), text)
    except OSError as error:
        raise _fail(name, error.strerror or str(error), "choose another path", ExitCode.CANTCREAT) from None


# The options of `hashell simulate` that crm_simulate lacks: --why RSC[@NODE] and --survive N.


def add_analysis_options(add: Callable[..., object]) -> None:
    """Add --why, --survive and --output-as to a parser through its `add_argument` method."""
    add(
        "--why",
        metavar="RSC[@NODE]",
        action="append",
        default=[],
        help="explain a resource's placement, or why it is stopped, moving or waiting",
    )
    add(
        "--survive",
        metavar="N",
        type=_parse_node_count,
        help="simulate every loss of up to N nodes and every single resource failure",
    )
    add(
        "--output-as",
        metavar="FORM",
        choices=_FORMS,
        default="text",
        help="output format of --why and --survive: text, json or xml",
    )


def _parse_node_count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"invalid number of nodes '{text}'; use 1 or more")
    return int(text)


def wants_analysis(options: argparse.Namespace) -> bool:
    return bool(options.why) or options.survive is not None


def print_analysis(options: argparse.Namespace, cib: _Element, now: DateTime) -> None:
    """Print placement explanations (--why) and failure tolerance (--survive) for a simulated cluster.

    The CIB must already include the simulated events. Raises HashellError on unknown names.
    """
    for question in options.why:
        from hashell.why import explain

        print("\n".join(explain(cib, question, form=options.output_as, now=now)))
    if options.survive is not None:
        _print_survival(options, cib, now)


def _print_survival(options: argparse.Namespace, cib: _Element, now: DateTime) -> None:
    from hashell.prediction.fault_tolerance import FaultSimulator, rank, with_bans
    from hashell.prediction.resulting_cib import cib_after_transition
    from hashell.prediction.tolerance_report import render_fault_tolerance

    unfit, unchecked = _inspect_hosts(options, cib)
    cib = with_bans(cib, unfit)
    survival = FaultSimulator(cib_after_transition(cib, now), options.survive, now, _read_membership(options))
    ranked = rank(_collect_with_progress(survival.outcomes(), len(survival.losses)))
    print(render_fault_tolerance(survival, ranked, options.output_as, unchecked))


def _inspect_hosts(options: argparse.Namespace, cib: _Element) -> tuple[list[tuple[str, str]], list[str]]:
    """Print what the online hosts of a live cluster lack for its resources.

    Return each (resource, node) that a failover cannot use, and the nodes that could not be inspected.
    """
    from hashell.client.sources import LiveSource, find_source

    source = None if options.xml_file is not None or options.xml_pipe else options.source or find_source()
    if not isinstance(source, LiveSource) or source.settings.embedded:
        return [], []
    from hashell.authoring.deletion_checks import list_services
    from hashell.health.readiness import describe_findings, inspect_candidates
    from hashell.health.results import State
    from hashell.status.dashboard.board_builder import build_board

    board = build_board(cib)
    absent = {node.name for node in board.nodes if node.state in ("offline", "UNCLEAN")}
    checks = [each for each in inspect_candidates(cib, source.settings, list_services(cib)) if each.node not in absent]
    unfit = [each for each in checks if each.excludes_node and each.node not in board.places(each.resource)]
    unknown = [each for each in checks if each.state is State.UNKNOWN]
    for diagnostic in describe_findings([*unfit, *unknown]):
        _warn(f"{diagnostic}\n")
    return [(each.resource, each.node) for each in unfit], [each.node for each in unknown]


def _read_membership(options: argparse.Namespace) -> RingView | None:
    """Read the live cluster's Corosync membership, as the starting point for a failure simulation.

    Return None if the live membership does not apply: the CIB comes from a file or a pipe, or the options bring nodes
    up or override quorum.
    """
    import asyncio

    from hashell.client.sources import LiveSource, find_source
    from hashell.status.membership.status_collector import read_ring

    if options.xml_file is not None or options.xml_pipe or options.node_up or options.quorum:
        return None
    source = options.source or find_source()
    return asyncio.run(read_ring(source.settings)) if isinstance(source, LiveSource) else None


def _collect_with_progress(outcomes: Iterable[Outcome], total: int) -> list[Outcome]:
    """Collect the results of the failure simulations, showing a progress bar on a terminal."""
    if not sys.stderr.isatty():
        return list(outcomes)
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn

    columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    with Progress(*columns, console=Console(stderr=True), transient=True) as progress:
        return list(progress.track(outcomes, total, description="failures simulated"))
