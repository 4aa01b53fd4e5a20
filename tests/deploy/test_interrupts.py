"""Changes of several machines are whole or not at all, whatever key is pressed and whoever waits."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest
from lxml import etree

from hashell.client.diagnostics import CommandFailed, HostChanged
from hashell.client.host import Host
from hashell.deploy import backups, cluster_join, node_control, node_removal, nodelist_lock, peer_cib
from hashell.deploy.backups import Snapshot
from hashell.deploy.cluster_join import JoinTarget
from hashell.deploy.corosync import certificates, conf_updates, quorum_device
from hashell.deploy.interrupts import all_or_nothing, uninterrupted
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.sbd import fence_resources, rollout
from hashell.deploy.setup_options import Options
from hashell.deploy.setup_plan import Plan, Step, execute_plan
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.document import empty_cib
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.operations import move as moves
from hashell.operations import restart
from hashell.operations.actions import Action, MoveRequest
from hashell.prediction.outages import check_leaves_nothing
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import corosync_conf
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from tests.deploy.host_files import TWO, Disk
from tests.stack.pengine.cibs import cib as made
from tests.stack.pengine.cibs import primitive, ran, state

KEYS = [signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM, signal.SIGTSTP]


class Told(list[str]):
    """Hears what is said."""

    def __call__(self, *diagnostics: Diagnostic) -> None:
        self.extend(str(one) for one in diagnostics if not isinstance(one, HostChanged))


RUNNING = cast(
    LocalCluster,
    SimpleNamespace(
        is_idle=lambda: False,
        check_leaves_nothing=check_leaves_nothing,
        ask=lambda _: empty_cib(),
        confirm_conf=lambda *_: None,
        review=lambda _: None,
        review_deletion=lambda *_: None,
    ),
)


def session(told: Told) -> Session:
    """One that does no more than say things."""
    return cast(
        Session,
        SimpleNamespace(
            tell=told,
            note=told.append,
            out=lambda _: None,
            print_lines=lambda _: None,
            environ=dict,
            end_line=lambda: None,
            options=SimpleNamespace(node=""),
        ),
    )


@pytest.fixture(autouse=True)
def ends() -> Iterator[list[int]]:
    """Signals that reach this program after the work, where they would end it."""
    seen: list[int] = []
    former = {key: signal.signal(key, lambda number, _: seen.append(number)) for key in KEYS}
    yield seen
    for key, handler in former.items():
        signal.signal(key, handler)


@pytest.fixture(autouse=True)
def bundle(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Where the certificate of a quorum device is."""
    for module in (certificates, backups, node_removal):
        monkeypatch.setattr(module, "BUNDLE_PATH", tmp_path / "bundle")
    return tmp_path / "bundle"


def press_all() -> None:
    """Every key, here and in a program that is started now."""
    for key in KEYS:
        signal.raise_signal(key)
        subprocess.run(["sh", "-c", f"kill -{int(key)} $$"], check=True)


@pytest.mark.parametrize("key", KEYS[:4])
def test_taking_back_is_not_broken_off(key: signal.Signals, ends: list[int]) -> None:
    done: list[str] = []

    def roll_back() -> None:
        press_all()
        done.append("taken back")

    with pytest.raises(KeyboardInterrupt), all_or_nothing(Told(), roll_back):
        signal.raise_signal(key)
        done.append("went on")
    assert done == ["taken back"] and ends == [key] * (key != signal.SIGINT)


def test_an_error_is_taken_back_just_so(ends: list[int]) -> None:
    told = Told()

    def roll_back() -> None:
        press_all()
        raise HashellError(CommandFailed(message="node2 is gone"))

    with pytest.raises(HashellError, match="the first"), all_or_nothing(told, roll_back):
        raise HashellError(CommandFailed(message="the first"))
    assert "rollback incomplete: node2 is gone" in told[0] and not ends


def test_what_cannot_be_taken_back_is_done_to_its_end(ends: list[int]) -> None:
    with uninterrupted():
        press_all()
    signal.raise_signal(signal.SIGTERM)
    assert ends == [signal.SIGTERM]


def test_a_node_that_does_not_stop_is_not_called_taken_back(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backups, "replace", lambda host, **_: host)
    told, done = Told(), list[str]()
    host = Disk(tmp_path, "node1", fails="cluster stop")
    Snapshot([host]).restore(told, [host], lambda: done.append("further"))
    assert "node1: cannot stop the cluster: no" in told[0] and len(told) == 1 and done == ["further"]


def test_the_start_that_systemd_has_begun_is_broken_off(monkeypatch: pytest.MonkeyPatch) -> None:
    """A node about to start has no process yet, and whoever asked for the start may be gone."""
    asked: list[list[str]] = []

    def run(words: list[str], **_: object) -> subprocess.CompletedProcess[str]:
        asked.append(words)
        return subprocess.CompletedProcess(words, refused, "activating\n", "Access denied")

    refused = 0
    monkeypatch.setattr(subprocess, "run", run)
    monkeypatch.setattr(node_control, "has_unit", lambda: True)
    monkeypatch.setattr(node_control, "running_pid", lambda _: 0)
    monkeypatch.setattr(node_control, "is_running", lambda _: False)
    node_control.stop(Told())
    assert asked[0][0] == "systemctl" and asked[0][-2:] == ["stop", "hashelld.service"]
    refused = 1
    with pytest.raises(HashellError, match="cannot cancel the pending cluster start: Access denied"):
        node_control.stop(Told())


def test_the_lock_is_kept_while_a_change_is_taken_back(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The keys of a terminal go to all programs of its session."""
    monkeypatch.setattr(nodelist_lock, "_LOCK", str(tmp_path / "lock"))
    opened: list[subprocess.Popen[bytes]] = []

    class Here(Host):
        def open(self, command: str) -> subprocess.Popen[bytes]:
            opened.append(super().open(command))
            return opened[-1]

    told = Told()
    with lock_node_list(told, [Here("node1", NodeSettings(), local=True)]):
        assert os.getsid(opened[0].pid) != os.getsid(0)
        assert subprocess.run(["flock", "-n", tmp_path / "lock", "true"]).returncode == 1
    assert subprocess.run(["flock", "-n", tmp_path / "lock", "true"]).returncode == 0 and not told


def test_a_file_that_is_cut_off_on_its_way_is_not_put_in_place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    host = Host("node1", NodeSettings(), local=True)
    target = tmp_path / "corosync.conf"
    host.write(target, b"whole")
    run = Host.run
    monkeypatch.setattr(Host, "run", lambda self, command, data=None: run(self, command, (data or b"")[:3]))
    with pytest.raises(HashellError):
        host.write(target, b"another")
    assert target.read_bytes() == b"whole"


def test_a_quorum_device_is_on_all_nodes_or_on_none(
    tmp_path: Path, bundle: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(nodelist_lock, "_LOCK", str(tmp_path / "lock"))
    certified = Step("", lambda _: cast(None, bundle.write_bytes(b"new")))
    monkeypatch.setattr(quorum_device, "server_setup_step", lambda *_: certified)
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2", press="cat > ")]
    with pytest.raises(KeyboardInterrupt):
        quorum_device.add(Told(), RUNNING, hosts, {"host": "192.0.2.14", "algorithm": "ffsplit", "tls": "off"}, {})
    assert {host.settings.corosync_conf.read_text() for host in hosts} == {generate_corosync_conf("office", TWO)}
    assert not bundle.exists()


def test_corosync_conf_is_given_to_all_nodes_or_to_none(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """And who misspells a key hears of it at once, not from the log of the next start."""
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    monkeypatch.setattr(corosync_conf, "all_hosts", lambda _: hosts)
    monkeypatch.setattr(corosync_conf, "own_host", lambda _: hosts[0])
    monkeypatch.setattr(conf_updates, "check_machines", lambda *_: None)
    monkeypatch.setattr(corosync_conf, "confirm_conf_timing", lambda *_: None)
    told = Told()
    corosync_conf.set_(session(told), ["totem.tokn", "5000"])
    assert "did you mean token?" in told[0] and "tokn: 5000" in hosts[0].settings.corosync_conf.read_text()
    files = [host.settings.corosync_conf.read_text() for host in hosts]
    object.__setattr__(hosts[1], "press", "cat > ")
    with pytest.raises(KeyboardInterrupt):
        slower = conf_updates.plan_change(
            told, hosts, hosts[0], lambda text: text.set("totem.token", "5000"), everywhere=True
        )
        execute_plan(slower, told)
    assert [host.settings.corosync_conf.read_text() for host in hosts] == files


def test_a_change_of_all_that_was_broken_off_is_made_by_the_same_command(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(conf_updates, "check_machines", lambda *_: None)
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    hosts[0].settings.corosync_conf.write_text(generate_corosync_conf("shop", TWO))
    again = lambda text: text.set("totem.cluster_name", "shop")  # noqa: E731
    execute_plan(conf_updates.plan_change(Told(), hosts, hosts[0], again, everywhere=True), Told())
    assert hosts[1].settings.corosync_conf.read_text() == generate_corosync_conf("shop", TWO)


def _taken_out(monkeypatch: pytest.MonkeyPatch, gone: Disk, left: Disk) -> None:
    _answers_on(monkeypatch, left)
    monkeypatch.setattr(rollout, "adjust_to_node_count", lambda *_: None)
    monkeypatch.setattr(node_removal, "_check_resources_can_move", lambda *_: None)
    execute_plan(node_removal.plan(RUNNING, [gone], [left]), Told())


def test_a_removal_goes_on_where_it_was_broken_off(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """But it stops no other cluster that the machine is in by now."""
    gone, left = Disk(tmp_path, "node2"), Disk(tmp_path, "node1")
    left.settings.corosync_conf.write_text(generate_corosync_conf("office", {"node1": "192.0.2.11"}))
    _answers_on(monkeypatch, left)
    assert "  delete the files of the cluster on node2" in node_removal.plan(RUNNING, [gone], [left]).lines()
    gone.settings.corosync_conf.write_text(generate_corosync_conf("shop", TWO))
    with pytest.raises(HashellError, match="node2 now belongs to cluster shop"):
        node_removal.plan(RUNNING, [gone], [left])


def test_who_joined_while_a_removal_waited_hears_of_it_too(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(nodelist_lock, "_LOCK", str(tmp_path / "lock"))
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    hosts[0].settings.corosync_conf.write_text(generate_corosync_conf("office", {**TWO, "node3": "192.0.2.13"}))
    told: list[list[str]] = []
    monkeypatch.setattr(
        node_removal, "_find_absent_hosts", lambda *given, **_: told.append([h.name for h in given[-1]])
    )
    monkeypatch.setattr(node_removal, "plan", lambda *_: Plan([], []))
    node_removal.remove(Told(), RUNNING, hosts, ["node2"], force=True)
    assert told == [["node1", "node3"]]


def test_a_node_that_is_not_removed_after_all_runs_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    gone, left = Disk(tmp_path, "node2"), Disk(tmp_path, "node1", press="cat > ")
    with pytest.raises(KeyboardInterrupt):
        _taken_out(monkeypatch, gone, left)
    assert (
        left.settings.corosync_conf.read_text() == generate_corosync_conf("office", TWO)
        and gone.settings.corosync_conf.exists()
    )
    assert gone.asked[-1].endswith("cluster stop && hashell cluster start")


def _answers_on(monkeypatch: pytest.MonkeyPatch, serving: Disk, *, online: bool = True) -> None:
    """The cluster runs on this machine alone, and does not manage what runs on node2."""
    cib = made(primitive("web", **{"is-managed": "false"}), states=state(2, ran("web"), online=online))
    cib = cib.replace('"n2"', '"node2"')
    status = cib[cib.index("<status") : cib.index("</cib>")]

    def elsewhere(host: Disk, words: str) -> subprocess.CompletedProcess[bytes]:
        said = cib.replace(status, "") if "configure" in words else status * (host is serving)
        return subprocess.CompletedProcess([], int(not said), said.encode())

    monkeypatch.setattr(peer_cib, "run_hashell_on", elsewhere)
    monkeypatch.setattr(node_removal, "run_hashell_on", lambda host, words, *_: host.run(f"hashell cluster {words}"))


@pytest.mark.parametrize("online", [True, False])
def test_a_node_that_would_leave_a_service_running_is_not_even_stopped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, online: bool
) -> None:
    """The first of the others is stopped, and knows nothing."""
    gone, stopped, left = (Disk(tmp_path, name) for name in ("node2", "node1", "node3"))
    _answers_on(monkeypatch, left, online=online)
    plan, told = node_removal.plan(RUNNING, [gone], [stopped, left]), Told()
    assert "  reload it on node3" in plan.lines()
    with pytest.raises(HashellError, match="web would keep running on node2|web may still run there"):
        execute_plan(plan, told)
    assert not told and not any("cluster stop" in asked for asked in gone.asked)


def test_the_last_node_that_serves_is_not_stopped_for_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    gone, stopped = Disk(tmp_path, "node2"), Disk(tmp_path, "node1")
    _answers_on(monkeypatch, gone)
    with pytest.raises(HashellError, match="any remaining node"):
        execute_plan(node_removal.plan(RUNNING, [gone], [stopped]), Told())
    assert not any("cluster stop" in asked for asked in gone.asked)


def test_a_node_is_listed_on_all_others_also_when_it_joins_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A join that was broken off may have told some of them only, and no ring."""
    reloaded: list[str] = []
    here, one, three = (Disk(tmp_path, name) for name in ("node2", "node1", "node3"))
    full = generate_corosync_conf("office", {**TWO, "node3": "192.0.2.13"})
    machines = {"node1": one, "node2": here, "node3": three}
    for name, work in cast(
        dict[str, Callable[..., object]],
        {
            "this_host": lambda: here,
            "Host": lambda name, *_, **__: machines[name],
            "local_hostname": lambda: "node2",
            "prepare": lambda *_: None,
            "_install_cluster_files": lambda *_: None,
            "is_cluster_running": lambda _: False,
            "_start": lambda *_: 0,
        },
    ).items():
        monkeypatch.setattr(cluster_join, name, work)
    monkeypatch.setattr(conf_updates, "reload", lambda host, **_: reloaded.append(host.name))
    again = JoinTarget(one, CorosyncText(full), ["192.0.2.12"], None)
    execute_plan(cluster_join.plan(RUNNING, Options(), again), Told())
    assert three.settings.corosync_conf.read_text() == full and reloaded == ["node1"]


def test_the_stop_of_a_restart_is_taken_back_and_a_move_is_left_to_the_cluster(
    monkeypatch: pytest.MonkeyPatch, ends: list[int]
) -> None:
    done: list[str] = []

    def stop(*_: object, **_options: object) -> None:
        raise KeyboardInterrupt

    def change(work):
        work(None)
        return None, SimpleNamespace(root=None)

    def undo(what: str) -> Callable[..., None]:
        return lambda *_: (press_all(), done.append(what))[1]

    move = SimpleNamespace(begin=lambda: None, goal="to node2", leave=lambda: (done.append("left"), [])[1])
    cib, board = Cib(etree.fromstring(made(primitive("p")))), SimpleNamespace(places=lambda _: ["node1"])
    quiet = dict.fromkeys(("note", "tell"), lambda *_: None)
    live = SimpleNamespace(cib=lambda: cib, board=lambda: board, is_file=False, run=lambda result: result, **quiet)
    monkeypatch.setattr(restart, "take_baseline", lambda _: None)
    monkeypatch.setattr(restart, "wait_for_transition", stop)
    monkeypatch.setattr(restart, "predict_stops", lambda *_: None)
    monkeypatch.setattr(restart, "_read_target_roles", lambda *_: None)
    monkeypatch.setattr(restart.Restart, "stop", lambda *_: None)
    monkeypatch.setattr(restart.Restart, "_restore", undo("role"))
    live.connection = SimpleNamespace(approve_change=lambda: None, change=change)
    live.cluster = lambda: None
    monkeypatch.setattr(moves, "Move", lambda *_: move)
    monkeypatch.setattr(moves, "take_baseline", lambda _: None)
    monkeypatch.setattr(moves, "wait_for_transition", stop)
    with pytest.raises(KeyboardInterrupt):
        moves.move_and_wait(cast(Session, live), MoveRequest(Action("move", "p", "node2"), ["node1"], False), 1)
    with pytest.raises(KeyboardInterrupt):
        restart.Restart(cast(Session, live), ["p"]).run(None)
    assert done == ["left", "role"] and not ends


def test_sbd_is_ended_on_all_nodes(monkeypatch: pytest.MonkeyPatch, ends: list[int]) -> None:
    monkeypatch.setattr(fence_resources, "delete_devices", lambda *_: None)
    monkeypatch.setattr(rollout, "map_hosts", lambda *_: press_all())
    told = Told()
    execute_plan(rollout.plan_purge(RUNNING, [Host("node1", NodeSettings())], []), told)
    assert "sbd is disabled on node1" in told[0] and not ends


def test_embedded_nodes_all_get_a_change_each_in_its_own_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    for host in hosts:
        folder = tmp_path / host.name
        object.__setattr__(host, "settings", replace(host.settings, embedded=True, log_dir=folder))
        host.settings.corosync_conf.write_text(
            generate_corosync_conf("office", TWO, logging=[f"logfile: {folder}/ring.log"])
        )
    monkeypatch.setattr(conf_updates, "check_machines", lambda *_: None)
    told = Told()
    execute_plan(conf_updates.plan_change(told, hosts, hosts[0], lambda text: text.set("totem.token", "5000")), told)
    assert "`corosync reload` applies it" in told[-1]
    for host in hosts:
        text = host.settings.corosync_conf.read_text()
        assert "token: 5000" in text and f"logfile: {tmp_path}/{host.name}/ring.log" in text


def test_a_transport_is_not_promised_to_a_reload(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Nodes that were restarted one by one would form a second ring."""
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    for host in hosts:
        host.settings.corosync_conf.write_text(generate_corosync_conf("office", TWO, "udpu"))
    monkeypatch.setattr(conf_updates, "check_machines", lambda *_: None)
    told = Told()
    execute_plan(
        conf_updates.plan_change(told, hosts, hosts[0], lambda text: text.set("totem.transport", "knet")), told
    )
    assert "Stop all nodes together" in told[-1] and "reload" not in told[-1]


def test_lock_is_taken_locally_if_there_is_no_ssh_client(monkeypatch, tmp_path):
    programs, lock = tmp_path / "bin", tmp_path / "lock"
    programs.mkdir()
    for name in ("sh", "flock", "cat"):
        (programs / name).symlink_to(shutil.which(name))
    monkeypatch.setenv("PATH", str(programs))
    hosts = [Host("node1", NodeSettings()), Host("node2", NodeSettings(), local=True)]
    with lock_node_list(print, hosts, str(lock)):
        assert subprocess.run(["flock", "-n", lock, "cat"], stdin=subprocess.DEVNULL).returncode == 1
