"""`cluster health` says why a node has no lease."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.client.hosts import Host
from hashell.client.source import LiveSource
from hashell.deploy.migration.releases import Release
from hashell.settings import NodeSettings
from hashell.shell.commands import health
from hashell.shell.session import Session
from hashell.status.ring.lease import LeaseView
from hashell.status.simulation.record import Recorder, as_if_up
from tests.hashellcommand import Hashell


def test_the_option_that_ended_the_leases_is_named(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    assert hashell("configure", "property", "fencing-lease=no").code == 0
    monkeypatch.setattr("hashell.shell.lease.ring_lease", lambda session: LeaseView("none", "an option is against it"))
    monkeypatch.setattr(health, "_ring", lambda session: [])
    monkeypatch.setattr(Session, "is_file", False)
    found = health.findings(Session())
    assert str(found[-1]).startswith("note    ") and found[-1].what.endswith(
        "until it is fenced: fencing-lease=no; `configure property fencing-lease=auto` changes that"
    )


@pytest.mark.parametrize(
    "lease", [LeaseView("held", "silent until there is a majority"), LeaseView("none", "maintenance-mode=true")]
)
def test_nothing_is_said_to_wait_for_a_fencing_where_it_does_not(lease: LeaseView) -> None:
    assert lease.text().endswith(lease.reason) and "fenced" not in lease.text()


def test_so_is_that_embedded_nodes_have_none(monkeypatch: pytest.MonkeyPatch, cib_file: Path) -> None:
    assert not health._lease(Session())
    monkeypatch.setattr("hashell.shell.lease._place", lambda session: LiveSource(Mock(embedded=True)))
    assert "share one machine, so they have no lease" in str(health._lease(Session())[0])


def test_an_address_that_stays_silent_is_named_also_without_a_lease(
    monkeypatch: pytest.MonkeyPatch, cib_file: Path
) -> None:
    monkeypatch.setattr("hashell.shell.lease.ring_lease", lambda session: LeaseView("none", stale=("192.0.2.7",)))
    told = str(health._lease(Session())[0])
    assert told.startswith("PROBLEM 192.0.2.7 is silent here") and "`hashelld --forget 192.0.2.7`" in told
    monkeypatch.setattr("hashell.shell.lease.ring_lease", lambda session: LeaseView("muted", stale=("192.0.2.7",)))
    assert [str(one) for one in health._lease(Session())] == [told], "its other addresses are well: no restart"


def test_a_node_without_a_device_is_a_problem_though_others_have_one(hashell: Hashell) -> None:
    """A machine that has taken the place of another one has joined without its own."""
    device = 'property stonith-enabled=true\nprimitive power stonith:fence_embedded params pcmk_host_list="{}"\n'
    for listed, good in (("node1 node2", False), ("node1 node2 node3", True)):
        assert hashell("-F", "configure", "load", "update", "-", stdin=device.format(listed)).code == 0
        told = hashell("cluster", "health").out
        assert ("no fencing device is for it" in told) != good, told
        assert ("ok      each node has a fencing device" in told) == good, told


def test_two_nodes_without_a_delay_are_told_of_their_race(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    device = "property stonith-enabled=true\nprimitive power stonith:fence_embedded params pcmk_delay_base={}\n"
    for two_node, delay, told in (
        ("1", "0s", True),
        ("", "0s", False),
        ("1", "node1:0s", True),
        ("1", "node1:5s", False),
    ):
        monkeypatch.setattr("hashell.shell.commands.corosync.ring_values", lambda *_, value=two_node: [value])
        assert hashell("-F", "configure", "load", "update", "-", stdin=device.format(delay)).code == 0
        assert bool(health._race(Session())) == told


def test_nothing_is_called_good_of_a_machine_that_does_not_answer(
    hashell: Hashell, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("os.geteuid", lambda: 0)
    monkeypatch.setattr(health, "all_hosts", lambda _: [Host(name, NodeSettings()) for name in ("one", "two")])
    monkeypatch.setattr("hashell.deploy.migration.releases.look", lambda _: [Release("one", "1.0.1")])
    monkeypatch.setattr("hashell.deploy.ring.unlike.unlike", lambda _: None)
    session = Session()
    unknown, *others = map(str, health._machines(session, session.board()))
    assert unknown.startswith("note    the release and the corosync.conf of two are not known")
    assert len(others) == 2 and all(line.startswith("ok      the nodes that answer ") for line in others)


def test_nodes_are_not_said_to_run_hashell_because_one_has_its_shell(
    hashell: Hashell, monkeypatch: pytest.MonkeyPatch
) -> None:
    """They may all be Pacemaker's."""
    monkeypatch.setattr("os.geteuid", lambda: 0)
    monkeypatch.setattr(health, "all_hosts", lambda _: [Host(name, NodeSettings()) for name in ("one", "two")])
    found = [Release("one", "1.0.1"), Release("two", "")]
    monkeypatch.setattr("hashell.deploy.migration.releases.look", lambda _: found)
    monkeypatch.setattr("hashell.deploy.ring.unlike.unlike", lambda _: None)
    session = Session()
    assert health._machines(session, session.board())[0].what == "the nodes with hashell have one release of it: 1.0.1"


@pytest.mark.parametrize(
    ("timeout", "missing", "healthy"), [("30s", "", True), ("30s", "node2", False), ("0", "", False)]
)
def test_watchdog_fencing_needs_no_device(
    hashell: Hashell, cib_file: Path, timeout: str, missing: str, healthy: bool
) -> None:
    options = ("stonith-enabled=true", "have-watchdog=true", f"stonith-watchdog-timeout={timeout}")
    assert hashell("-F", "configure", "property", *options).code == 0
    cib, _ = as_if_up(etree.fromstring(cib_file.read_bytes()))
    cib.set("dc-uuid", "1")
    if missing:
        Recorder(cib, 0).set_attribute(missing, "#watchdog", "none")
    cib_file.write_bytes(etree.tostring(cib))
    result = hashell("cluster", "health")
    assert (result.code == 0) is healthy, result.out
    assert ("no fencing device is defined" in result.out) is (timeout == "0")
