"""The health checks that need no host, run on the files of a report."""

from __future__ import annotations

import math
from collections.abc import Iterator
from pathlib import Path

from lxml import etree

from hashell.analysis.timeline import Timeline
from hashell.client.connection import Connection
from hashell.client.sources import FileSource
from hashell.deploy.corosync.conf_validation import list_differing_settings
from hashell.grammar.agent_metadata import NoAgents
from hashell.grammar.checks.exact_values import list_misread_values
from hashell.grammar.checks.fence_race import RACE, has_fence_race
from hashell.grammar.checks.objects import check, check_redacted_values
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import Cib
from hashell.health import cib_checks, fencing, node_loss
from hashell.health.context import Context, Scope
from hashell.health.results import CIB, Check, State, conclude
from hashell.history.log_clues import Sign
from hashell.history.report_layout import Report, has_status
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.timing.checks import NodeTiming, find_hazards, read_settings
from hashell.model.timing.formulas import RingTiming
from hashell.model.values.durations import milliseconds
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.watchdog.sbd_config import Variables

NOT_CHECKED = "agents, fence devices, sbd disks, mounts and networks"
_SBD_WATCHDOG_MS = 5000  # sbd's default


def check_report(report: Report, cib: etree._Element | None, file: Path, when: float) -> Iterator[Check]:
    """Yield the results of the health checks for a prepared CIB at the time `when`. `file` is written."""
    confs = {place.node: conf for place in report.places if (conf := place.conf)}
    yield from _check_drift(confs)
    if cib is None:
        yield Check("configuration", State.UNKNOWN, "the report has no CIB, so the configuration was not checked")
        return
    file.write_bytes(etree.tostring(cib))
    connection = Connection(dict, place=lambda: FileSource(file, when))
    try:
        context = Context(connection, Scope(peers=False, devices=False))
        yield from _check_configuration(context)
        yield from fencing.check_fencing(context)
        yield from cib_checks.check_safeguards(context)
        yield from _check_timeouts(context, report, next(iter(confs.values()), None))
        if any(conf.value("quorum.two_node") == "1" for conf in confs.values()) and has_fence_race(Cib(context.cib)):
            yield Check("fence-race", State.NOTE, RACE[0], "set pcmk_delay_max on a fence device")
        if has_status(cib):
            yield from cib_checks.check_status(context)
            yield from node_loss.check_failover(context)
        else:
            yield Check("failover", State.UNKNOWN, "the CIB has no status, so no failover was simulated")
    except HashellError as error:
        yield Check("configuration", State.UNKNOWN, f"the checks could not be completed: {error.diagnostics[0].text()}")
    finally:
        connection.close()


def check_warnings(timeline: Timeline) -> Iterator[Check]:
    """Yield a note for each node on which Corosync stalled, which can end in fencing, or whose load was high."""
    for node in sorted(timeline.periods):
        if loads := timeline.find(0, math.inf, Sign.HIGH_LOAD, node=node):
            place = f"{loads[0].line.file}:{loads[0].line.number}"
            yield Check("load", State.NOTE, f"Pacemaker reported high CPU load on {node}, first at {place}", node=node)
        if stalls := {round(one.line.when): one for one in timeline.find(0, math.inf, Sign.STALL, node=node)}:
            longest = max(int(each.fields["ms"]) for each in stalls.values()) / 1000
            count = "once" if len(stalls) == 1 else f"{len(stalls)} times"
            yield Check(
                "stalls", State.NOTE, f"Corosync on {node} stalled {count}, for up to {longest:.1f} s", node=node
            )


class _AssumedAgents(NoAgents):
    """Treats every agent as installed on the nodes, which a report cannot show."""

    def holders(self, standard: str, provider: str, agent: str) -> list[str]:
        return ["the nodes"]


def _check_configuration(context: Context) -> list[Check]:
    config = Configuration(context.cib, _AssumedAgents())
    masks = [each for element in config.objects() for each in check_redacted_values(config, element)]
    errors = [each for each in check(config, config.objects()) if each.severity is Severity.ERROR and each not in masks]
    errors += list_misread_values(context.cib)
    # The cluster's own release accepts what is deprecated, and may know nothing newer.
    found = (
        Check("configuration", State.NOTE if "deprecated" in each.text() else State.PROBLEM, each.text())
        for each in errors
    )
    return conclude(
        "configuration", found, "the configuration is valid, apart from agents, which were not checked", CIB
    )


def _check_drift(confs: dict[str, CorosyncText]) -> list[Check]:
    if len(confs) < 2:
        return []
    (first, own), *others = confs.items()
    found = (
        Check("corosync-conf", State.PROBLEM, f"corosync.conf differs between {first} and {node}: {', '.join(keys)}")
        for node, conf in others
        if (keys := list_differing_settings(own, conf))
    )
    return conclude("corosync-conf", found, "the nodes have the same corosync.conf", confs)


def _check_timeouts(context: Context, report: Report, conf: CorosyncText | None) -> list[Check]:
    """Check the timeout of watchdog fencing. Those of sbd disks are stored on the disks."""
    settings = read_settings(context.query)
    if not settings.watchdog_option:
        return []
    text = next(filter(None, (place.settings.get("sbd") for place in report.places)), None)
    if conf is None or text is None:
        return [
            Check(
                "timeouts",
                State.UNKNOWN,
                "the watchdog's timeout cannot be checked without sbd's and Corosync's settings",
            )
        ]
    sbd, token = Variables(text), conf.compute_token() or 0
    watchdog = 0 if sbd.devices else milliseconds(sbd.get("SBD_WATCHDOG_TIMEOUT")) or _SBD_WATCHDOG_MS
    ring = RingTiming(token / 1000, (conf.compute_exclusion_time() - token) / 1000)
    hazards = find_hazards(settings, NodeTiming(ring, conf.value("quorum.two_node") == "1", watchdog / 1000))
    found = (Check("timeouts", State.PROBLEM, each.text(), each.remedy()) for each in hazards)
    return conclude("timeouts", found, "a lost node is reset before its resources are recovered", (*CIB, "sbd"))
