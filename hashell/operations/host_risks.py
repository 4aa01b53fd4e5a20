"""The hazards that a change exposes on the hosts: a start at boot, and NFS or Samba settings that lose data."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.diagnostics import Warned
from hashell.client.sources import LiveSource, Source
from hashell.grammar.editable_cib import Cib
from hashell.model.query import CibQuery
from hashell.model.workloads import profile_of
from hashell.operations.harm import Harm, Risk

if TYPE_CHECKING:
    from lxml.etree import _Element

_UNIT_CLASSES = ("systemd", "service", "lsb")
_NODE_MODES = ("standby", "maintenance")


def find_host_risks(before: _Element, after: _Element, source: Source | None, *, may_log_in: bool) -> Iterator[Risk]:
    """Yield a hazard for each unsafe host setting that a change makes relevant. Raises HashellError.

    A host that cannot be inspected within five seconds gives only a warning. So does each other host without
    `may_log_in`. Embedded nodes are not checked, because they share one host.
    """
    if not isinstance(source, LiveSource) or source.settings.embedded:
        return
    if not (summary := _summarize(after)) or summary == _summarize(before):
        return
    from hashell.health.readiness import inspect_new_hazards

    for check in inspect_new_hazards(before, after, source.settings, may_log_in=may_log_in):
        warning = Warned(message=check.message, hint=check.advice)
        harm = Harm.DATA_LOSS if check.hazard else Harm.STOP
        yield Risk(harm, check.message, check.advice, warning=warning, hazard=check.hazard)


def _summarize(cib: _Element) -> list[object]:
    """Return all that decides which hosts need which test, so that most commits need not run the scheduler."""
    query = CibQuery(cib)
    found: list[object] = []
    for primitive in query.primitives():
        agent = query.agent(primitive)
        if agent.klass in _UNIT_CLASSES or agent.type == "Filesystem" or profile_of(agent).grants_delegations:
            top = Cib.top_of(primitive)
            is_managed = query.meta(primitive).flag("is-managed", default=True)
            directories = query.parameters(primitive).possible("directory")
            found.append((agent, directories, is_managed, top.get("id"), top.tag, query.is_promotable(top)))
    if not found:
        return []
    rules = (*cib.iterfind("configuration/constraints/*"), *cib.iterfind("configuration/tags/*"))
    lasting = (each for each in rules if not each.get("id", "").startswith("cli-"))
    pairs = (pair for pair in cib.iterfind("configuration/nodes//nvpair") if pair.get("name") not in _NODE_MODES)
    attributes = [(pair.get("name"), pair.get("value")) for pair in pairs]
    constraints = [etree.tostring(each, with_tail=False) for each in lasting]
    return [found, constraints, attributes, Cib(cib).node_names(), query.is_enabled("symmetric-cluster")]
