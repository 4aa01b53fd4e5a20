"""Data types shared by all agent classes: agent identifiers, jobs and fence results."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from hashell.lightclass import dataclass, field
from hashell.model.result_codes import ExecStatus

#: A value for the `monitor_scripts` of VirtualDomain, which fails if a migration has paused the guest.
NEVER_PAUSED = Path(__file__).parent / "agents" / "never-paused.sh"


@dataclass(frozen=True)
class AgentId:
    """Class, provider ('' where the class has none) and type of an agent; str() gives `ocf:heartbeat:IPaddr2`."""

    klass: str
    provider: str
    type: str

    def __str__(self) -> str:
        return ":".join(part for part in (self.klass, self.provider, self.type) if part)

    @classmethod
    def parse(cls, text: str) -> AgentId:
        """Parse `class:provider:type`. A bare name means ocf:heartbeat, as in crmsh. Raises ValueError."""
        parts = text.split(":")
        if not all(parts) or len(parts) > 3:
            raise ValueError(f"{text!r} is not an agent name such as ocf:heartbeat:IPaddr2")
        if len(parts) == 1:
            return cls("ocf", "heartbeat", parts[0])
        if len(parts) == 2:
            return cls(parts[0], "heartbeat" if parts[0] == "ocf" else "", parts[1])
        return cls(*parts)


@dataclass(frozen=True)
class AgentJob:
    """One agent action to execute. Times are in seconds; a timeout of 0 means none."""

    agent: AgentId
    resource: str
    action: str
    timeout: float = 0.0
    interval: float = 0.0
    params: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class FenceResult:
    """The result of a fence agent call. `rc` is its exit code (0 is success); an agent that times out is killed."""

    rc: int
    status: ExecStatus
    reason: str = ""
    stdout: str = ""
    stderr: str = ""

    @property
    def ok(self) -> bool:
        return self.rc == 0 and self.status == ExecStatus.DONE


def file_stamp(path: Path | None) -> object:
    """Return a cache key that changes when the file is modified, or None if it is missing or inaccessible."""
    try:
        return (path, path.stat().st_mtime_ns) if path else None
    except OSError:
        return None
