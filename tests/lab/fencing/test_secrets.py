"""A fence password as a secret, on hosts with ssh between them. Each test continues from the one before."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness import admin, extras, redfish
from tests.lab.harness.fencing import STATE, WEB, add_controller_addresses, is_on, mon
from tests.lab.harness.peerlab import HOME, NET, Host, wait_for

NODE1, NODE2, NODE3, REMOTE = (Host(number) for number in (1, 2, 3, 4))
SECRETS = "/var/lib/pacemaker/lrm/secrets"
FIRST, SECOND = "First-Sesame", "Second-Sesame"


def run(host: Host, command: str, code: int = 0) -> str:
    result = host.run("sh", "-c", command, timeout=240)
    assert result.returncode == code, f"{host.name}: {command}\n{result.stdout}{result.stderr}"
    return result.stdout + result.stderr


def read_password(host: Host) -> str:
    return host.read(f"{SECRETS}/power/password").strip()


def power_on(host: Host) -> None:
    admin.switch_on(host)
    admin.start_enabled(host)
    wait_for("all nodes online", lambda: "Online: [ node1 node2 node3 ]" in mon(host))


def runs_web(host: Host) -> bool:
    return host.place(STATE).exists()


@pytest.fixture(scope="module", autouse=True)
def controller(lab: None) -> Iterator[redfish.Controller]:
    """Create a cluster of two nodes, and yield their management controller."""
    admin.boot(4, extras.fence_layer())
    add_controller_addresses(f"{NET}.254")
    power = redfish.Power(is_on=is_on, off=lambda number: Host(number).kill(), on=lambda _: None)
    controller = redfish.Controller(f"{NET}.254", (1, 2, 3), power, HOME / "redfish")
    controller.password = FIRST
    controller.start()
    ports = ";".join(f"node{number}:{redfish.SYSTEMS}/{number}" for number in (1, 2, 3))
    NODE1.write(
        "/tmp/cluster.crm",
        f"primitive power stonith:fence_redfish params ip={controller.address} ipport={controller.port} "
        f"username={redfish.USER} password={FIRST} ssl_insecure=1 pcmk_host_argument=systems_uri "
        f'pcmk_host_map="{ports}" pcmk_monitor_action=metadata\n{WEB}location home web 100: node1\n'
        "property stonith-enabled=true stonith-action=off\n",
    )
    try:
        run(NODE1, "hashell cluster init -y -n office && hashell -F -w configure load update /tmp/cluster.crm")
        run(NODE2, "hashell cluster join -y -c node1")
        yield controller
    finally:
        controller.close()


def test_stash_reaches_all_nodes_and_leaves_no_trace() -> None:
    run(NODE1, "hashell resource secret power stash password")
    assert read_password(NODE1) == read_password(NODE2) == FIRST
    assert FIRST not in run(NODE2, "cibadmin --query")
    run(NODE1, f"grep -r {FIRST} /root /var/log", code=1)


def test_a_joining_node_gets_the_secret() -> None:
    run(NODE3, "hashell cluster join -y -c node2")
    assert run(NODE3, "hashell resource secret power check password").split("\n")[:3] == [
        f"node{number}: ok" for number in (1, 2, 3)
    ]


def test_failover_from_the_node_that_stashed() -> None:
    wait_for("web on node1", lambda: runs_web(NODE1))
    NODE1.kill()
    wait_for("failover", lambda: runs_web(NODE2) or runs_web(NODE3))
    power_on(NODE1)


def test_the_password_can_be_repaired_while_a_node_is_dead(controller: redfish.Controller) -> None:
    wait_for("web back on node1", lambda: runs_web(NODE1))
    controller.password = SECOND
    NODE1.kill()
    wait_for("failed fencing", lambda: "Failed Fencing" in mon(NODE2))
    command = f"echo {SECOND} | hashell resource secret power set password"
    run(NODE2, command, code=1)
    assert read_password(NODE2) == read_password(NODE3) == FIRST
    assert not runs_web(NODE2) and not runs_web(NODE3)
    run(NODE2, f"{command} --skip-unreachable")
    wait_for("failover", lambda: runs_web(NODE2) or runs_web(NODE3))
    assert "node1: unknown" in run(NODE3, "hashell resource secret power check password", code=1)


def test_a_returning_node_gets_the_secret_by_itself() -> None:
    assert "secret-pending" in run(NODE2, "cibadmin --query")
    power_on(NODE1)
    wait_for("the ban lifted", lambda: "secret-pending" not in run(NODE2, "cibadmin --query"))
    assert read_password(NODE1) == SECOND
    for host in (NODE1, NODE2, NODE3):
        run(host, f"grep -r {SECOND} /root /var/log /var/lib/pacemaker/cib /var/lib/pacemaker/pengine", code=1)


def test_a_remote_node_gets_secrets_but_no_fence_password() -> None:
    run(NODE2, "echo one | hashell resource secret web set passwd")
    run(NODE2, "hashell cluster add-remote -y node4")
    assert REMOTE.read(f"{SECRETS}/web/passwd") == "one\n"
    run(NODE3, "echo two | hashell resource secret web set passwd")
    assert REMOTE.read(f"{SECRETS}/web/passwd") == "two\n"
    assert not REMOTE.place(f"{SECRETS}/power").exists()
