"""Checks, before a change ends a healthy primary, that its successor has everything."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import closing
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.client.connection import Connection
from hashell.client.sources import FileSource, LiveSource, Source
from hashell.grammar.editable_cib import Cib
from hashell.model.hazards import Hazard
from hashell.model.query import CibQuery
from hashell.model.replica_list import SET_PATH, TRACK_REPLICAS, find_current_nodes
from hashell.model.replica_state import State, describe_gap, list_asking_nodes
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.operations.harm import Harm, Risk
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.replica_reports import await_answers, read_reports
from hashell.stack.wire.ipc.client import IpcError
from hashell.status.dashboard.board_builder import build_board

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.cluster import Cluster

#: Looks and seconds between them for a standby that is still connecting, or is about to be listed.
_LOOKS, _LOOK_SECONDS = 80, 0.25
_REMEDY = "repair that first, or there may be no primary until {} runs it again or you use `resource force-promote`"


def find_unready_successors(before: _Element, after: _Element, source: Source | None) -> Iterator[Risk]:
    """Yield a hazard for each primary that a change would replace with a standby that lacks something.

    Nodes that do not ask their servers are taken at their agent's word. Raises HashellError.
    """
    live = source.origin if isinstance(source, FileSource) else source
    if not isinstance(live, LiveSource):
        return
    query = CibQuery(before)
    for primitive in (each for each in query.primitives() if profile_of(query.agent(each)).query):
        name = primitive.get("id", "")
        asking = list_asking_nodes(before, name) if query.meta(primitive).flag(TRACK_REPLICAS, default=True) else []
        primaries = [node for node, is_promoted in _locate(before, name).items() if is_promoted] if asking else []
        if len(primaries) != 1 or primaries[0] not in asking:
            continue
        successors, stays = _predict(after, name, primaries[0])
        if not successors or {*successors} - {*asking} or (successors, stays) == _predict(before, name, primaries[0]):
            continue
        with closing(Connection(place=lambda: live)) as connection:
            try:
                cause = connection.run(_explain_refusal(connection.cluster(), name, primaries[0], successors))
            except (IpcError, TimeoutError) as error:
                yield Risk(Harm.STOP, f"the standbys of {name} are checked only after the demotion: {error}")
                continue
        if cause:
            message = f"{name} cannot be switched over from {primaries[0]}: {cause}"
            yield Risk(Harm.DATA_LOSS, message, _REMEDY.format(primaries[0]), hazard=Hazard.OUTDATED_REPLICA)


def _locate(cib: _Element, name: str) -> dict[str, bool]:
    """Return whether each healthy instance of a primitive is promoted, by its node."""
    views = (view for view in build_board(cib).resources if view.kind == "primitive" and base_name(view.id) == name)
    return {node: view.role == "Promoted" for view in views if not view.failed for node in view.nodes}


def _predict(cib: _Element, name: str, primary: str) -> tuple[list[str], bool]:
    """Return the nodes of which one is meant to take over from a primary, and whether that stays nevertheless."""
    config, places = Cib(deepcopy(cib)), _locate(cib_after_transition(cib), name)
    if stays := places.get(primary, False):  # The list may be all that keeps it there.
        for lists in config.root.iterfind(SET_PATH.removeprefix("/cib/")):
            del lists[:]
        wanted = _locate(cib_after_transition(config.root), name)
        # An instance that is only starting may take over later, once it is listed.
        places = {node: True for node in _locate(cib, name) if wanted.get(node)}
    if promoted := [node for node, is_promoted in places.items() if is_promoted]:
        return [] if primary in promoted else promoted, stays
    roles = config.query.meta(config.resource(name)).possible("target-role") if places else ()
    is_demotion = any(role.lower() in ("unpromoted", "slave") for role in roles)
    return [] if is_demotion else sorted(places.keys() - {primary}), stays


async def _explain_refusal(cluster: Cluster, name: str, primary: str, successors: Sequence[str]) -> str:
    """Return why none of some standbys can take over, or "" if one can."""
    assert isinstance(cluster.source, LiveSource)
    client = AttrdClient(cluster.source.settings, "hashell", timeout=2.0)
    try:
        for _ in range(_LOOKS):
            _, listed = find_current_nodes(await cluster.newest(), name) or (name, successors)
            report = (await read_reports(client, name)).get(primary)
            findings = {node: each for node, each in (report.findings if report else {}).items() if node in successors}
            states = {each.state for each in findings.values()}
            if any(node in listed and each.state is State.CURRENT for node, each in findings.items()):
                break
            if len(findings) == len(successors) and states.isdisjoint((State.CURRENT, State.CONNECTING)):
                return "; ".join(f"{node} is not current, because {each.cause}" for node, each in findings.items())
            if report is not None and not report.answer.is_primary and report.answer.state is not State.CONNECTING:
                break
            await asyncio.sleep(_LOOK_SECONDS)
        goal = (await await_answers(client, name, [primary]))[primary]
        if goal.state is State.UNKNOWN:
            return f"the server on {primary} does not answer, so its standbys cannot be compared with it"
        answers = await await_answers(client, name, successors, goal)
    finally:
        await client.close()
    gaps = {node: gap for node, answer in answers.items() if (gap := describe_gap(goal, answer))}
    gaps = {node: "it is not in the list of current replicas" for node in successors if node not in listed} | gaps
    causes = (f"{node} is not current, because {cause}" for node, cause in sorted(gaps.items()))
    return "; ".join(causes) if len(gaps) == len(successors) else ""
