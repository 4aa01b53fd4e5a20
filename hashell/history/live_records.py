"""The history of a running cluster, fetched from all nodes. Files of embedded nodes are read in place."""

from __future__ import annotations

import re
import shutil
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, all_hosts, local_hostname
from hashell.client.sources import LiveSource, Source, embedded_nodes
from hashell.history.cache import create_process_dir
from hashell.history.fetcher import FetchRequest, FetchResult, HistoryFetcher, Progress
from hashell.history.history_files import Records, logs_in, logs_of
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings, embedded_dir

PERIOD = 12 * 3600.0  # default length of the history, in seconds
_FRESH = 10.0  # seconds for which fetched files are reused


def hosts_with_records(source: Source, environ: Mapping[str, str]) -> list[Host]:
    """Return the hosts from which to fetch the cluster's logs and scheduler inputs.

    These are all cluster nodes, or only the local host if the node list cannot be read. Raises HashellError if `source`
    is a CIB file, because a file has no history.
    """
    if not isinstance(source, LiveSource):
        raise failed(
            "a CIB file has no history: logs and scheduler inputs are stored on the nodes",
            "unset CIB_file, or name a report: hashell -H FILE history",
            reason="live-cluster-required",
        )
    if source.settings.embedded:
        return [Host(s.name, s, local=True) for s in embedded_nodes(embedded_dir(environ))]
    try:
        return all_hosts(environ)
    except HashellError:
        return [Host(local_hostname(), source.settings, local=True)]


def named_hosts(names: Sequence[str], known: list[Host]) -> list[Host]:
    """Return a `Host` for each name: the cluster node of that name, or else an SSH host.

    Raises HashellError for an invalid name, or for an unknown node of an embedded cluster.
    """
    by_name = {host.name: host for host in known}
    embedded = any(host.settings.embedded for host in known)
    for name in names:
        if name not in by_name and (embedded or not re.fullmatch(r"\w[\w.:-]*", name)):
            raise failed(f"{name} is not a node of the cluster", f"nodes: {' '.join(by_name)}", reason="no-such-node")
    return [by_name.get(name) or Host(name, NodeSettings(), local=name == local_hostname()) for name in names]


# Takes the names of the nodes to fetch from and returns a context manager that reports their progress.
ProgressReporter = Callable[[list[str]], AbstractContextManager[Progress]]


@dataclass
class LiveRecords(Records):
    """The logs and scheduler inputs of a running cluster, fetched from its nodes and refreshed on request."""

    hosts: list[Host] = field(default_factory=list)
    silent: set[str] = field(default_factory=set)  # nodes that failed, and are retried only when forced
    _known: set[str] = field(default_factory=set)  # nodes whose first result has been returned
    _fetched: float = 0.0
    _since: float = float("inf")  # start of the fetched period
    _folder: Path | None = None
    _secrets: set[str] = field(default_factory=set, repr=False)

    def list_secrets(self) -> set[str]:
        """Return the secrets that the logs may contain, including those that are stored on the nodes."""
        return super().list_secrets() | self._secrets

    def renew(self, told: ProgressReporter, *, force: bool = False) -> list[FetchResult]:
        """Fetch the nodes' logs and scheduler inputs if the local copies are stale or start too late.

        Only the result of each node's first fetch is returned, so that the caller shows its errors once. `force` always
        fetches, retries the nodes that failed, and returns every result.
        """
        if force:
            self.silent.clear()
            self._known.clear()
        elif time.monotonic() - self._fetched < _FRESH and self._since <= self.start:
            return []
        self.places = [
            (h.name, [h.settings.pengine_dir], logs_of(h.settings)) for h in self.hosts if h.settings.embedded
        ]
        asked = [h for h in self.hosts if not h.settings.embedded and h.name not in self.silent]
        fresh: list[FetchResult] = []
        if asked:
            old, self._folder = self._folder, create_process_dir()
            with told([h.name for h in asked]) as progress:
                answers = HistoryFetcher(FetchRequest(self.start, self.end), self._folder, progress).run(asked)
            self.places += [(a.node, [a.folder / "pengine"], logs_in(a.folder)) for a in answers if not a.problem]
            self._secrets.update(secret for a in answers for secret in a.secrets)
            self.silent |= {a.node for a in answers if a.problem}
            fresh = [a for a in answers if a.node not in self._known]
            self._known |= {a.node for a in answers}
            if old is not None:
                shutil.rmtree(old, ignore_errors=True)
        self._fetched, self._since = time.monotonic(), self.start
        return fresh


def live_records(source: Source, environ: Mapping[str, str], names: Sequence[str] = ()) -> LiveRecords:
    """Return a handle on the last twelve hours of logs and scheduler inputs of all or the named nodes.

    No files are fetched until its `renew` method is called.
    """
    try:
        known = hosts_with_records(source, environ)
    except HashellError:
        if not names:
            raise
        known = []
    hosts = named_hosts(names, known) if names else known
    node_names = frozenset(host.name for host in known)
    return LiveRecords("live", [], start=time.time() - PERIOD, node_names=node_names, hosts=hosts)
