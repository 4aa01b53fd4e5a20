"""Inspection of a host, and the checks of whether it can be a remote node."""

from __future__ import annotations

from subprocess import CompletedProcess

import pytest

from hashell.client.host import Host
from hashell.deploy.remote_nodes.remote_host import RemoteHost, check, parse_inspection, restore_service
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings

HOST = Host("web1", NodeSettings())
OURS = ["name web1.example.org", "hashell-remoted /usr/local/bin/hashell-remoted", "systemd yes", "gnutls yes"]
THEIRS = ["name web1", "pacemaker-remoted /usr/sbin/pacemaker-remoted"]
#: 0C31 is port 3121.
LISTENS, CONNECTED = "socket 0C31 0A", "socket 0C31 01"


def machine(*lines: str) -> RemoteHost:
    return parse_inspection([line.split(" ") for line in lines], "")


def test_host_facts_are_parsed() -> None:
    found = machine(*OURS, *THEIRS, "socket local_address st", LISTENS)
    assert (found.name, found.program, found.service) == ("web1", "hashell-remoted", "hashell-remoted")
    assert found.systemd and found.listening == {"3121"} and not found.connected and not found.running


def test_the_daemon_that_runs_is_the_one_that_is_used() -> None:
    found = machine(*OURS, *THEIRS, "runs pacemaker-remoted", "enabled pacemaker-remoted")
    assert (found.service, found.running, found.at_boot) == ("pacemaker_remote", True, True)


@pytest.mark.parametrize(
    ("lines", "words"),
    [
        (["name web1"], "no remote node daemon .*pacemaker-remote"),
        ([*OURS[:3]], "GnuTLS is not installed .*libgnutls30"),
        ([*OURS, LISTENS], "port 3121 is in use by another program .*-p PORT"),
        ([*OURS, "runs hashell-remoted", LISTENS, CONNECTED], "a remote node of another cluster"),
    ],
)
def test_unsuitable_host_is_refused_with_a_remedy(lines: list[str], words: str) -> None:
    with pytest.raises(HashellError, match=words):
        check(machine(*lines), HOST, "3121", connected_to_us=False)


def test_suitable_or_already_connected_host_is_accepted() -> None:
    connected = machine(*OURS, "runs hashell-remoted", LISTENS, CONNECTED)
    assert connected.listening == connected.connected == {"3121"}
    check(connected, HOST, "3121", connected_to_us=True)
    check(machine(*THEIRS), HOST, "3121", connected_to_us=False)


@pytest.mark.parametrize("running", [True, False])
@pytest.mark.parametrize("at_boot", [True, False])
def test_rollback_restores_the_service(running: bool, at_boot: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    unit = {"running": True, "at_boot": True}

    def systemctl(_host: Host, command: str) -> CompletedProcess[bytes]:
        verb = command.split()[1]
        if verb in ("enable", "disable"):
            unit["at_boot"] = verb == "enable"
        if verb == "restart" or "--now" in command:
            unit["running"] = verb != "disable"
        return CompletedProcess(command, 0, b"", b"")

    monkeypatch.setattr(Host, "run", systemctl)
    restore_service(HOST, RemoteHost("web1", "pacemaker-remoted", running=running, at_boot=at_boot, systemd=True))
    assert unit == {"running": running, "at_boot": at_boot}
