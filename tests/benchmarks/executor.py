"""The executor's own cost per monitor run, with few and with many monitors.

Pacemaker's executor cannot be measured without its agents, so the ratio compares many monitors with few.
"""

from __future__ import annotations

import time

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from tests.stack.lrmd.core_bench import Bench, runs

FEW, MANY = 30, 3000
_RUNS = 3000


def main(_runs: int = 5) -> int:
    """Print the table and return 0."""
    cost = {count: measure(count) for count in (FEW, MANY)}
    print("monitors   CPU time per run")
    for count, seconds in cost.items():
        print(f"{count:>8}   {seconds * 1e6:>6.0f} µs   ratio {seconds / cost[FEW]:.1f}")
    return 0


def measure(count: int) -> float:
    """Return the CPU seconds for one timer expiry and monitor run, with that many monitors."""
    bench = Bench()
    bench.core.check_invariants = lambda: None  # type: ignore[method-assign]
    good = OperationResult(0, ExecStatus.DONE)
    for number in range(count):
        bench.register(f"r{number}")
        ((run, _action),) = runs(bench.exec("monitor", 10000, rsc=f"r{number}"))
        bench.finish(run)
    began = time.process_time()
    for number in range(_RUNS):
        serial = number % count + 1
        bench.core.timer(f"again:{serial}", 200.0)
        bench.core.agent_ended(serial, good, 200.1, 1e9)
    return (time.process_time() - began) / _RUNS
