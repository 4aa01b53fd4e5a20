"""The failed operations recorded in the CIB, with their counts and log locations."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from lxml import etree

from hashell.model.hints import Advice
from hashell.model.operation.failure_records import read_output, read_reason, read_result
from hashell.model.operation.timeouts import Timeouts
from hashell.model.query import CibQuery
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.secrets import redact_value
from hashell.model.values.durations import readable_interval
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer, integer_of
from hashell.model.workloads.holds import describe_wait
from hashell.stack.pengine import INF, Entry, Resource, Role, WorkingSet, find_resource, parameters, threshold_reached
from hashell.status.dashboard.board import FailureView
from hashell.status.service_logs import find_service_log

# Operations within this many seconds of a failure count as its recovery.
_RECOVERY_SECONDS = 60
# The fail count from which restarts on one node look like a loop.
_LOOP = 3
# The parameters that agents' messages call by another name, and the shortest word that counts as part of a name.
_SYNONYMS, _SHORTEST_STEM = {"interface": "nic", "login": "username"}, 4


def failures_of(ws: WorkingSet) -> Iterator[FailureView]:
    """Yield the failed operations recorded in the CIB."""
    attributes = {node.name: node.attrs for node in ws.nodes} if ws.failed else {}
    latest = latest_operations(ws.cib, looks=False) if ws.failed else {}
    for entry in ws.failed:
        name, node, reason = entry.get("rsc_id") or "", entry.get("uname") or "", entry.get("exit-reason") or ""
        rsc = find_resource(ws, name)
        params = parameters(ws, rsc, ws.find_node(node)) if rsc is not None else {}
        yield FailureView(
            resource=name or (entry.get("operation_key") or "").rsplit("_", 2)[0],
            node=node or entry.get("on_node") or "",
            operation=entry.get("operation") or "",
            result=read_result(entry),
            reason=read_reason(entry) or infer_exit_reason(entry),
            output=read_output(entry),
            when=integer(entry.get("last-rc-change")),
            count=(count := _count(entry, attributes.get(node, {}))),
            agent_unavailable=Entry(entry).is_masked_probe(),
            parameter=_find_blamed_parameters(params, reason),
            settings=" ".join(_format_parameter(*each) for each in params.items() if not each[0].startswith("pcmk_")),
            hint="; ".join(filter(None, (_name_policy(ws, rsc, entry, count), _interpret(ws, entry)))),
            log=find_service_log(read_agent(rsc.xml).spec, params) if rsc is not None else "",
            superseded=latest.get(base_name(name), 0) > integer(entry.get("last-rc-change")) + _RECOVERY_SECONDS
            and not _is_banned(ws, rsc, node),
        )


def find_rebuild_cause(reason: str) -> str:
    """Return why a PAF instance with this exit reason needs `resource rebuild`, or "" if it does not."""
    if "Could not read all datas from controldata file" in reason:  # as `resource guard` leaves it
        return "its data is disabled or damaged after a crash"
    if reason.startswith("PG_VERSION does not exist"):  # as an interrupted rebuild leaves it
        return f"{reason} (first check that the path is right and its volume is mounted)"
    return ""


def describe_hold(ws: WorkingSet, rsc: Resource) -> str:
    """Return a clause that says what a held PAF instance waits for."""
    if any(leaf.orig_role == Role.PROMOTED for leaf in rsc.top().leaves()):
        return "`resource guard` holds it until it has reached the primary and recovered"
    if not ws.quorate:  # the CIB may be outdated
        return "`resource guard` holds it while there is no quorum"
    name = next(rsc.leaves()).xml_id()
    return f"`resource guard` holds it; {describe_wait(ws.cib, name)}"


def infer_exit_reason(entry: etree._Element) -> str:
    """Return a hint about a likely agent bug if a history entry is a probe that exited with 1, otherwise "".

    Newly written agents often return 1 (OCF_ERR_GENERIC) for a stopped resource, instead of 7 (OCF_NOT_RUNNING).
    """
    is_probe = entry.get("operation") == "monitor" and entry.get("interval", "0") == "0"
    returned = integer_of(entry, "op-status") in (ExecStatus.DONE, ExecStatus.ERROR)
    if is_probe and returned and integer_of(entry, "rc-code") == OcfCode.UNKNOWN_ERROR:
        return "the agent's probe returned 1; it must return 7 if the resource is stopped"
    return ""


def latest_operations(cib: etree._Element, *, looks: bool) -> dict[str, int]:
    """Return the time of each resource's latest operation in epoch seconds, optionally counting monitors."""
    found: dict[str, int] = {}
    for history in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        name = base_name(history.get("id") or "")
        times = [integer_of(each, "last-rc-change") for each in history if looks or each.get("operation") != "monitor"]
        found[name] = max(found.get(name, 0), *times, 0)
    return found


def _is_banned(ws: WorkingSet, rsc: Resource | None, name: str) -> bool:
    """Return whether the resource has reached its migration-threshold on node `name`."""
    node = next((each for each in ws.nodes if each.name == name), None)
    return rsc is not None and node is not None and threshold_reached(ws, rsc, node) is not None


def _find_blamed_parameters(params: Mapping[str, str], reason: str) -> str:
    """Return the parameters that a failure's reason mentions, as in "ip or nic=eth1", with values that it omits.

    A parameter matches by its value, or by a word that is or begins its name, as "status" does for `statusurl`. If
    both its name and its value appear, the others are left out.
    """
    words = {_SYNONYMS.get(word, word) for word in re.findall(r"[\w./:-]*[\w/]", reason)}
    stems = tuple(word for word in words if len(word) >= _SHORTEST_STEM)
    quoted = [name for name, value in params.items() if len(value) > 1 and value in words]
    named = [name for name in params if name not in quoted and (name in words or name.startswith(stems))]
    certain = [name for name in quoted if name in words]
    return " or ".join(certain or [*quoted, *(_format_parameter(name, params[name]) for name in named)])


def _format_parameter(name: str, value: str) -> str:
    return f"{name}={redact_value(name, value)}"


def _interpret(ws: WorkingSet, entry: etree._Element) -> str:
    """Return what a timeout usually means, or "" for any other failure."""
    name, action = base_name(entry.get("rsc_id", "")), entry.get("operation", "")
    if integer_of(entry, "op-status") == ExecStatus.TIMEOUT:
        limit = readable_interval(Timeouts(ws.cib, ws.now).of(name, action, integer_of(entry, "interval")))
        advice = Advice(
            "raising it with `configure edit {}` helps only if the {} is slow rather than stuck", name, action
        )
        return f"its configured {action} timeout is {limit}: {advice}"
    return ""


def _name_policy(ws: WorkingSet, rsc: Resource | None, entry: etree._Element, count: int) -> str:
    """Return the setting that keeps a failing resource on its node, or "" if the usual recovery needs no mention."""
    node, action = entry.get("uname", ""), entry.get("operation", "")
    if rsc is None or action != "monitor":
        return ""
    on_fail = CibQuery(ws.cib, ws.now).operation_meta(rsc.xml, action, integer_of(entry, "interval")).get("on-fail")
    if on_fail in ("ignore", "demote"):
        return f"it is not restarted, because its monitor has on-fail={on_fail}"
    if count < _LOOP or on_fail not in (None, "restart") or _is_banned(ws, rsc, node):
        return ""
    if 0 < rsc.ban_after_failures < INF:
        return f"migration-threshold={rsc.ban_after_failures} bans it from {node} after that many failures"
    return "failures do not move it, because no migration-threshold is in effect"


def _count(entry: etree._Element, attributes: Mapping[str, str]) -> int:
    """Return the operation's fail count on a node, or 1 if the count is missing or INFINITY."""
    name, task = base_name(entry.get("rsc_id") or ""), f"{entry.get('operation')}_{entry.get('interval')}"
    counted = integer(attributes.get(f"fail-count-{name}#{task}"), 1)
    return counted if 0 < counted < INF else 1
