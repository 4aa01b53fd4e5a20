"""Argument checks of `cluster migrate` and `cluster upgrade`, before any host is contacted."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import migrate, upgrade
from tests.support.hashellcommand import parse_words

HOSTS = [Host(name, NodeSettings()) for name in ("node1", "node2")]
BEGUN = RollingJob("hashell", ["node1", "node2"], standby=False, services=["web"], turn="node2")


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["--to", "corosync"], "'corosync': expected hashell or pacemaker"),
        (["--to"], "--to needs a value"),
        (["--fast"], "'--fast' is not an option"),
        (["hashell"], "use --to hashell"),
    ],
)
def test_invalid_migrate_arguments_are_refused(words: list[str], said: str) -> None:
    with pytest.raises(HashellError, match=said):
        migrate._check_arguments(parse_words("cluster migrate", words))


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["--run="], "--run needs a command"),
        (["a.whl", "--reboot"], "--reboot requires --run"),
        (["--run", "true", "--restart"], "--restart cannot be combined"),
        (["--fast"], "'--fast' is not an option"),
    ],
)
def test_invalid_upgrade_arguments_are_refused(words: list[str], said: str) -> None:
    with pytest.raises(HashellError, match=said):
        upgrade._check_arguments(parse_words("cluster upgrade", words))


def ordered(words: list[str], begun: RollingJob | None = None) -> RollingJob:
    return migrate._build_request(parse_words("cluster migrate", words), begun, HOSTS)


def test_interrupted_migration_is_resumed_or_reversed() -> None:
    assert ordered([], BEGUN) == BEGUN
    back = ordered(["--to=pacemaker"], BEGUN)
    assert (back.work, back.turn, back.services, back.standby) == ("pacemaker", "node2", ["web"], False)


def test_new_migration_needs_a_target_stack() -> None:
    with pytest.raises(HashellError, match="--to hashell or --to pacemaker"):
        ordered([])
    assert ordered(["--to", "hashell", "node2"]).nodes == ["node2"]


def test_interrupted_job_must_be_finished_first() -> None:
    with pytest.raises(HashellError, match="node2 was interrupted"):
        ordered(["--to", "hashell", "node1"], BEGUN)
    with pytest.raises(HashellError, match="an interrupted migration"):
        upgrade._build_request(parse_words("cluster upgrade", ["a.whl"]), BEGUN, HOSTS)
    with pytest.raises(HashellError, match="an interrupted upgrade"):
        ordered(["--to", "hashell"], RollingJob("run", ["node1"]))


def test_host_removed_during_its_step_is_skipped() -> None:
    lost = RollingJob("hashell", ["node1", "node2", "node3"], turn="node3")
    assert ordered(["--to", "pacemaker"], lost).nodes == ["node1", "node2"]


def test_missing_wheel_is_refused(tmp_path: Path) -> None:
    with pytest.raises(HashellError, match="does not exist"):
        upgrade._build_request(parse_words("cluster upgrade", [str(tmp_path / "a.whl")]), None, HOSTS)


def test_failed_command_can_be_repeated_or_corrected() -> None:
    begun = RollingJob("run", ["node2"], services=["web"], what="apt-get upgrde", ident="first")

    def request(*words: str) -> RollingJob:
        return upgrade._build_request(parse_words("cluster upgrade", list(words)), begun, HOSTS)

    assert request() == request("--run", "apt-get upgrde") == begun
    new = request("--run", "apt-get upgrade")
    assert (new.what, new.nodes, new.services) == ("apt-get upgrade", ["node2"], ["web"]) and new.ident != "first"
    with pytest.raises(HashellError, match="upgrade --abort"):
        request("a.whl")
