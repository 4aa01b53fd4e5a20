"""Commands that need a running cluster: two embedded nodes for the whole module."""

from __future__ import annotations

import contextlib
import io
import os
import stat
import time
from pathlib import Path
from unittest.mock import AsyncMock, patch

import pytest

from hashell.cli import main
from hashell.history.history_files import Records
from hashell.history.log_parser import LogLine
from hashell.model.hints import commands_in
from hashell.model.quorum.votes import Votes
from hashell.model.release import VERSION
from hashell.shell.session import Session
from hashell.stack.corosyncconf.editor import CorosyncEditor
from tests.shell.embedded_cluster import cluster, run
from tests.support.hashellcommand import Result
from tests.support.patience import DEADLINE, wait_until

__all__ = ["cluster"]  # fixtures


def other(name: str) -> str:
    return "node2" if "node1" in run("resource", "locate", name).out else "node1"


def test_move_waits_and_leaves_nothing() -> None:
    goal = other("p")
    moved = run("resource", "move", "p", goal)
    assert moved.code == 0, moved.err
    [result] = (moved.out + moved.err).splitlines()
    assert f"p runs on {goal}" in result and "removed the temporary constraint" in result
    assert goal in run("resource", "locate", "p").out
    assert "cli-" not in run("configure", "show").out


def test_move_keep_and_lifetime_stay() -> None:
    goal = other("p")
    assert run("-w", "resource", "move", "p", goal, "--keep").code == 0
    assert f"location cli-prefer-p p role=Started inf: {goal}" in run("configure", "show").out
    assert f"p prefers {goal} (cli-prefer-p): `hashell resource clear p` removes" in run("status").out
    assert run("-w", "resource", "clear", "p").code == 0
    goal = other("p")
    assert run("-w", "resource", "move", "p", goal, "--lifetime", "PT1H").code == 0
    assert "date lt" in run("configure", "show").out and f"p prefers {goal} until" in run("status").out
    assert run("-w", "resource", "clear", "p").code == 0


def test_a_ban_stays_until_it_is_cleared() -> None:
    away = "node1" if other("p") == "node2" else "node2"
    banned = run("-w", "resource", "ban", "p")
    assert banned.code == 0 and f"p will not run on {away} until `resource clear p`" in banned.out, banned.err
    assert other("p") == away
    assert f"p is banned from {away} (cli-ban-p-on-{away}): `hashell resource clear p` removes" in run("status").out
    assert run("-w", "resource", "clear", "p").code == 0
    assert "cli-" not in run("configure", "show").out


def test_a_move_that_would_not_last_keeps_its_constraint() -> None:
    goal = other("q")
    home = "node1" if goal == "node2" else "node2"
    assert run("-w", "configure", "location", "home", "q", "1000:", home).code == 0
    moved = run("resource", "move", "q", goal)
    assert moved.code == 0 and "would move again" in moved.err and "cli-prefer-q" in run("configure", "show").out
    assert run("-w", "resource", "clear", "q").code == 0
    assert run("configure", "delete", "home").code == 0


def test_moving_a_stopped_resource_names_the_remedy_once() -> None:
    goal = other("q")
    assert run("-w", "resource", "stop", "q").code == 0
    moved = run("resource", "move", "q", goal)
    assert moved.code == 0 and (moved.out + moved.err).count("resource clear q") == 1
    assert run("resource", "clear", "q").code == 0 and run("-w", "resource", "start", "q").code == 0


def test_an_impossible_move_says_why_and_cleans_up() -> None:
    goal = other("p")
    assert run("-w", "node", "standby", goal).code == 0
    moved = run("resource", "move", "p", goal)
    assert moved.code == 1 and "did not move there" in moved.err and "why p" in moved.err
    assert "cli-" not in run("configure", "show").out
    assert run("-w", "node", "online", goal).code == 0


def test_an_interrupted_restart_leaves_nothing_behind() -> None:
    before = run("configure", "show").out
    with patch("hashell.operations.restart.wait_for_transition", side_effect=KeyboardInterrupt):
        assert run("resource", "restart", "p").code == 130
    assert run("configure", "show").out == before
    assert run("cluster", "wait_for_startup", "60").code == 0


def test_an_interrupted_move_gets_there() -> None:
    goal = other("p")
    with patch("hashell.operations.move.wait_for_transition", side_effect=KeyboardInterrupt):
        assert run("resource", "move", "p", goal).code == 130
    assert run("cluster", "wait_for_startup", "60").code == 0
    assert other("p") != goal
    assert run("-w", "resource", "clear", "p").code == 0


@pytest.mark.parametrize(
    ("line", "word", "remedy"),
    [
        ("node clearstate node1", "really down", "use -y"),
        ("node fence node1", "isolates the node", "use -y"),
        ("cluster crash_test --kill-controld", "real fault", "use -y"),
        ("cluster destroy", "Delete the embedded", "use -y"),
        ("configure erase", "is running", "erase --force"),
    ],
)
def test_a_script_has_to_agree_to_what_destroys(line: str, word: str, remedy: str) -> None:
    before = run("cluster", "status").out
    refused = run(*line.split())
    assert refused.code == 1 and word in refused.err and remedy in refused.err
    assert run("cluster", "status").out == before


@pytest.mark.parametrize("line", ["cluster stop {}", "cluster restart {}", "node standby {}", "node fence {}"])
def test_a_node_that_no_other_replaces_leaves_with_consent_only(line: str) -> None:
    away = other("p")
    home = "node1" if away == "node2" else "node2"
    assert run("-w", "configure", "location", "only", "p", "-inf:", away).code == 0
    try:
        refused = run(*line.format(home).split())
        assert refused.code == 1 and "o other node is left for p" in refused.err and "use -y" in refused.err
        assert other("p") == away and run("status").out.count("Online: [ node1 node2 ]") == 1
        if line.startswith("node standby"):
            assert run("-w", *line.format(home).split(), "-y").code == 0
            assert "NOT running" in run("resource", "locate", "p").out
            assert run("-w", "node", "online", home).code == 0
    finally:
        assert run("configure", "delete", "only").code == 0


@pytest.mark.parametrize(
    "line", ["resource ban p", "resource ban p {}", "resource move p", "node attribute {} set standby on"]
)
def test_no_single_command_takes_the_last_node_from_a_service_unasked(line: str) -> None:
    away = other("p")
    home = "node1" if away == "node2" else "node2"
    assert run("-w", "node", "standby", away).code == 0
    before = run("configure", "show").out
    try:
        refused = run(*line.format(home).split())
        assert refused.code == 1 and "o other node is left for p" in refused.err and "use -y" in refused.err
        assert run("configure", "show").out == before and other("p") == away
        if line == "resource ban p":
            assert run("-w", *line.split(), "-y").code == 0
            assert "NOT running" in run("resource", "locate", "p").out
            assert run("-w", "resource", "clear", "p").code == 0
    finally:
        assert run("-w", "node", "online", away).code == 0


def test_a_node_that_takes_quorum_along_is_not_stopped_unasked() -> None:
    three = Votes(expected=3, total=2, quorum=2, of={1: 1, 2: 1, 3: 1})
    with patch("hashell.status.membership.status_collector._votes", AsyncMock(return_value=three)):
        run("configure", "property", "no-quorum-policy=stop")
        try:
            refused = run("cluster", "stop", "node2")
            with patch("hashell.shell.commands.cluster.lifecycle._stop", return_value=None):
                agreed = run("cluster", "stop", "-y", "node2")
        finally:
            run("configure", "property", "no-quorum-policy=ignore")
    assert agreed.code == 0 and "p, q would stop" in agreed.err
    assert refused.code == 1 and "Without node2 the other nodes have no quorum: p, q would stop" in refused.err
    assert "node2 (127.0.0.12): running" in run("cluster", "status").out


def test_no_wizard_begins_what_no_node_can_run() -> None:
    before = run("configure", "show").out
    refused = run("script", "run", "mailto", "email=root")
    assert refused.code == 1 and "ocf:heartbeat:MailTo is not installed on any node" in refused.err
    assert "apt-get install resource-agents" in refused.err
    assert run("configure", "show").out == before
    assert (
        run(
            "-F", "configure", "primitive", "gone", "ocf:heartbeat:MailTo", "email=root", "meta", "target-role=Stopped"
        ).code
        == 0
    )
    assert run("-F", "configure", "delete", "gone").code == 0


def test_a_replaced_configuration_stops_nothing_unasked(cluster: Path) -> None:
    kept = run("configure", "show", "p").out
    (cluster / "less.crm").write_text("primitive other ocf:pacemaker:Dummy\nproperty stonith-enabled=false\n")
    for method in ("replace", "push"):
        refused = run("configure", "load", method, str(cluster / "less.crm"))
        assert refused.code == 1 and "is running, can't delete it" in refused.err
    assert run("configure", "show", "p").out == kept


def test_a_ring_that_could_not_start_is_not_written_nor_loaded(cluster: Path) -> None:
    files = sorted(cluster.glob("embedded/node*/**/corosync.conf"))
    before = [file.read_text() for file in files]
    assert len(files) == 2
    for words, message in (
        (("set", "totem.version", "3"), "version 2"),
        (("set", "nodelist.node.ring0_addr", "203.0.113.7"), "node1 does not have the address 203.0.113.7"),
    ):
        refused = run("corosync", *words)
        assert refused.code != 0 and message in refused.err, refused.err
    assert [file.read_text() for file in files] == before
    files[1].write_text(before[1].replace("version: 2", "version: 3"))
    try:
        refused = run("corosync", "reload")
        assert refused.code != 0 and "node2: corosync.conf" in refused.err and "version 2" in refused.err
    finally:
        files[1].write_text(before[1])
    assert run("corosync", "reload").code == 0


def test_reload_refuses_members_with_different_votes(cluster: Path) -> None:
    file = min(cluster.glob("embedded/node*/**/corosync.conf"))
    before = file.read_text()
    file.write_text(before.replace("quorum {", "quorum {\n    expected_votes: 5"))
    try:
        refused = run("corosync", "reload")
    finally:
        file.write_text(before)
    assert refused.code != 0 and "quorum.expected_votes" in refused.err


def test_reload_refuses_to_delete_a_member_and_reports_the_daemons_refusal(cluster: Path) -> None:
    files = {file: file.read_text() for file in cluster.glob("embedded/node*/**/corosync.conf")}
    for file, before in files.items():
        text = CorosyncEditor(before)
        text.remove_node("node2")
        file.write_text(str(text))
    try:
        assert run("-F", "-y", "corosync", "reload").code == 11
        refused = run("--accept-risk=deleted-member", "corosync", "reload")
    finally:
        for file, before in files.items():
            file.write_text(before)
    warning, _, error = refused.err.partition("error: ")
    assert refused.code != 0 and "running nodes" in warning and "second cluster" in error, refused.err
    assert run("corosync", "reload").code == 0


def test_a_reload_says_what_it_could_not_bring_into_force(cluster: Path) -> None:
    assert "Stop all nodes together" in run("corosync", "set", "totem.transport", "knet").out
    try:
        for _ in range(2):
            assert "not in effect yet: changing totem.transport" in run("corosync", "reload").err
    finally:
        run("corosync", "set", "totem.transport", "udpu")
    assert "in effect" not in run("corosync", "reload").err


@pytest.mark.parametrize(
    "command", ["resource move p", "resource restart p", "resource start p", "node standby node2", "node online node2"]
)
def test_an_awaited_action_prints_one_result_in_a_pipe(command: str) -> None:
    result = run("-w", *command.split())
    assert result.code == 0 and len(result.out.splitlines()) == 1 and not result.err, result


def test_restart_leaves_the_configuration_as_it_was() -> None:
    before = run("configure", "show").out
    result = run("resource", "restart", "p")
    assert result.code == 0 and "restarted p" in result.out
    assert run("configure", "show").out == before and "running on" in run("resource", "locate", "p").out


def test_a_restart_or_a_move_is_not_delayed_by_a_resource_that_keeps_failing(cluster: Path) -> None:
    """Each monitor of `loop` times out, so the DC never becomes idle."""
    monitors = "op monitor interval=0 timeout=20s op monitor interval=10s timeout=500ms"
    loop = f"primitive loop ocf:pacemaker:Dummy params state={cluster}/loop.state op_sleep=1 {monitors}"
    state = cluster / "p.state"
    state.write_text("before the restart")
    assert run("configure", *loop.split()).code == 0
    try:
        wait_until(lambda: "fail-count-loop" in run("cibstatus", "show").out)
        for options in ((), ("-w",)):
            result = run(*options, "resource", "restart", "p")
            assert result.code == 0 and "settled" not in result.out, result
            assert state.exists() and "before" not in state.read_text()
            goal = other("p")
            result = run(*options, "resource", "move", "p", goal)
            assert result.code == 0 and goal in run("resource", "locate", "p").out, result
            assert "cli-prefer-p" not in run("configure", "show").out
    finally:
        assert run("-w", "-y", "resource", "delete", "loop").code == 0


def test_moving_a_resource_to_where_its_start_failed_warns_with_a_remedy(cluster: Path) -> None:
    directory = cluster / "missing"
    assert run("-w", "configure", "primitive", "bad", "ocf:pacemaker:Dummy", "params", f"state={directory}/s").code == 1
    try:
        moved = run("resource", "move", "bad", "node2")
        [warning] = [line for line in moved.err.splitlines() if line.startswith("warning")]
        assert moved.code == 0
        directory.mkdir()
        assert run("-w", *commands_in(warning)[-1].removeprefix("hashell ").split()).code == 0
        assert "node2" in run("resource", "locate", "bad").out
        assert run("-w", "resource", "stop", "bad").code == 0
        assert "warning" not in run("resource", "move", "bad", "node2").err
    finally:
        assert run("-w", "-y", "resource", "delete", "bad").code == 0


def test_long_results_wrap_between_words_on_a_terminal() -> None:
    for line in ("resource meta q set description wrapped", "history resource q"):
        screen = io.StringIO()
        with (
            patch.object(screen, "isatty", return_value=True),
            patch.dict(os.environ, COLUMNS="60", LINES="100000"),
            contextlib.redirect_stdout(screen),
        ):
            assert main(line.split()) == 0
        rows = screen.getvalue().splitlines()
        assert len(rows) > 1 and all(len(row) <= 60 or len(row.split()) == 1 for row in rows), rows


def test_a_restart_starts_what_does_not_run() -> None:
    assert run("-w", "resource", "stop", "p").code == 0
    result = run("resource", "restart", "p")
    assert result.code == 0 and "not running" in result.out and "restarted" not in result.out
    assert "running on" in run("resource", "locate", "p").out


def test_a_script_edits_the_ring_with_a_program(cluster: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = sorted(cluster.glob("embedded/node*/**/corosync.conf"))
    before = [file.read_text() for file in files]
    monkeypatch.delenv("VISUAL", raising=False)
    monkeypatch.delenv("EDITOR", raising=False)
    assert "EDITOR=" in run("corosync", "edit").err
    for editor, message in (
        ("sed -i 's/version: 2/version: 3/'", "version 2"),
        ("sed -i 's/cluster_name: /&\u200b/'", "U+200B"),
        ("/does/not/exist", "EDITOR"),
        ("false", "nothing was changed"),
    ):
        monkeypatch.setenv("EDITOR", editor)
        refused = run("-y", "corosync", "edit")
        assert refused.code != 0 and message in refused.err, refused
        assert [file.read_text() for file in files] == before
    monkeypatch.setenv("EDITOR", "sed -i -e '1i # edited' -e 's/version: 2/\u00a0&/'")
    assert run("corosync", "edit").code == 0
    assert not any("\u00a0" in file.read_text() for file in files)
    assert [file.read_text().startswith("# edited") for file in files].count(True) == 1
    for file, text in zip(files, before, strict=True):
        file.write_text(text)


def test_a_site_has_the_name_of_its_ring() -> None:
    name = run("corosync", "get", "totem.cluster_name").out.split()[-1]
    refused = run("cluster", "geo_init", "-s", "paris=192.0.2.10 rome=192.0.2.20")
    assert refused.code == 1 and f"is named '{name}'" in refused.err


def test_yes_does_not_reopen_an_invalid_corosync_edit(monkeypatch: pytest.MonkeyPatch) -> None:
    edits = ["totem {\n"]
    monkeypatch.setenv("EDITOR", "true")
    monkeypatch.setattr(
        "hashell.shell.session.Session.terminal", property(lambda _: True, lambda *_: None), raising=False
    )
    monkeypatch.setattr(
        "hashell.shell.commands.configure.external_editor.run_editor",
        lambda _, path: Path(path).write_text(edits.pop()),
    )
    before = run("corosync", "show").out
    refused = run("-y", "corosync", "edit")
    assert refused.code not in (0, 70) and not edits, refused
    assert run("corosync", "show").out == before


def test_deleting_one_fail_count_keeps_the_others() -> None:
    node = other("p")
    for verb, arguments, total in (
        ("set", "1 monitor 7s", 1),
        ("set", "2 monitor 8s", 3),
        ("set", "4 start", 7),
        ("delete", "monitor 7s", 6),
        ("delete", "monitor", 4),
        ("delete", "start", 0),
    ):
        assert run("resource", "failcount", "p", verb, node, *arguments.split()).code == 0
        assert run("cluster", "wait_for_startup", "60").code == 0
        assert f"value={total}" in run("resource", "failcount", "p", "show", node).out


def test_failcount_is_one_of_the_operation() -> None:
    node = "node1" if other("p") == "node2" else "node2"
    assert run("resource", "failcount", "p", "set", node, "7").code == 0
    assert run("cluster", "wait_for_startup", "60").code == 0
    assert "value=7" in run("resource", "failcount", "p", "show", node).out
    assert run("resource", "failcount", "p", "delete", node).code == 0
    assert run("cluster", "wait_for_startup", "60").code == 0
    assert "value=0" in run("resource", "failcount", "p", "show", node).out
    assert run("resource", "failcount", "p", "set", node, "many").code == 1


def test_secret_goes_out_of_the_cib_and_back(cluster: Path) -> None:
    assert run("resource", "secret", "q", "set", "fake", "hidden value").code == 0
    assert 'fake="lrm://"' in run("configure", "show").out
    assert run("resource", "secret", "q", "show", "fake").out == "hidden value\n"
    checked = run("resource", "secret", "q", "check", "fake")
    assert checked.code == 0 and checked.out.splitlines() == ["node1: ok", "node2: ok"]
    files = sorted(cluster.glob("embedded/**/secrets/q/fake"))
    assert len(files) == 2 and files[0].stat().st_mode & 0o777 == 0o600
    files[0].write_text("other\n")
    assert run("resource", "secret", "q", "check", "fake").code == 1
    assert run("resource", "secret", "q", "set", "fake", "x").code == 0
    assert run("resource", "secret", "q", "unstash", "fake").code == 0
    assert "fake=x" in run("configure", "show").out
    assert run("resource", "secret", "q", "show", "fake").code == 1


def test_node_server_names_addresses() -> None:
    assert run("node", "server", "node1").out.startswith("node1: 127.0.0.")
    assert run("node", "server", "none").code == 1


def meanwhile(*typed: str) -> Result:
    """Lines of a configure session; lines of another one, marked with `!`, are run between them."""
    from hashell.grammar.tokenizer import logical_lines
    from hashell.shell.dispatch import run_line

    out, err = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
        session = Session()
        try:
            codes = []
            for line in ("configure", "show changed", *typed):
                if line.startswith("!"):
                    assert main(line[1:].split()) == 0
                else:
                    codes.append(int(run_line(session, logical_lines(line)[0])))
        finally:
            session.drop_workspace()
            session.close()
    return Result(max(codes), out.getvalue(), err.getvalue())


def test_changes_of_others_are_kept_when_they_do_not_overlap() -> None:
    result = meanwhile(
        "property batch-limit=7",
        "!configure rsc_defaults priority=3",
        "!configure primitive extra ocf:pacemaker:Dummy meta target-role=Stopped",
        "commit",
    )
    assert result.code == 0 and "both changes are kept" in result.out, result.err
    shown = run("configure", "show").out
    assert "batch-limit=7" in shown and "priority=3" in shown and "primitive extra" in shown
    assert run("configure", "delete", "extra").code == 0


def test_an_order_is_no_conflict_with_other_changes() -> None:
    from hashell.grammar.edit import meta_attributes
    from hashell.grammar.editable_cib import Cib

    own, calls = meta_attributes.set_meta, []

    def slowly(cib: Cib, name: str, *pair: str, **options: bool) -> None:
        calls.append(name)
        if len(calls) == 2:  # the first call only predicts the result
            assert run("configure", "property", "batch-limit=9").code == 0
        own(cib, name, *pair, **options)

    with patch.object(meta_attributes, "set_meta", slowly):
        stopped = run("resource", "stop", "q")
    assert stopped.code == 0 and len(calls) == 3, stopped.err
    shown = run("configure", "show").out
    assert "batch-limit=9" in shown and "target-role=Stopped" in shown
    assert run("-w", "resource", "start", "q").code == 0


def test_a_conflict_shows_both_and_changes_nothing() -> None:
    result = meanwhile("set q.fake mine", "!resource param q set fake theirs", "commit", "diff")
    assert result.code != 0 and "changed meanwhile" in result.err
    assert "-\tparams" in result.out and "fake=theirs" in result.out and "fake=mine" in result.out, result.out
    assert "fake=theirs" in run("configure", "show", "q").out


def test_a_maintenance_begins_though_an_attribute_until_the_restart_says_no() -> None:
    assert run("node", "status-attr", "node2", "set", "maintenance", "false").code == 0
    until = time.monotonic() + DEADLINE
    while 'name="maintenance"' not in run("cibstatus", "show").out:
        assert time.monotonic() < until, "the attribute is not written"
    try:
        assert run("node", "maintenance", "node2").code == 0
        assert "node2 is in maintenance" in run("cluster", "health").out
    finally:
        assert run("node", "ready", "node2").code == 0


def test_a_loss_has_names_though_no_log_of_a_dc_is_at_hand() -> None:
    said = ("A new membership (1.8) was formed. Members left: 2", "Failed to receive the leave message. failed: 2")
    lines = [LogLine(time.time(), "node1", text) for text in said]
    with patch.object(Records, "inputs", return_value=[]), patch.object(Records, "lines", return_value=lines):
        assert run("history", "failover").out.startswith("node2 was lost")


def test_history_and_report_of_the_running_cluster(cluster: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert run("configure", "primitive", "s", "ocf:pacemaker:Dummy", "params", "passwd=geheim").code == 0
    assert run("-w", "configure", "delete", "--force", "s").code == 0
    assert "result of p_start_0" in run("history", "resource", "p").out
    assert "starts" in run("history", "transitions").out
    crash = cluster / "cache" / "hashell" / "crash" / "crash-1.txt"
    crash.parent.mkdir(parents=True)
    crash.write_text("oops\npasswd=geheim\n")
    monkeypatch.setenv("XDG_CACHE_HOME", str(cluster / "cache"))
    report = run("report", str(cluster / "r"))
    assert report.code == 0, report.err
    assert run("report", str(cluster / "r")).code == 1
    assert stat.S_IMODE((cluster / "r.tar.gz").stat().st_mode) == 0o600
    stored = run("history", stdin=f"source {cluster}/r.tar.gz\ninfo\nresource p\n")
    assert stored.code == 0 and "Nodes: node1 node2" in stored.out and "p_start_0" in stored.out, stored.err
    import tarfile

    with tarfile.open(cluster / "r.tar.gz") as tar:
        texts = {m.name: tar.extractfile(m).read() for m in tar if m.isfile()}  # type: ignore[union-attr]
    assert {"r/status.txt", "r/configuration.crm", "r/cib.xml", "r/node1/hashell.log"} <= set(texts)
    assert b"oops" in texts["r/crash-1.txt"] and b"geheim" not in b"".join(texts.values())
    assert f"hashell {VERSION}".encode() in texts["r/description.txt"]
    assert f"hashell {VERSION}".encode() in texts["r/node1/hashell.log"]
    assert b"the configuration is valid" in texts["r/health.txt"]


def test_a_ticket_of_the_running_cluster() -> None:
    assert "another site too" in run("site", "ticket", "grant", "T").err
    assert run("site", "ticket", "-y", "grant", "T").code == 0
    assert "granted" in run("site", "ticket", "show", "T").out
    assert run("site", "ticket", "revoke", "T").code == 0
    assert run("site", "ticket", "delete", "T").code == 0
    assert run("site", "ticket", "show", "T").code == 1


@pytest.mark.parametrize(
    "words",
    [
        ("cleanup", "nosuch"),
        ("refresh", "nosuch"),
        ("operations", "nosuch"),
        ("cleanup", "p", "node9"),
        ("refresh", "p", "node9"),
    ],
)
def test_an_unknown_name_is_no_success(words: tuple[str, ...]) -> None:
    result = run("resource", *words)
    assert result.code != 0 and "does not exist" in result.err


def test_no_failures_is_said_of_all_operations() -> None:
    node = "node1" if other("p") == "node2" else "node2"
    assert run("resource", "failcount", "p", "set", node, "2", "start", "0").code == 0
    assert run("resource", "failcount", "p", "set", node, "3", "monitor").code == 0
    assert run("cluster", "wait_for_startup", "60").code == 0
    assert "value=5" in run("resource", "failcount", "p", "show", node).out
    assert run("resource", "failcount", "p", "set", node, "0").code == 0
    assert run("cluster", "wait_for_startup", "60").code == 0
    assert "value=0" in run("resource", "failcount", "p", "show", node).out


def test_status_says_where_a_clone_is_promoted(cluster: Path) -> None:
    assert (
        run(
            "-w",
            "configure",
            stdin=f"primitive st ocf:pacemaker:Stateful params state={cluster}/%n.st\n"
            "clone many st meta promotable=true\n",
        ).code
        == 0
    )
    assert run("resource", "status", "many").out.count(" Promoted\n") == 1
    assert run("-w", "resource", "stop", "many").code == 0
    assert run("configure", "delete", "many", "st").code == 0
