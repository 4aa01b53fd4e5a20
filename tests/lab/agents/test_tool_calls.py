"""The bundled tools on a hashell node behave like the real tools on a Pacemaker node.

Each line of `tool_calls/` runs on both, in the environment that the executor gives to an agent. Exit code and standard
output must match, except for the values in VOLATILE.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from hashell.ra.tool_wrappers import NAMES
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

CALLS = [
    (f"{path.stem}-{number}", line)
    for path in sorted(Path(__file__).with_name("tool_calls").iterdir())
    for number, line in enumerate(path.read_text().splitlines())
    if not line.startswith("#")
]
AGENT_PATH = "/usr/lib/ocf/resource.d/heartbeat/SaveEnv"
AGENT = """#!/bin/bash
if [ "$1" = start ]; then
    export -p > /root/agent.env
    . $OCF_ROOT/lib/heartbeat/ocf-shellfuncs
    ocf_log warn "journal replayed"
fi
exec /usr/lib/ocf/resource.d/heartbeat/Dummy "$@"
"""
PRELUDE = "cd /root; . ./agent.env; export SHELL=/bin/bash; . $OCF_ROOT/lib/heartbeat/ocf-shellfuncs; "
#: Times, counters, and the name and directory of the implementation.
VOLATILE = (
    r'(?<= request=")/usr/sbin/',
    r"\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}",
    r' (?:call|call-id|exec-time|queue-time|last-rc-change|in_ccm|crmd|transition-key|transition-magic)="[^"]*"',
    r' crm-debug-origin="[^"]*"',
    r'(?<=<current_dc present="true" version=")[^"]*',
    r"(?<=call=)\d+|(?<=exec=)\d+|(?<=Ring ID:).*",
    r"(?<=Pacemaker 3.0.0\n).*",
    r' *<nvpair [^>]*name="#hashell-version"[^>]*/>\n',
)
#: The controller and the attribute manager race to write these two sections, so their order is arbitrary.
SECTIONS = re.compile(r"( *<lrm .*?</lrm>\n)( *<transient_attributes .*?</transient_attributes>\n)", re.DOTALL)

Results = dict[str, tuple[int, str]]


def run_calls(host: Host) -> Results:
    host.write(AGENT_PATH, AGENT)
    host.place(AGENT_PATH).chmod(0o755)
    wait_for("a DC", lambda: "node1" in host.run("crmadmin", "-D", "-t", "2").stdout, 180)
    host.run("crm_attribute", "-n", "stonith-enabled", "-v", "false", check=True)
    primitive = '<primitive id="env" class="ocf" provider="heartbeat" type="SaveEnv"/>'
    host.run("cibadmin", "-C", "-o", "resources", "-X", primitive, check=True)
    wait_for("the start", host.place("/root/agent.env").exists)
    results = {}
    for name, call in CALLS:
        if re.match("crm_mon|crm_simulate|crmadmin.*-S|cibadmin -Q ", call):
            wait_for("the dampened attribute", lambda: "#health-s" in run_as_agent(host, "cibadmin -Q")[1])
            wait_for("an idle DC", lambda: "S_IDLE" in run_as_agent(host, "crmadmin -S node1")[1])
        results[name] = run_as_agent(host, call)
    return results


def run_as_agent(host: Host, call: str) -> tuple[int, str]:
    done = host.run("bash", "-c", PRELUDE + call)
    assert "Traceback" not in done.stderr, done.stderr
    return done.returncode, re.sub("|".join(VOLATILE), "", SECTIONS.sub(r"\2\1", done.stdout))


@pytest.fixture(scope="module")
def expected(lab: None) -> Results:
    return run_calls(peerlab.up_real(1)[0])


@pytest.fixture(scope="module")
def host(expected: Results) -> Host:
    peerlab.down()
    host = Host(1)
    peerlab.make_ours(host, 1)
    host.run("rm", "-f", *(f"/usr/sbin/{name}" for name in NAMES), check=True)
    host.run("hashell", "cluster", "install-tools", check=True)
    peerlab.start_ours(host)
    return host


@pytest.fixture(scope="module")
def actual(host: Host) -> Results:
    return run_calls(host)


@pytest.mark.timeout(900)
@pytest.mark.parametrize(("name", "call"), CALLS, ids=[name for name, _ in CALLS])
def test_call_matches_the_real_tool(expected: Results, actual: Results, name: str, call: str) -> None:
    assert actual[name][0] == expected[name][0], call
    assert actual[name][1] == expected[name][1], call


@pytest.mark.usefixtures("actual")
def test_ocf_log_reaches_the_resource_history(host: Host) -> None:
    assert "WARNING: journal replayed" in host.run("hashell", "history", "resource", "env").stdout


@pytest.mark.usefixtures("actual")
def test_agent_finds_its_node_name_on_a_host_with_a_qualified_name(host: Host) -> None:
    host.run("hostname", "node1.lab.test", check=True)
    assert run_as_agent(host, "ocf_local_nodename") == (0, "node1\n")


@pytest.mark.usefixtures("actual")
def test_health_reports_drbd_without_cibadmin(host: Host) -> None:
    drbd = '<primitive id="disk" class="ocf" provider="linbit" type="drbd"/>'
    host.run("cibadmin", "-C", "-o", "resources", "-X", drbd, check=True)
    assert "cibadmin" not in host.run("hashell", "cluster", "health").stdout
    host.run("hashell", "cluster", "install-tools", "--remove", check=True)
    assert re.search("PROBLEM node1 .*cibadmin", host.run("hashell", "cluster", "health").stdout)
