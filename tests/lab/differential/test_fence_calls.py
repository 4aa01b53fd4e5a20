"""hashell calls fence agents as Pacemaker does: the same effective arguments, order, delays and result.

One cluster has a node of each. Either can coordinate a request, and a location constraint decides which of them runs
the agents. Pacemaker in both roles is the reference. FENCE_SEEDS=FIRST:END selects other cases.
"""

from __future__ import annotations

import os
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from lxml import etree
from lxml.builder import E

from tests.lab.differential.random_fencing import AGENTS, TICK, Case, agent_metadata, build_sections, generate_case
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(1200)

PACEMAKER, HASHELL = Host(1), Host(2)
CASES = [generate_case(seed) for seed in range(*map(int, os.environ.get("FENCE_SEEDS", "0:60").split(":")))]
#: The scheduler is to start and fence nothing by itself.
OPTIONS = {"stonith-enabled": "false", "stop-all-resources": "true", "enable-startup-probes": "false"}
NODES = {"1": "node1", "2": "node2", "8": "Lost8", "9": "Lost9"}


@dataclass(frozen=True)
class Result:
    """The exit status of a request, and for each agent call the ticks since the previous one and its arguments."""

    status: int
    calls: list[tuple[int, dict[str, str]]]


def _load_cases() -> None:
    """Load the cases. This is done once, because Pacemaker's fencer loses an `<nvpair id-ref>` when it is replaced."""
    options = (E.nvpair(id=name, name=name, value=value) for name, value in OPTIONS.items())
    configuration = E.configuration(
        E.crm_config(E.cluster_property_set(*options, id="cib-bootstrap-options")),
        E.nodes(*(E.node(id=ident, uname=name) for ident, name in NODES.items())),
        *build_sections(CASES, HASHELL.name),
    )
    PACEMAKER.write("/tmp/cases.xml", etree.tostring(configuration, encoding="unicode"))
    PACEMAKER.run("cibadmin", "--replace", "-o", "configuration", "-x", "/tmp/cases.xml", check=True)


def _choose_executor(executor: Host) -> None:
    """Ban the devices from the other node, and wait until only `executor` has them."""
    other = HASHELL if executor == PACEMAKER else PACEMAKER
    PACEMAKER.run("cibadmin", "--modify", "-X", f'<rsc_location id="ban" node="{other.name}"/>', check=True)
    wait_for("devices registered", lambda: "x-" in executor.run("stonith_admin", "-L").stdout)
    wait_for("devices removed", lambda: "x-" not in other.run("stonith_admin", "-L").stdout)
    executor.run("stonith_admin", "--list", "a", check=True)  # fills the caches of metadata and target lists


def _effective_arguments(case: Case, lines: list[str]) -> dict[str, str]:
    """Return the input as an agent understands it: where it has both, `plug` supersedes its older name `port`."""
    pairs = [line.partition("=")[::2] for line in lines]
    arguments = dict(pairs)
    agent = next(device.agent for device in case.devices if device.params["device"] == arguments["device"])
    if AGENTS[agent][0] == "port plug":
        return {"plug" if name == "port" else name: value for name, value in pairs}
    return arguments


def _request(case: Case, coordinator: Host, executor: Host) -> Result:
    log = f"/tmp/calls/{case.target}"
    executor.write(log, "")
    words = [f"--{case.action}={case.target}", f"--delay={case.delay}", f"--timeout={3 * TICK if case.timed else 120}"]
    done = coordinator.run("sh", "-c", 'date +%s.%N; exec stonith_admin "$@"', "sh", *words, timeout=300)
    previous, calls = float(done.stdout.split()[0]), []
    for line in executor.read(log).splitlines():
        stamp, *lines = line.split("\t")
        if executor == HASHELL and case.action == "reboot" and {"action=on", "action=restore"} & {*lines}:
            continue  # These follow the result, and are retried.
        ticks = int((float(stamp) - previous + 1) // TICK)  # a timeout begins before the agent has noted the time
        calls.append((ticks if case.timed else 0, _effective_arguments(case, lines)))
        previous = float(stamp)
    if done.returncode and calls and _ran_out_of_devices(case, calls[-1][1]):
        return Result(1, calls)
    return Result(done.returncode, calls)


def _ran_out_of_devices(case: Case, last_call: dict[str, str]) -> bool:
    """Return whether a failed topology ended at an unavailable device. The error code differs there on purpose."""
    failed = last_call["action"] in last_call.get("fails", last_call.get("hangs", "")).split(",")
    return bool(case.levels) and not (failed and last_call["device"] in case.levels[-1])


def _run_cases(cases: list[Case], coordinator: Host, executor: Host) -> dict[str, Result]:
    """Run the cases, the timed ones separately: Pacemaker's fencer blocks for a second before each retry."""
    _choose_executor(executor)
    results = {}
    for timed in (True, False):
        with ThreadPoolExecutor(16) as pool:
            for case in (case for case in cases if case.timed == timed):
                results[case.target] = pool.submit(_request, case, coordinator, executor)
                time.sleep(0.4)  # a burst of queries would take long enough to look like a delay
    return {target: future.result() for target, future in results.items()}


def _compare(cases: list[Case], reference: dict[str, Result], coordinator: Host, executor: Host) -> dict[str, str]:
    """Run the cases and describe, by target, each that differs from the reference."""
    results, differences = _run_cases(cases, coordinator, executor), {}
    for case in cases:
        expected = reference[case.target]
        if executor == HASHELL and case.action == "reboot":
            expected = replace(expected, calls=[c for c in expected.calls if c[1]["action"] not in ("on", "restore")])
        if results[case.target] != expected:
            differences[case.target] = f"{case}\nPacemaker: {expected}\nhashell:   {results[case.target]}"
    return differences


@pytest.fixture(scope="module")
def cluster(lab: None) -> None:
    for host in peerlab.up_mixed(1, 1):
        for agent in AGENTS:
            host.write(f"/usr/sbin/{agent}", Path(__file__).with_name("fence_recorder.sh").read_text())
            host.write(f"/usr/sbin/{agent}.xml", agent_metadata(agent))
            host.place(f"/usr/sbin/{agent}").chmod(0o755)
    wait_for("both online", lambda: "Online: [ node1 node2 ]" in PACEMAKER.run("crm_mon", "-1").stdout, 240)
    _load_cases()


@pytest.fixture(scope="module")
def reference(cluster: None) -> dict[str, Result]:
    results = _run_cases(CASES, PACEMAKER, PACEMAKER)
    assert sum(len(result.calls) for result in results.values()) > len(CASES)
    return results


@pytest.mark.parametrize(
    ("coordinator", "executor"),
    [(HASHELL, PACEMAKER), (HASHELL, HASHELL), (PACEMAKER, HASHELL)],
    ids=["coordinating", "alone", "executing"],
)
def test_agent_calls_equal_pacemakers(reference: dict[str, Result], coordinator: Host, executor: Host) -> None:
    differences = _compare(CASES, reference, coordinator, executor)
    # A stall of the host looks like a delay, so timed cases that differ are measured once more on both sides.
    if repeated := [case for case in CASES if case.timed and differences.pop(case.target, None)]:
        print("measured again:", *(case.target for case in repeated))
        reference.update(_run_cases(repeated, PACEMAKER, PACEMAKER))
        differences |= _compare(repeated, reference, coordinator, executor)
    if differences:
        pytest.fail("\n\n".join(differences.values()), pytrace=False)


@pytest.mark.parametrize(("host", "nodeid"), [(PACEMAKER, "8"), (HASHELL, "9")], ids=["pacemaker", "hashell"])
def test_libstonithd_finds_and_fences_a_lost_node_by_id(cluster: None, host: Host, nodeid: str) -> None:
    """These are the two library calls of dlm_stonith."""

    def call(function: str) -> int:
        code = f"import ctypes, ctypes.util; print(ctypes.CDLL(ctypes.util.find_library('stonithd')).{function})"
        return int(host.run("python3", "-c", code, check=True).stdout)

    _choose_executor(HASHELL)
    name, last_fenced = NODES[nodeid], f"stonith_api_time({nodeid}, None, False)"
    assert call(last_fenced) == 0
    host.run("stonith_admin", "--confirm", name, check=True)
    assert call(last_fenced) > 0

    host.write("/tmp/calls/kick", "")
    device = ["-a", "fence_port", "-o", "case=kick", "-o", f"pcmk_host_list={name}"]
    host.run("stonith_admin", "--register", "kick", *device, check=True)
    assert call(f"stonith_api_kick({nodeid}, None, 60, False)") == 0
    assert {"action=reboot", f"port={name}"} <= set(host.read("/tmp/calls/kick").split())
