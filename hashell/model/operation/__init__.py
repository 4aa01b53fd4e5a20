"""An operation on a resource and its result: agents return it, the executor keeps it, the controller records it."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from hashell.lightclass import dataclass, field
from hashell.model.agentcodes import ExecStatus, OcfCode

#: What counts when nothing is configured (docs/reference/scheduler-model.md 9).
DEFAULT_TIMEOUT_MS: Final = 20_000
_KEY: Final = re.compile(r"(-?\d+):(-?\d+):(-?\d+):(.+)", re.ASCII | re.DOTALL)
_DEGRADED: Final[dict[int, int]] = {OcfCode.DEGRADED: OcfCode.OK, OcfCode.DEGRADED_PROMOTED: OcfCode.PROMOTED}


@dataclass(frozen=True)
class OperationResult:
    """How a run ended. The agent tells the first four fields, the executor the times.

    `rc` is an OcfCode and `status` an ExecStatus, or whatever number another program gave. `output` is stderr if there
    is any, else stdout.
    """

    rc: int
    status: int
    reason: str = ""
    output: str = ""
    run_time: int = 0  #: when the run began, epoch seconds
    change_time: int = 0  #: since when a recurring operation has ended like this, epoch seconds
    exec_ms: int = 0
    queue_ms: int = 0


#: The result of an operation that has not ended yet.
PENDING: Final = OperationResult(OcfCode.UNKNOWN, ExecStatus.PENDING)


def effective_rc(rc: int) -> int:
    """Degraded results count as the healthy ones."""
    return int(_DEGRADED.get(rc, rc))


class TransitionKey(NamedTuple):
    """`ACTION:TRANSITION:TARGET_RC:UUID`, the name of one action of one transition; transition -1 is outside any."""

    action: int
    transition: int
    target_rc: int
    uuid: str

    def __str__(self) -> str:
        return f"{self.action}:{self.transition}:{self.target_rc}:{self.uuid}"

    @classmethod
    def parse(cls, text: str | None) -> TransitionKey | None:
        """The key in `text`, or None when it is not one."""
        match = _KEY.match(text or "")
        return cls(int(match[1]), int(match[2]), int(match[3]), match[4]) if match else None


@dataclass
class Operation:
    """What is to be done with a resource, for which action of a transition, and what came of it."""

    resource: str
    action: str
    interval_ms: int = 0
    transition_key: str = ""
    result: OperationResult = PENDING
    parameters: dict[str, str] = field(default_factory=dict)
    timeout_ms: int = 0
    start_delay_ms: int = 0
    call_id: int = -1  #: the executor's number for the request
    removed: bool = False  #: the resource was forgotten while the operation ran

    @property
    def key(self) -> str:
        """The operation's key: `web_monitor_10000`."""
        return f"{self.resource}_{self.action}_{self.interval_ms}"

    @property
    def target_rc(self) -> int:
        """What the scheduler expects; without a transition key that is success."""
        parsed = TransitionKey.parse(self.transition_key)
        return parsed.target_rc if parsed else 0

    @property
    def failed(self) -> bool:
        """Wrong result or bad execution; a pending or cancelled operation has not failed."""
        if self.result.status in (ExecStatus.PENDING, ExecStatus.CANCELLED):
            return False
        return self.result.status != ExecStatus.DONE or effective_rc(self.result.rc) != self.target_rc

    @property
    def outcome(self) -> str:
        """`ok`, `failed` or `cancelled`. Unlike in `failed`, a probe is ok whichever role it finds."""
        if self.result.status == ExecStatus.CANCELLED:
            return "cancelled"
        is_probe = self.action == "monitor" and not self.interval_ms and self.result.status == ExecStatus.DONE
        has_found = is_probe and effective_rc(self.result.rc) in (OcfCode.OK, OcfCode.NOT_RUNNING, OcfCode.PROMOTED)
        return "failed" if self.failed and not has_found else "ok"
