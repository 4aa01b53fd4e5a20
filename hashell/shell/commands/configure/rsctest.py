"""The handler of `configure rsctest`, which tests resources by calling their agents outside the cluster's control."""

from __future__ import annotations

from lxml.etree import _Element as Element

from hashell.client.diagnostics import failed
from hashell.client.sources import LiveSource, embedded_nodes
from hashell.model.exit_codes import ExitCode
from hashell.model.operation import OperationResult
from hashell.model.query import CibQuery
from hashell.ra.registry import AgentRegistry
from hashell.settings import NodeSettings, embedded_dir
from hashell.shell.agent_calls import build_local_job, run_local_job
from hashell.shell.session import Session

_RUNNING = (0, 8)
_STOPPED = 7
_SECONDS = 120.0


def rsctest(session: Session, words: list[str]) -> ExitCode:
    """Probe, start, monitor and stop the resources on each node; promotable ones are also promoted and demoted."""
    config = session.workspace.config
    nodes = [w for w in words if config.find(w) is None or config.get(w).tag == "node"]
    names = [w for w in words if w not in nodes]
    primitives: list[Element] = []
    for name in names:
        element = config.get(name)
        primitives += [p for p in element.iter("primitive") if p not in primitives]
    if not primitives:
        raise failed("no primitive to test was specified", "rsctest RESOURCE… [NODE…]", reason="missing-argument")
    _refuse_running(session, primitives)
    code = ExitCode.OK
    for name, registry in _test_targets(session, nodes):
        session.out(f"testing on {name}:")
        if not _test_node(session, registry, primitives):
            code = ExitCode.ERROR
    return code


def _refuse_running(session: Session, primitives: list[Element]) -> None:
    if session.workspace.present().find("status/node_state") is None:
        return
    board = session.board()
    active = [r.id for r in board.resources if r.nodes]
    for element in primitives:
        name = element.get("id", "")
        if name in active:
            raise failed(
                f"{name} is running in the cluster", f"stop it first: resource stop {name}", reason="resource-running"
            )


def _test_targets(session: Session, nodes: list[str]) -> list[tuple[str, AgentRegistry]]:
    """Return (node name, agent registry) for each node on which `configure rsctest` should run agents.

    The default is this host. Raises HashellError if a named node is neither this host nor part of an embedded cluster
    on it.
    """
    source = session.cluster().source
    here = source.settings if isinstance(source, LiveSource) else NodeSettings()
    known = {s.name: s for s in embedded_nodes(embedded_dir(session.environ()))}
    if not nodes:
        return [(here.name or "this host", AgentRegistry.of(here))]
    places = []
    for name in nodes:
        settings = known.get(name) or (here if here.name == name else None)
        if settings is None:
            raise failed(
                f"{name} is neither this host nor an embedded node, so its agents cannot be run from here",
                f"log in to {name} and run: hashell configure rsctest …",
                reason="local-node-required",
            )
        places.append((name, AgentRegistry.of(settings)))
    return places


def _steps(element: Element, config_top: Element) -> list[tuple[str, tuple[int, ...]]]:
    """Return the agent actions with which to test a resource, as (action, expected exit codes).

    A promotable resource is also promoted and demoted.
    """
    promotable = CibQuery(config_top).is_promotable(config_top)
    middle: list[tuple[str, tuple[int, ...]]] = (
        [("promote", (0,)), ("monitor", (8,)), ("demote", (0,)), ("monitor", (0,))] if promotable else []
    )
    return [("start", (0,)), ("monitor", _RUNNING), *middle]


def _test_node(session: Session, registry: AgentRegistry, primitives: list[Element]) -> bool:
    config = session.workspace.config
    begun: list[Element] = []
    good = True
    try:
        for element in primitives:
            probe = _run(session, registry, element, "monitor")
            if probe.rc in _RUNNING:
                session.out(f"  {element.get('id')}: is already active here, not touched")
                good = False
                break
            if probe.rc != _STOPPED:
                good = _report_result(session, element, "probe", probe, (_STOPPED,))
                break
            begun.append(element)
            for action, right in _steps(element, config.top_of(element)):
                good = _report_result(session, element, action, _run(session, registry, element, action), right)
                if not good:
                    break
            if not good:
                break
    finally:
        for element in reversed(begun):
            good = _report_result(session, element, "stop", _run(session, registry, element, "stop"), (0,)) and good
    return good


def _run(session: Session, registry: AgentRegistry, element: Element, action: str) -> OperationResult:
    return run_local_job(session, registry, build_local_job(element, action, _SECONDS))


def _report_result(
    session: Session, element: Element, action: str, result: OperationResult, right: tuple[int, ...]
) -> bool:
    good = int(result.rc) in right
    reason = "" if good else f": {result.reason or result.output.strip() or 'no reason given'}"
    session.out(f"  {element.get('id')} {action}: {'ok' if good else f'FAILED, rc={int(result.rc)}'}{reason}")
    return good
