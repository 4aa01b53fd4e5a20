"""The check of fencing and ticket timeouts, for the shell commands that report or change them."""

from __future__ import annotations

from contextlib import suppress

from hashell.client.replication.checks import check_local_primaries
from hashell.client.sources import LiveSource
from hashell.client.timing_report import TimingReport, check_dlm_token, check_timing
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.timing_checks import TimingSettings, read_settings
from hashell.shell.session import Session


def check_cluster_timing(session: Session) -> TimingReport | None:
    """Check the running cluster's fencing and ticket timeouts for unsafe combinations, and return a report.

    Return None if there is nothing to check: the session uses a CIB file, or no relevant setting is configured.
    """
    source, settings = session.cluster().source, read_settings(CibQuery(session.cib().root))
    if not isinstance(source, LiveSource) or settings == TimingSettings():
        return None
    return session.run(check_timing(source.settings, settings))


def warn_of_unsafe_timing(session: Session) -> None:
    """Warn if fencing, ticket, write or token timeouts are unsuitable after a change to corosync.conf or to SBD."""
    with suppress(HashellError):  # a voter has no CIB
        if report := check_cluster_timing(session):
            session.tell(*report.hazards, *report.mismatches)
        source = session.cluster().source
        if not isinstance(source, LiveSource):
            return
        query = CibQuery(session.cib().root)
        session.tell(*check_local_primaries(session.connection, source.settings, query))
        if uses_dlm(query):
            session.tell(*session.run(check_dlm_token(source.settings)))
