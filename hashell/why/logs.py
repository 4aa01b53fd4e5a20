"""Adds what the nodes logged at the time of a failure or a node loss to an explanation."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from hashell.client.host import Host
from hashell.history.evidence import Window, find_usual, list_words, read_message, select_evidence
from hashell.history.log_parser import LogLine
from hashell.history.node_logs import read_logs
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.query.agent import read_agent
from hashell.model.secrets import is_secret, list_secret_values, redact_log_line
from hashell.ra.redaction import redact_values
from hashell.stack.pengine import find_resource, parameters
from hashell.status.service_logs import find_service_log
from hashell.why.explanation import Answer, Explanation, Occasion, Quote
from hashell.why.resources import CauseTracer

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.fencing.history import FencingEvent

_OUTPUT = "output"  # the source of the lines that the CIB records
_NAMED = r"[\w@.-]+\.(?:service|mount|socket|device)\b|(?:/[\w.@-]+){2,}"  # the units and paths in a failure's reason
_MOST_QUOTES, _MOST_LATER_QUOTES = 5, 3
_LONGEST_QUOTE = 300
_SECONDS, _SECONDS_IF_ABSENT = 8.0, 3.0
_RECENT = 300.0  # seconds that are searched if the time of a node's loss is unknown


def mark_loss(explanation: Explanation, fencing: Sequence[FencingEvent]) -> Explanation:
    """Mark the answer about a node's fencing or absence as needing evidence, unless a failure explains it."""
    node, answers = explanation.node, list(explanation.answers)
    events = [each for each in fencing if each.target == node and each.action != "on" and each.when]
    fencers = {each.origin for each in fencing if each.target == node and each.state == "pending"}
    if fencers:
        fencers |= {each.delegate for each in events if each.state == "failed" and each.delegate}
    for index, answer in enumerate(answers):
        if any(each.occasion for each in answers):
            break
        if answer.question == "fencing" and events and not fencers:
            answers[index] = replace(answer, occasion=Occasion.of_fencing(max(events, key=lambda each: each.when)))
        elif any(cause.kind in ("unclean", "offline") for cause in answer.causes):
            nodes = (node, *sorted(fencers - {node}))
            answers[index] = replace(answer, occasion=Occasion(nodes, time.time() - _RECENT, time.time()))
    return replace(explanation, answers=tuple(answers))


def add_evidence(explanation: Explanation, cib: _Element, hosts: Sequence[Host]) -> Explanation:
    """Quote the best lines for each answer that has an occasion. Without `hosts`, only the CIB's excerpts are used."""
    ws = CauseTracer(cib, None).ws
    online = {node.name for node in ws.nodes if node.online}
    limited = {h.name: replace(h, seconds=_SECONDS if h.name in online else _SECONDS_IF_ABSENT) for h in hosts}
    secrets = list_secret_values(cib)
    answers = list(explanation.answers)
    with ThreadPoolExecutor() as pool:
        jobs = {}
        for index, answer in enumerate(answers):
            if occasion := answer.occasion:
                rsc = find_resource(ws, occasion.resource) if occasion.resource else None
                agent = read_agent(rsc.xml).spec if rsc else ""
                params = parameters(ws, rsc, ws.find_node(occasion.nodes[0])) if rsc else {}
                jobs[index] = pool.submit(_search, answer, occasion, limited, agent, params)
    quoted: set[str] = set()
    for index, job in jobs.items():
        lines, unread = job.result()
        lines = [line for line in lines if line.text not in quoted][: _MOST_LATER_QUOTES if quoted else _MOST_QUOTES]
        quoted.update(line.text for line in lines)
        quotes = []
        for line in sorted(lines, key=lambda line: (line.when, line.number)):
            text = line.text.removeprefix(f"{line.file.rpartition('/')[2]}: ")
            text = " ".join(redact_log_line(text, secrets).split())
            quotes.append(Quote(line.when, line.node, line.file, text[:_LONGEST_QUOTE]))
        answers[index] = replace(answers[index], evidence=tuple(quotes), unread=tuple(unread))
    return replace(explanation, answers=tuple(answers))


def _search(
    answer: Answer, occasion: Occasion, hosts: Mapping[str, Host], agent: str, params: Mapping[str, str]
) -> tuple[list[LogLine], list[str]]:
    """Return the lines that an answer does not quote yet, the best first, and the logs that could not be read."""
    resource, own_log = occasion.resource, find_service_log(agent, params) if agent else ""
    words = list_words(resource, agent, params) if resource else frozenset(("hashelld", "corosync", "pacemaker"))
    words |= set(re.findall(_NAMED, answer.text))
    window = Window(occasion.start, occasion.end, resource, words)
    paths = [path for name, path in params.items() if re.fullmatch(r"/\S+", path) and not is_secret(name)]
    lines: list[LogLine] = []
    unread: list[str] = []
    secrets: list[str] = []
    own = {_OUTPUT}
    for node in occasion.nodes if hosts else ():
        if node not in hosts:
            unread.append(f"the logs of {node}, which is not a full cluster node")
            continue
        try:
            logs = read_logs(hosts[node], window, own_log, paths)
        except HashellError:
            unread.append(f"the logs of {node}, which did not answer" + " over SSH" * (not hosts[node].local))
            continue
        lines += logs.lines
        unread += logs.unread
        secrets += logs.secrets
        own |= logs.own_files
    usual = find_usual(lines, (window.start, window.end, *(line.when for line in lines if line.failure)))
    for number, text in enumerate(answer.output):
        lines.append(LogLine(window.end - 1, occasion.nodes[0], f"{_OUTPUT}: {text}", file=_OUTPUT, number=number))
    best = select_evidence(lines, window._replace(files=own), usual, 2 * _MOST_QUOTES)
    best = [replace(line, text=redact_values(line.text, {}, secrets)) for line in best]
    return [line for line in best if read_message(line.text).body not in answer.text], unread
