"""The checks of an electing agent's resources that need the scheduler or the server's own program."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.node_kinds import NodeKind, remote_nodes
from hashell.model.data_records import list_electing
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.query import CibQuery
from hashell.model.secrets import PLACEHOLDER, redact_value
from hashell.model.workloads import profile_of

if TYPE_CHECKING:
    from lxml.etree import _Element as Element


def check_servers(before: Element, after: Element) -> list[Diagnostic]:
    """Raise HashellError if a change adds a setting that the server rejects, or lets a server run on a remote node.

    Return a warning for each resource whose new settings cannot be tested on this host.
    """
    query = CibQuery(after)
    if not (primitives := list_electing(query)):
        return []
    from hashell.grammar.checks.exact_values import MisreadValue
    from hashell.workloads.checks import SETTING_TESTS

    errors: list[Diagnostic] = []
    warnings: list[Diagnostic] = []
    former = CibQuery(before)
    stored = {each.get("id"): set(_list_settings(former, each)) for each in list_electing(former)}
    for primitive in primitives:
        name, find_rejected = primitive.get("id", ""), SETTING_TESTS[profile_of(query.agent(primitive))]
        new = [each for each in _list_settings(query, primitive) if each not in stored.get(name, ())]
        try:
            for key, value, cause, hint in find_rejected(query.parameters(primitive), new):
                message = f"{key} cannot be '{redact_value(key, value)}': {cause}"
                errors.append(MisreadValue(owner=name, message=message, hint=hint))
        except OSError as error:
            message = f"the new settings of {name} were not tested on this host: {error}"
            warnings.append(Warned(message=message, hint="a server that rejects them keeps the old ones; see `status`"))
    if places := _list_remote_places(after):
        for clone, node in sorted(places - _list_remote_places(before)):
            hint = f"add: location {clone}-on-members {clone} resource-discovery=never rule -inf: #kind ne cluster"
            errors.append(
                MisreadValue(owner=clone, message=f"its agent cannot run on the remote node {node}", hint=hint)
            )
    if errors:
        raise HashellError(*errors)
    return warnings


def _list_settings(query: CibQuery, primitive: Element) -> Iterator[tuple[str, str]]:
    parameters = query.parameters(primitive)
    return ((name, value) for name in parameters for value in parameters.possible(name) if value != PLACEHOLDER)


def _list_remote_places(cib: Element) -> set[tuple[str, str]]:
    """Return each electing clone with each remote or guest node that its constraints allow."""
    remotes = {each.name for each in remote_nodes(Cib(cib).configuration) if each.kind is not NodeKind.BUNDLE}
    if not remotes:
        return set()
    from hashell.status.allowed_nodes import find_eligible_nodes
    from hashell.status.dashboard.board_builder import read_full_status

    eligible = find_eligible_nodes(read_full_status(cib, time.time()))
    clones = (Cib.top_of(each).get("id", "") for each in list_electing(CibQuery(cib)))
    return {(clone, node) for clone in clones for node in remotes.intersection(eligible.get(clone, ()))}
