"""Diagnostics for changes that are in effect but may still be lost, and for nodes that cannot store the CIB."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.exit_codes import ExitCode

if TYPE_CHECKING:
    from hashell.stack.wire.cib.storage_report import StorageReport

# Nodes do not report where they store the CIB.
_FREE_SPACE = "free space in the CIB directory, by default /var/lib/pacemaker/cib, or repair the disk"


class ChangeNotStored(Diagnostic):
    """Too few nodes could write a change to disk. The cluster acts on it nevertheless."""

    code = "H331"
    exit_code = ExitCode.CANTCREAT
    cause: str
    says = "the change is in effect but could not be stored, so a cluster restart may undo it: {cause}"
    helps = f"{_FREE_SPACE}; the nodes then store the change by themselves"


class ChangeUnconfirmed(Diagnostic):
    """A CIB change is in effect on this node but may be lost, because too few nodes acknowledged it in time."""

    code = "H332"
    exit_code = ExitCode.TIMEOUT
    cause: str
    says = "the change is in effect on this node, but too few nodes confirmed it in time, so it may be lost: {cause}"
    helps = "check those nodes with `cluster health`, then the configuration with `configure show`"


class ChangeProvisional(Diagnostic):
    """A warning that a change was made without a majority of nodes, and may be discarded when others rejoin."""

    code = "H333"
    severity = Severity.WARNING
    cause: str
    says = "the change is in effect, but may be discarded when other nodes rejoin: {cause}"
    helps = "check it again once all nodes are back"


class NodeCannotStore(Diagnostic):
    """A node's last attempt to write its CIB failed."""

    code = "H334"
    severity = Severity.WARNING
    node: str
    cause: str
    says = "{node} cannot store the configuration ({cause}); it loses recent changes when it stops"
    helps = f"{_FREE_SPACE} before you restart the node; the write is retried every few seconds"


class ConfigurationDiscarded(Diagnostic):
    """A warning that changes made on an isolated node were discarded when it rejoined, and saved in a file."""

    code = "H335"
    severity = Severity.WARNING
    node: str
    path: str
    says = "changes made while {node} was cut off were discarded; its previous configuration is in {path}"
    helps = "repeat the changes that are still needed, then remove that file on {node}"


class NodeWriteStalled(Diagnostic):
    """A node's write of its CIB is overdue, but has not failed."""

    code = "H336"
    severity = Severity.WARNING
    node: str
    seconds: int
    says = "{node} has been writing the configuration to disk for {seconds} s; a crash there loses recent changes"
    helps = "inspect the kernel log and I/O load on {node}, and repair the disk that holds its CIB directory"


def find_storage_failure(reports: Sequence[StorageReport], nodes: int) -> ChangeNotStored | None:
    """Return an error if disk failures keep a majority of the configured nodes from storing the CIB, or None."""
    causes = [f"{report.node}: {report.error}" for report in reports if report.error]
    if causes and len(reports) - len(causes) <= nodes // 2:
        return ChangeNotStored(cause="; ".join(causes))
    return None


def describe_storage_problems(reports: Iterable[StorageReport]) -> list[Diagnostic]:
    """Return warnings about nodes that cannot save the CIB, or that discarded their configuration for a peer's."""
    problems: list[Diagnostic] = []
    for report in reports:
        if report.error:
            problems.append(NodeCannotStore(node=report.node, cause=report.error))
        if report.stalled_seconds:
            problems.append(NodeWriteStalled(node=report.node, seconds=report.stalled_seconds))
        problems += [ConfigurationDiscarded(node=report.node, path=path) for path in report.discarded]
    return problems
