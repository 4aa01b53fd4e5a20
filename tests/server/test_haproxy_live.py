"""Behind HAProxy, at most one node claims the promoted role. Network partitions are tested in the lab."""

import contextlib
import os
import shutil
import signal
from pathlib import Path

import pytest

from hashell.stack.supervisor.process_cleanup import marked_processes
from tests.server.balancer import CHECK, run_balancer
from tests.support.patience import wait_until

pytestmark = pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy (apt-get install haproxy)")


@contextlib.contextmanager
def frozen(pids):
    def send(number):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    send(signal.SIGSTOP)
    try:
        yield
    finally:
        send(signal.SIGCONT)


def is_cib_manager(pid):
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/comm").read_text().strip() == "hashelld-cib"


def test_at_most_one_node_claims_promotion_during_a_switchover_or_freeze(site, tmp_path):
    servers = {node: site.serve(node) for node in site.cluster.names}

    def switch_over():
        target = next(node for node in servers if node not in primaries)
        text = f"location primary db-clone role=Promoted inf: {target}"
        body = {"text": text, "allow": ["demote", "move", "restart"]}
        wait_until(
            lambda: servers[target].request("POST", "/v1/apply", body, site.admin_token).status == 200,
            interval=0.1,
            timeout=90,
        )
        primaries.append(balancer.wait_for_primary(but=primaries[-1]))

    with run_balancer(tmp_path, {node: server.url for node, server in servers.items()}) as balancer:
        primaries = [balancer.wait_for_primary()]
        # As in a partition that is not noticed yet, all local daemons respond, but no peer does.
        others = [pid for n in servers.keys() - primaries for pid in marked_processes(site.cluster.plan.marker(n))]
        with frozen(list(filter(is_cib_manager, others))):
            wait_until(lambda: balancer.reasons[primaries[0]] == "stale", interval=0.1, timeout=10)
        switch_over()

        with frozen([servers[primaries[-1]].process.pid]):
            switch_over()
        assert servers[primaries[-2]].get(CHECK).status == 503

        # Without fencing, the frozen daemons keep their connections, and only the age of the last answer counts.
        site.load("property stonith-enabled=false\nlocation primary db-clone role=Promoted 1000: " + primaries[-1])
        with frozen(marked_processes(site.cluster.plan.marker(primaries[-1]))):
            primaries.append(balancer.wait_for_primary(but=primaries[-1]))
            assert servers[primaries[-2]].get(CHECK).status == 503
            assert balancer.list_claimants() == primaries
