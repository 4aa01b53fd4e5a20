"""The typed results of the health checks."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from hashell.model.hazards import Hazard
from hashell.model.hints import Advice, Remedy

#: What a check has examined if it judges only the configuration or the recorded status.
CIB = ("CIB",)
#: The checks that a node must pass to run a resource.
_PREREQUISITES = ("agents", "tools", "files", "libvirt", "target", "differences")

#: The host checks whose failure is a hazard.
_HAZARDS = {"boot": Hazard.STARTS_AT_BOOT, "nfs-locks": Hazard.NFS_DELEGATIONS, "samba-sync": Hazard.SAMBA_SYNC}


class State(StrEnum):
    """The verdict of a check. A note is information, and does not affect the overall result."""

    OK = "ok"
    NOTE = "note"
    UNKNOWN = "unknown"
    PROBLEM = "problem"


@dataclass(frozen=True)
class Check:
    """The result of a health check. `id` is the stable name of the check; several results can share it.

    A check passes only by naming what it examined: an OK result without `examined` raises ValueError.
    """

    id: str
    state: State
    message: str
    advice: Advice | str = ""  #: a plain string suffices unless a remedy has a variable argument
    node: str = ""
    resource: str = ""
    examined: tuple[str, ...] = ()  #: the nodes, resources or sources for which an OK result holds

    def __post_init__(self) -> None:
        if self.state is State.OK and not self.examined:
            raise ValueError(f"the {self.id} check cannot pass without naming what it examined")

    @property
    def text(self) -> str:
        """Return the health check's message followed by its suggested remedy."""
        return Advice(self.advice).after(self.message)

    @property
    def excludes_node(self) -> bool:
        """Return whether this result shows that `node` could not take `resource` over."""
        return self.state is State.PROBLEM and self.id in _PREREQUISITES

    @property
    def hazard(self) -> Hazard | None:
        """Return the hazard that this result of a host check proves, if any."""
        return _HAZARDS.get(self.id) if self.state is State.PROBLEM else None

    @property
    def command(self) -> Remedy:
        """Return the first remedy in the advice, or an empty one."""
        return next(iter(Advice(self.advice).remedies), Remedy())

    def as_dict(self) -> dict[str, str]:
        """Return this health check result as a dictionary for JSON and XML output."""
        names = ("id", "state", "node", "resource", "message", "advice", "command")
        return {name: str(getattr(self, name)) for name in names} | {"examined": " ".join(self.examined)}

    @classmethod
    def from_dict(cls, fields: Mapping[str, str]) -> Check:
        """Create a health check result from its dictionary form. Raises KeyError or ValueError."""
        texts = {name: fields[name] for name in ("message", "advice", "node", "resource")}
        examined = tuple(fields["examined"].split())
        return cls(fields["id"], State(fields["state"]), **texts, examined=examined)

    def __str__(self) -> str:
        label = self.state if self.state in (State.OK, State.NOTE) else self.state.upper()
        return f"{label:<7} {self.text}"


@dataclass(frozen=True)
class Report:
    """The results of one run of all health checks."""

    checks: tuple[Check, ...]

    @property
    def state(self) -> State:
        """Return the overall health: PROBLEM if any check failed, else UNKNOWN if any could not run, else OK."""
        return next((state for state in (State.PROBLEM, State.UNKNOWN) if self.count(state)), State.OK)

    def count(self, state: State) -> int:
        """Return the number of health check results with the given verdict."""
        return sum(check.state is state for check in self.checks)

    def summarize(self) -> str:
        """Return the health report's summary line, which states how many checks passed."""
        total, unknown = len(self.checks) - self.count(State.NOTE), self.count(State.UNKNOWN)
        return f"{self.count(State.OK)} of {total} checks passed" + (f", {unknown} unknown" if unknown else "")


def conclude(id: str, findings: Iterable[Check], message: str, examined: Iterable[str]) -> list[Check]:
    """Return a health check's findings, preceded by an OK result with `message` if the check passed.

    The check has passed if it examined something, and no finding has the state PROBLEM or UNKNOWN.
    """
    found = list(findings)
    names = tuple(dict.fromkeys(examined))
    if not names:
        return found or [Check(id, State.NOTE, f"the check '{id}' found nothing to examine")]
    if Report(tuple(found)).state is not State.OK:
        return found
    return [Check(id, State.OK, message, examined=names), *found]
