"""`make bench`: run every benchmark, and print tables that compare hashell with Corosync, Pacemaker or crmsh.

Benchmarks that need those programs (root and peerlab) are skipped with a message where they cannot run. A benchmark
that has a file in figures/ updates it, and `make pages` copies those into docs/reference/benchmarks.md and the README.
"""

from __future__ import annotations

import argparse
import sys

from tests.benchmarks import (
    agenttools,
    analysis,
    client_outage,
    detection,
    executor,
    failover,
    failover_growth,
    monitor,
    node_stalls,
    postgresql,
    power_loss,
    remotes,
    ring,
    running_cost,
    scheduler,
    serve,
    service_crash,
    shell,
    storage,
    takeover,
    two_links,
    waiting_client,
    web,
    wire,
)
from tests.benchmarks.figures import HERE, kept
from tests.lab.harness import peerlab


def main() -> int:
    parser = argparse.ArgumentParser(prog="make bench", description=__doc__)
    parser.add_argument("--runs", type=int, default=5, help="runs of each failover (default 5)")
    benchmarks = {
        "shell": lambda _runs: shell.main(),
        "scheduler": lambda _runs: scheduler.main(),
        "analysis": lambda _runs: analysis.main(),
        "monitor": lambda _runs: monitor.main(),
        "serve": serve.main,
        "detection": lambda _runs: detection.main(),
        "ring": ring.main,
        "wire": wire.main,
        "executor": executor.main,
        "agenttools": agenttools.main,
        "failover": failover.main,
        "takeover": takeover.main,
        "failover_growth": failover_growth.main,
        "client_outage": client_outage.main,
        "power_loss": power_loss.main,
        "two_links": two_links.main,
        "node_stalls": node_stalls.main,
        "service_crash": service_crash.main,
        "waiting_client": waiting_client.main,
        "postgresql": postgresql.main,
        "storage": lambda _runs: storage.main(),
        "running_cost": lambda _runs: running_cost.main(),
        "running_cost_lease": lambda _runs: running_cost.measure_with_lease(),
        "running_cost_scaling": lambda _runs: running_cost.measure_scaling(),
        "web": web.main,
        "remotes": lambda _runs: remotes.main(),
    }
    parser.add_argument("--only", choices=list(benchmarks), help="one benchmark alone")
    options = parser.parse_args()
    chosen = [options.only] if options.only else list(benchmarks)
    codes = []
    for name in chosen:
        is_saved = (HERE / f"{name}.txt").exists() and not peerlab.missing()
        with kept(name if is_saved else ""):
            codes.append(int(benchmarks[name](options.runs) or 0))
    return max(codes)


if __name__ == "__main__":
    sys.exit(main())
