"""The check of the timeouts for the shell commands that change corosync.conf or the sbd disks."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from hashell.client.sources import LiveSource
from hashell.client.timing_report import check_dlm_token
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.timing.checks import NodeTiming, SbdDisk, read_settings
from hashell.model.timing.formulas import RingTiming
from hashell.operations.timing import compare_timing
from hashell.shell.session import Session
from hashell.stack.corosyncconf.parser import parse_conf
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.membership.effective_config import compute_totem_values

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.deploy.sbd.setup import Setup


def confirm_conf_timing(session: Session, text: str, before: str = "") -> None:
    """Have the user accept the unsafe timeouts that a new corosync.conf introduces. Raises HashellError.

    It is compared with the file `before`, by default with the running configuration. Nothing is checked without a CIB.
    """
    try:
        source, query = session.cluster().source, CibQuery(session.cib().root)
    except HashellError:
        return
    if isinstance(source, LiveSource):
        former = partial(_apply_conf, before) if before else None
        session.confirm_risks(compare_timing(source, query, query, former, partial(_apply_conf, text)))


def _apply_conf(text: str, timing: NodeTiming) -> NodeTiming:
    """Return a node's timeouts with those of a corosync.conf, or unchanged if that file is invalid."""
    try:
        conf = parse_conf(text, "corosync.conf")
        values = compute_totem_values(conf, len(CorosyncText(text).names()))
    except HashellError:
        return timing
    has_device = conf.has("quorum.device.model")
    device = max(conf.number("quorum.device.timeout", 10_000), conf.number("quorum.device.sync_timeout", 30_000))
    milliseconds = (values["token"], values["consensus"], values["hold"], device if has_device else 0)
    ring = RingTiming(*(each / 1000 for each in milliseconds))
    return replace(timing, ring=ring, two_node=conf.number("quorum.two_node") == 1 and not has_device)


def confirm_sbd_timing(session: Session, setup: Setup, after: _Element) -> None:
    """Have the user accept the unsafe timeouts of an SBD setup that leads to the CIB `after`. Raises HashellError."""
    source, query = session.cluster().source, CibQuery(after)
    disks = tuple(SbdDisk(path, setup.timeouts.watchdog, setup.timeouts.msgwait) for path in setup.devices)
    by_device = {device.id: disks for device in read_settings(query, with_stopped=True).sbd_devices}

    def use_disks(timing: NodeTiming) -> NodeTiming:
        return replace(timing, sbd_watchdog=0, disks=by_device)

    if isinstance(source, LiveSource):
        risks = compare_timing(source, CibQuery(session.cib().root), query, later=use_disks)
        # Disks that are still blank cannot be read, which is no reason for a warning.
        session.confirm_risks(risk for risk in risks if getattr(risk.warning, "subject", None) != "")


def warn_of_dlm_token(session: Session) -> None:
    """Warn if the cluster uses DLM, and its token timeout is too short for that."""
    with suppress(HashellError):  # a voter has no CIB
        source = session.cluster().source
        if isinstance(source, LiveSource) and uses_dlm(CibQuery(session.cib().root)):
            session.tell(*session.run(check_dlm_token(source.settings)))
