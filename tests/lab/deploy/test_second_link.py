"""`cluster init` and `cluster health` recommend a second link on hosts that share another network."""

from __future__ import annotations

import json
import shlex

import pytest

from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from tests.lab.deploy.commands import CONF, online, shell
from tests.lab.harness import admin
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.ring import NET, SECOND_NET, connect_second_network

pytestmark = pytest.mark.timeout(900)
INIT = f"cluster init -i {NET}.1 -N node2"
SECOND = {"node1": f"{SECOND_NET}.1", "node2": f"{SECOND_NET}.2"}
#: A container bridge with the same address on each host, and one whose addresses differ but are not connected.
_BRIDGES = """ip link add docker0 up type bridge; ip link add cni0 up type bridge
ip link add one up master docker0 type veth peer name two; ip link set two up master cni0
ip address add 172.17.0.1/16 dev docker0; ip address add 172.18.0.{}/16 dev cni0"""


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    booted = admin.boot(2)
    for host in booted:
        host.run("sh", "-ec", _BRIDGES.format(host.number), check=True)
        connect_second_network(host.number)
    return booted


def read_links(host: Host) -> list[dict[str, str]]:
    return list(CorosyncText(host.read(CONF)).links().values())


def check_health(host: Host) -> tuple[int, list[dict[str, str]]]:
    """Return the exit code of `cluster health`, and its results that advise another link."""
    result = host.run("hashell", "--output-as=json", "cluster", "health", timeout=180)
    return result.returncode, [each for each in json.loads(result.stdout)["checks"] if "link add" in each["command"]]


def type_at_terminal(host: Host, command: str, answer: str) -> str:
    line = f"echo {answer} | script -qec {shlex.quote(f'hashell {command}')} /dev/null"
    return host.run("sh", "-c", line, timeout=300, check=True).stdout


def wait_for_both_links(host: Host) -> None:
    wait_for("both links", lambda: host.run("corosync-cfgtool", "-s").stdout.count("\tconnected") == 2, 60)


def test_a_script_gets_a_note_and_one_link(hosts: list[Host]) -> None:
    assert f"link add node1={SECOND['node1']} node2={SECOND['node2']}" in shell(hosts[0], *INIT.split())
    online(hosts[0], "node1", "node2")
    assert len(read_links(hosts[1])) == 1


def test_the_remedy_of_health_adds_a_working_link(hosts: list[Host]) -> None:
    two = hosts[1]
    code, (found,) = check_health(two)
    assert found["state"] == "note"
    shell(two, *found["command"].split())
    wait_for_both_links(two)
    assert [read_links(host)[1] for host in hosts] == [SECOND, SECOND]
    assert check_health(two) == (code, [])


@pytest.mark.parametrize(("option", "answer", "links"), [("", "n", 1), ("-y", "y", 1), ("", "y", 2)])
def test_a_terminal_gets_the_link_only_by_answering_yes(
    hosts: list[Host], option: str, answer: str, links: int
) -> None:
    one, two = hosts
    shell(one, "-F", "cluster", "remove", "node2", "node1")
    assert ("(y/n)" in type_at_terminal(one, f"{INIT} {option}", answer)) == (not option)
    online(two, "node1", "node2")
    assert read_links(two)[1:] == [SECOND] * (links - 1)
    if links == 2:
        wait_for_both_links(two)
