"""The history level and report on stored records, without a cluster."""

from __future__ import annotations

import bz2
import os
import tarfile
import time
from pathlib import Path

import pytest

from hashell.history.legacy_logs import is_notable
from tests.support.hashellcommand import CIB, Hashell

ONLINE = '<node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member"/>'
P = '<primitive id="p" class="ocf" provider="pacemaker" type="Dummy"/>'
TEN = time.mktime((2026, 3, 1, 10, 0, 0, 0, 0, -1))
LOG = """\
2026-03-01 10:00:00,000 node1 crmd[7] INFO: idle talk
2026-03-01 10:00:00,500 node1 crmd[7] NOTICE: result of before_stop_0 on node1: rc=0 status=0
2026-03-01 10:00:01,000 node1 crmd[7] NOTICE: transition 5 with 1 actions (/x/pe-input-2.bz2)
2026-03-01 10:00:02,000 node1 crmd[7] NOTICE: result of p_start_0 on node1: rc=0 status=0
2026-03-01 10:00:03,000 node1 crmd[7] NOTICE: transition 5 complete
2026-03-01 10:00:04,000 node1 crmd[7] NOTICE: result of pp_stop_0 on node1: rc=0 status=0
"""


@pytest.fixture
def stored(cib_file: Path, tmp_path: Path) -> str:
    folder = tmp_path / "old" / "node1"
    (folder / "pengine").mkdir(parents=True)
    empty = CIB.replace("<status/>", f"<status>{ONLINE}</status>").replace("<cib ", '<cib have-quorum="1" ')
    for number, text in ((1, empty), (2, empty.replace("<resources/>", f"<resources>{P}</resources>"))):
        path = folder / "pengine" / f"pe-input-{number}.bz2"
        path.write_bytes(bz2.compress(text.encode()))
        os.utime(path, (TEN + number - 1, TEN + number - 1))
    (folder / "hashell.log").write_text(LOG)
    return str(tmp_path / "old")


def look(hashell: Hashell, stored: str, line: str) -> tuple[int, str, str]:
    result = hashell("history", stdin=f"source {stored}\n{line}\n")
    return result.code, result.out, result.err


def test_transitions_are_listed_and_shown(hashell: Hashell, stored: str) -> None:
    assert "pe-input-2.bz2" in look(hashell, stored, "peinputs")[1]
    listed = look(hashell, stored, "transitions")[1]
    assert "pe-input-1      stops 0, moves 0, restarts 0, starts 0" in listed and "starts 1" in listed
    code, out, _ = look(hashell, stored, "transition 2 scores")
    assert code == 0 and "start    p" in out and "p_start_0 on node1: rc=0" in out and "pp_stop" not in out
    assert look(hashell, stored, "latest")[1].count("start    p") == 1
    assert "p_start_0 node1" in look(hashell, stored, "graph 2")[1]


def test_transition_provides_its_log_tags_graph_and_a_shadow_cib(hashell: Hashell, stored: str) -> None:
    log = look(hashell, stored, "transition log 2")[1]
    assert log.count("\n") == 6 and "idle talk" in log and "pp_stop" not in log
    assert look(hashell, stored, "transition tags 0")[1].endswith("node1\np\n")
    assert "p_start_0 node1" in look(hashell, stored, "transition showdot 2")[1]
    Path(stored, "node1", "pengine", "pe-input-2.dot").write_text("digraph of that time\n")
    assert "digraph of that time" in look(hashell, stored, "transition showdot")[1]
    assert look(hashell, stored, "transition save 2 then")[0] == 0
    assert "primitive p" in hashell("-c", "then", "configure", "show").out
    assert look(hashell, stored, "transition save 2 then")[0] == 0
    assert "different shadow CIB then" in look(hashell, stored, "transition save 1 then")[2]


def test_inputs_are_selected_by_range_path_suffix_or_index(hashell: Hashell, stored: str) -> None:
    assert look(hashell, stored, "peinputs 1:7")[1].count("pe-input") == 2
    table = look(hashell, stored, "peinputs 2 v")[1].splitlines()[1:]
    assert len(table) == 2 and table[1].split()[1:4] == ["10:00:01", "10:00:03", "pe-input-2"] and table[1][-1] == "p"
    for word in ("node1/pengine/pe-input-2.bz2", "pe-input-2.bz2", "0", "2"):
        assert "primitive p" in look(hashell, stored, f"show {word}")[1]


def test_redacted_input_keeps_its_execution_date(hashell: Hashell, stored: str) -> None:
    path = Path(stored, "node1", "pengine", "pe-input-2.bz2")
    text = bz2.decompress(path.read_bytes()).replace(b"<cib ", f'<cib execution-date="{TEN + 1:.0f}" '.encode())
    path.write_bytes(bz2.compress(text))
    assert "2026-03-01 10:00:01 node1      pe-input-2" in look(hashell, stored, "transitions")[1]


def test_groups_and_expressions_stand_for_resources(hashell: Hashell, stored: str) -> None:
    path = Path(stored, "node1", "pengine", "pe-input-2.bz2")
    text = bz2.decompress(path.read_bytes()).replace(P.encode(), f'<group id="g">{P}</group>'.encode())
    path.write_bytes(bz2.compress(text))
    os.utime(path, (TEN + 1, TEN + 1))
    for word in ("g", "p", "[op]"):
        out = look(hashell, stored, f"resource {word}")[1]
        assert "p_start_0" in out and "pp_stop_0" not in out
    assert "pp_stop_0" in look(hashell, stored, "resource pp")[1]


def test_a_loss_is_found_by_its_node(hashell: Hashell, stored: str) -> None:
    gone = "2026-03-01 10:00:0{0},000 node1 membership[3] NOTICE: {1}\n"
    formed = gone.format(2, "A new membership (1.8) was formed. Members left: 2")
    with Path(stored, "node1", "hashell.log").open("a") as log:
        log.write(formed + gone.format(2, "Failed to receive the leave message. failed: 2"))
    told = "p was down for 0.00 s on 2026-03-01 10:00:02.000: node2 was lost"
    for asked in ("", " node2", " p"):
        assert told in look(hashell, stored, f"failover{asked}")[1]
    assert "node1 was not lost, as far as is known without" in look(hashell, stored, "failover node1")[2]
    unknown = "pp did not fail over from a lost node, as far as is known without the logs of"
    assert unknown in look(hashell, stored, "failover pp")[2]
    assert '"steps"' in look(hashell, stored, "failover --output-as=json")[1]


def test_loss_that_moved_nothing_points_to_the_preceding_failover(hashell: Hashell, stored: str) -> None:
    said = "2026-03-01 10:00:{:02},000 node1 membership[3] NOTICE: {}\n"
    with Path(stored, "node1", "hashell.log").open("a") as log:
        for second in (2, 50):
            log.write(said.format(second, f"A new membership (1.{second}) was formed. Members left: 2"))
            log.write(said.format(second, "Failed to receive the leave message. failed: 2"))
            log.write(said.format(second + 4, f"A new membership (1.{second + 4}) was formed. Members joined: 2"))
    told = look(hashell, stored, "failover node2")[1]
    assert "nothing was started elsewhere" in told and "history failover p`" in told


def test_a_loss_stays_as_it_was_when_a_fencing_device_is_deleted(hashell: Hashell, stored: str) -> None:
    said = "2026-03-01 10:00:00,900 node1 membership[3] NOTICE: {}\n"
    with Path(stored, "node1", "hashell.log").open("a") as log:
        log.write(said.format("A new membership (1.8) was formed. Members left: 2"))
        log.write(said.format("Failed to receive the leave message. failed: 2"))
    then = Path(stored, "node1", "pengine", "pe-input-2.bz2")
    later, text = then.with_name("pe-input-3.bz2"), bz2.decompress(then.read_bytes())
    later.write_bytes(bz2.compress(text.replace(P.encode(), b"")))
    then.write_bytes(bz2.compress(text.replace(P.encode(), b'<primitive id="p" class="stonith" type="fence_x"/>')))
    for path, when in ((then, TEN + 1), (later, TEN + 60)):
        os.utime(path, (when, when))
    assert "nothing was started elsewhere" in look(hashell, stored, "failover")[1]
    with Path(stored, "node1", "hashell.log").open("a") as log:
        log.write(said.replace(":00,9", ":20,9").format("A new membership (1.9) was formed. Members joined: 2"))
        log.write(said.replace(":00,9", ":50,9").format("A new membership (1.10) was formed. Members left: 2"))
        log.write(said.replace(":00,9", ":50,9").format("Failed to receive the leave message. failed: 2"))
    told = look(hashell, stored, "failover")[1]
    assert "10:00:50" in told and "earlier failover" not in told


def test_session_setting_in_a_single_command_warns_that_it_is_discarded(hashell: Hashell, stored: str) -> None:
    for words in (("limit", "2026-03-01 10:00"), ("detail", "1"), ("exclude", "x"), ("source", stored)):
        assert "discarded when the command ends" in hashell("-H", stored, "history", *words).out
    assert "discarded" not in look(hashell, stored, "detail 1")[1]


def test_configurations_are_shown_and_compared(hashell: Hashell, stored: str) -> None:
    assert "primitive p ocf:pacemaker:Dummy" in look(hashell, stored, "show 2")[1]
    assert "+primitive p ocf:pacemaker:Dummy" in look(hashell, stored, "diff -1 2")[1]
    assert "-primitive p ocf:pacemaker:Dummy" in look(hashell, stored, "diff 2 live")[1]
    assert "<node_state" in look(hashell, stored, "show pe-input-1 status")[1]


def test_nodes_are_chosen_with_and_without_the_word_node(hashell: Hashell, stored: str) -> None:
    chosen = look(hashell, stored, "setnodes node1")
    assert chosen[0] == 0 and look(hashell, stored, "setnodes node node1") == chosen
    assert "no records of node node" in look(hashell, stored, "setnodes node")[2]


def test_logs_are_filtered_by_node_resource_and_period(hashell: Hashell, stored: str) -> None:
    assert "idle talk" in look(hashell, stored, "log node1")[1] and "idle" not in look(hashell, stored, "events log")[1]
    assert "pp_stop" not in look(hashell, stored, "resource p")[1]
    assert "p_start_0" not in look(hashell, stored, 'limit "2026-03-01 10:00:03"\nevents log')[1]
    assert "p_start_0" not in look(hashell, stored, "exclude start\nevents log")[1]
    assert "Log lines: 6" in look(hashell, stored, "info")[1]


@pytest.mark.parametrize(
    ("form", "documented"), [("resource", "resource .+"), ("node", "node node."), ("limit 1d 2d", "limit 2d 1d")]
)
def test_crmsh_form_is_accepted(hashell: Hashell, stored: str, form: str, documented: str) -> None:
    with Path(stored, "node1", "hashell.log").open("a") as log:
        log.write("2026-03-01 10:00:05,000 node1 crmd[7] NOTICE: Node node2 state is now lost\n")
    given, wanted = (hashell("-H", stored, "history", *line.split()) for line in (form, documented))
    assert given.code == wanted.code == 0 and given.out
    assert given.out.count("\n") == wanted.out.count("\n")


def test_events_are_summarized_and_limited_by_default(hashell: Hashell, stored: str) -> None:
    shown = look(hashell, stored, "events")[1]
    assert "10:00:02 p started on node1\n" in shown and "10:00:04 pp stopped on node1\n" in shown
    with Path(stored, "node1", "hashell.log").open("a") as log:
        for second in range(10, 30):
            log.write(f"2026-03-01 10:00:{second},000 node1 crmd[7] NOTICE: result of p{second}_start_0 on node1: "
                      "rc=0 status=0\n")  # fmt: skip
    few, every = look(hashell, stored, "events")[1], look(hashell, stored, "events all node1")[1]
    assert few.count("started on") == 10 and "p29 started" in few and "not shown: 13;" in few
    assert every.count("started on") == 21


def test_rotated_log_is_still_read(hashell: Hashell, stored: str) -> None:
    log = Path(stored, "node1", "hashell.log")
    log.rename(log.with_name("hashell.log.1"))
    log.write_text("2026-03-01 10:00:05,000 node1 crmd[7] INFO: later talk\n")
    assert "Log lines: 7" in look(hashell, stored, "info")[1]


@pytest.mark.parametrize(
    "line",
    [
        "transition 9",
        "log node9",
        "limit never",
        "exclude (",
        "source none",
        "diff 1 77",
        "transition 1 2",
        "transition log 1 2",
        "peinputs 5:7",
        "limit 1H 1H",
    ],
)
def test_invalid_command_gives_a_one_line_error(hashell: Hashell, stored: str, line: str) -> None:
    code, _, err = look(hashell, stored, line)
    assert code != 0 and len(err.splitlines()) == 1


def test_cib_file_has_no_history(hashell: Hashell) -> None:
    for words in (("history", "events"), ("report",)):
        assert "unset CIB_file" in hashell(*words).err


def test_tar_archive_is_a_source_and_an_input_can_be_imported_as_a_shadow(
    hashell: Hashell, stored: str, tmp_path: Path
) -> None:
    with tarfile.open(tmp_path / "r.tar.gz", "w:gz") as tar:
        tar.add(stored, "r")
    result = hashell("history", stdin="source r.tar.gz\ntransition 2\n")
    assert result.code == 0 and "start    p" in result.out
    (tmp_path / "bad.tar").write_text("no tar")
    assert "not a report archive" in hashell("history", "source", "bad.tar").err
    assert hashell("cib", "import", f"{stored}/node1/pengine/pe-input-2.bz2", "old").code == 0
    assert "primitive p" in hashell("-c", "old", "configure", "show").out


def test_the_source_may_be_an_option(hashell: Hashell, stored: str) -> None:
    assert "pe-input-2.bz2" in hashell("-H", stored, "history", "peinputs").out
    assert "no such file" in hashell("-H", "none", "history", "peinputs").err


def test_the_rc_file_is_run(hashell: Hashell, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    from hashell.shell.interactive import run_rc
    from hashell.shell.session import Session

    (tmp_path / ".config/hashell").mkdir(parents=True)
    (tmp_path / ".config/hashell/rc").write_text("# mine\nbogus\noptions set wait yes\n")
    session = Session()
    run_rc(session)
    session.close()
    assert session.preferences.on("core.wait") and "bogus: no such command" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("pacemaker-controld[155]:  notice: Result of start operation for d1 on node1: OK", True),
        ("pacemaker-controld[155]:  notice: Result of monitor operation for d1 on node1: Not running", True),
        ("pacemaker-controld[155]:  notice: Result of probe operation for d1 on node1: Not running", False),
        ("pacemaker-controld[155]:  notice: State transition S_ELECTION -> S_INTEGRATION", True),
        ("pacemaker-controld[155]:  notice: State transition S_IDLE -> S_POLICY_ENGINE", False),
        ("pacemaker-controld  [155] (update_peer_state_iter) \tnotice: Node node3 state is now lost", True),
        ("pacemaker-fenced    [151] (update_peer_state_iter) \tnotice: Node node3 state is now lost", False),
        ("pacemaker-fenced    [151] (x) \tinfo: fencing of node3 is looked at", False),
        ("systemd[1]: pacemaker.service: Failed with result 'exit-code'.", False),
        ("crmd[7] INFO: result of p_start_0 on node1: rc=0", True),
    ],
)
def test_routine_log_lines_are_not_notable(text: str, told: bool) -> None:
    assert is_notable(text) is told


def test_agent_output_belongs_to_its_resource_and_is_no_cluster_event(hashell: Hashell, stored: str) -> None:
    prefix = "2026-03-01 10:00:05,000 node1 lrmd[8] INFO: agent output of"
    output = f"{prefix} p_start_0: journal replayed\n{prefix} pp_monitor_10000: quorum lost\n"
    Path(stored, "node1/hashell.log").write_text(LOG + output)
    shown = look(hashell, stored, "resource p")[1]
    assert "journal replayed" in shown and "quorum" not in shown
    assert "quorum lost" in look(hashell, stored, "log")[1]
    assert "quorum" not in look(hashell, stored, "events")[1]
