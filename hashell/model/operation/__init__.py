"""Resource operations and their results, as shared by agents, the executor and the controller."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from hashell.lightclass import dataclass, field
from hashell.model.result_codes import ExecStatus, OcfCode

# Used when no timeout is configured (docs/protocols/scheduler-model.md 9).
DEFAULT_TIMEOUT_MS: Final = 20_000
_KEY: Final = re.compile(r"(-?\d+):(-?\d+):(-?\d+):(.+)", re.ASCII | re.DOTALL)
_DEGRADED: Final[dict[int, int]] = {OcfCode.DEGRADED: OcfCode.OK, OcfCode.DEGRADED_PROMOTED: OcfCode.PROMOTED}


@dataclass(frozen=True)
class OperationResult:
    """The result of a resource operation: exit code, execution status, exit reason, output and timing.

    `rc` is normally an OcfCode and `status` an ExecStatus, but a peer may report other numbers. `output` is the agent's
    stderr, or its stdout if stderr is empty. The executor fills in the times.
    """

    rc: int
    status: int
    reason: str = ""
    output: str = ""
    run_time: int = 0  #: when the run began, epoch seconds
    change_time: int = 0  # when the result of a recurring operation last changed, epoch seconds
    exec_ms: int = 0
    queue_ms: int = 0


#: The result of an operation that has not ended yet.
PENDING: Final = OperationResult(OcfCode.UNKNOWN, ExecStatus.PENDING)


def effective_rc(rc: int) -> int:
    """Map the OCF "degraded" exit codes to their healthy equivalents; return other codes unchanged."""
    return int(_DEGRADED.get(rc, rc))


class TransitionKey(NamedTuple):
    """`ACTION:TRANSITION:TARGET_RC:UUID`, which identifies an action of a transition. Transition -1 means none."""

    action: int
    transition: int
    target_rc: int
    uuid: str

    def __str__(self) -> str:
        return f"{self.action}:{self.transition}:{self.target_rc}:{self.uuid}"

    @classmethod
    def parse(cls, text: str | None) -> TransitionKey | None:
        """Parse a transition key, or return None if it is missing or malformed."""
        match = _KEY.match(text or "")
        return cls(int(match[1]), int(match[2]), int(match[3]), match[4]) if match else None


@dataclass
class Operation:
    """An operation on a resource, with its transition key, parameters and result."""

    resource: str
    action: str
    interval_ms: int = 0
    transition_key: str = ""
    result: OperationResult = PENDING
    parameters: dict[str, str] = field(default_factory=dict)
    timeout_ms: int = 0
    start_delay_ms: int = 0
    call_id: int = -1  #: the executor's number for the request
    removed: bool = False  # the resource was deleted while the operation ran
    recovered_by: int = 0  #: for a demotion, the call id of the promotion that resolved an earlier failure
    lock_time: int = 0  #: when `shutdown-lock` tied the resource to this node, in epoch seconds

    @property
    def key(self) -> str:
        """The operation key in the form RESOURCE_ACTION_INTERVAL, such as `web_monitor_10000`."""
        return f"{self.resource}_{self.action}_{self.interval_ms}"

    @property
    def target_rc(self) -> int:
        """The exit code that the scheduler expects; 0 if there is no transition key."""
        parsed = TransitionKey.parse(self.transition_key)
        return parsed.target_rc if parsed else 0

    @property
    def failed(self) -> bool:
        """Whether execution failed or gave an unexpected exit code. False if pending or cancelled."""
        if self.result.status in (ExecStatus.PENDING, ExecStatus.CANCELLED):
            return False
        return self.result.status != ExecStatus.DONE or effective_rc(self.result.rc) != self.target_rc

    @property
    def outcome(self) -> str:
        """The operation's result as `ok`, `failed` or `cancelled`.

        A probe is `ok` if it finds the resource running, stopped or promoted, even if that was not expected.
        """
        if self.result.status == ExecStatus.CANCELLED:
            return "cancelled"
        is_probe = self.action == "monitor" and not self.interval_ms and self.result.status == ExecStatus.DONE
        has_found = is_probe and effective_rc(self.result.rc) in (OcfCode.OK, OcfCode.NOT_RUNNING, OcfCode.PROMOTED)
        return "failed" if self.failed and not has_found else "ok"
