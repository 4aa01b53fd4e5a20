"""The resource, node, ra and status commands on a CIB file."""

from __future__ import annotations

import json
import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

from hashell.client.cib_file import CibFile
from hashell.model.hints import commands_in
from hashell.model.text.xml_format import pretty
from hashell.shell.session import Session
from hashell.status.dashboard.board import Board, NodeView
from tests.shell.runningcib import let_run
from tests.status.clusters import cluster
from tests.support.hashellcommand import Hashell

SETUP = "primitive a ocf:pacemaker:Dummy\nprimitive s ocf:pacemaker:Stateful\nclone c s\n"


@pytest.fixture(autouse=True)
def objects(hashell: Hashell) -> None:
    assert hashell("configure", stdin=SETUP).code == 0


@pytest.mark.parametrize(
    ("words", "shown"),
    [
        (["resource", "stop", "a"], "meta target-role=Stopped"),
        (["resource", "stop", "s"], "meta promotable=true interleave=true target-role=Stopped"),
        (["resource", "promote", "c"], "target-role=Promoted"),
        (["resource", "unmanage", "a"], "is-managed=false"),
        (["resource", "maintenance", "a"], "maintenance=true"),
        (["resource", "move", "a", "node2"], "location cli-prefer-a a role=Started inf: node2"),
        (["resource", "ban", "s", "node2"], "location cli-ban-s-on-node2 s role=Started -inf: node2"),
        (["resource", "meta", "a", "set", "priority", "7"], "meta priority=7"),
        (["resource", "param", "a", "set", "fake", "x y"], 'params fake="x y"'),
        (["resource", "utilization", "a", "set", "cpu", "2"], "utilization cpu=2"),
        (["node", "standby", "node1"], "attributes standby=on"),
        (["node", "maintenance", "node1"], "attributes maintenance=true"),
        (["node", "attribute", "node1", "set", "rack", "7"], "attributes rack=7"),
        (["node", "utilization", "node1", "set", "cpu", "7"], "utilization cpu=7"),
    ],
)
def test_command_changes_the_configuration(hashell: Hashell, words: list[str], shown: str) -> None:
    result = hashell(*words)
    assert result.code == 0, result.err
    assert shown in hashell("configure", "show").out


def test_lifetime_becomes_a_rule(hashell: Hashell) -> None:
    assert hashell("resource", "move", "a", "node1", "PT10M").code == 0
    assert "rule #uname eq node1 and date lt" in hashell("configure", "show", "cli-prefer-a").out


@pytest.mark.parametrize(("word", "is_typo"), [("nod2", True), ("10min", False)])
def test_lifetime_is_explained_unless_the_word_resembles_a_node(hashell: Hashell, word: str, is_typo: bool) -> None:
    result = hashell("resource", "move", "a", word)
    assert result.code != 0 and "node2" in result.err
    assert ("PT10M" in result.err) != is_typo


@pytest.mark.parametrize("words", [(), ("node3", "force")])
def test_moving_a_promotable_clone_bans_only_its_promoted_role(
    hashell: Hashell, cib_file: Path, words: tuple[str, ...]
) -> None:
    cib_file.write_text(pretty(cluster()))
    assert hashell("resource", "move", "disk-clone", *words).code == 0
    assert re.findall(r'id="(cli-ban-[^"]*)"', cib_file.read_text()) == ["cli-ban-disk-clone-on-node1"]
    assert "role=Promoted" in hashell("configure", "show", "cli-ban-disk-clone-on-node1").out


@pytest.mark.parametrize("words", [(), ("node3", "force")])
def test_move_is_refused_with_several_promoted_instances(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, words: tuple[str, ...]
) -> None:
    cib_file.write_text(pretty(cluster()))
    monkeypatch.setattr(Board, "primaries", lambda board, name: ["node1", "node2"])
    assert "is promoted on several nodes" in hashell("resource", "move", "disk-clone", *words).err
    assert "cli-ban" not in cib_file.read_text()


def test_clear_removes_both_kinds(hashell: Hashell) -> None:
    hashell("resource", "move", "a", "node1")
    hashell("resource", "ban", "a", "node2")
    result = hashell("resource", "clear", "a")
    assert "cli-prefer-a" in result.out and "cli-ban-a-on-node2" in result.out
    assert "cli-" not in hashell("configure", "show").out


@pytest.mark.parametrize(
    ("order", "own", "remedy"),
    [
        ("start", "target-role=Stopped", "resource start a"),
        ("stop", "target-role=Started", "resource stop a"),
        ("manage", "is-managed=false", "resource manage a"),
        ("unmanage", "is-managed=true", "resource unmanage a"),
        ("maintenance", "maintenance=false", "resource maintenance a on"),
    ],
)
def test_members_own_setting_is_overridden_only_after_confirmation(
    hashell: Hashell, order: str, own: str, remedy: str
) -> None:
    hashell("configure", stdin="primitive b ocf:pacemaker:Dummy\ngroup g a b\n")
    hashell("resource", "meta", "a", "set", *own.split("="))
    before = hashell("configure", "show", "a").out
    assert own in before
    ordered = hashell("resource", order, "g")
    assert ordered.code == 0 and f"`{remedy}`" in ordered.out, ordered
    assert hashell("configure", "show", "a").out == before
    agreed = hashell("-y", "resource", order, "g")
    assert agreed.code == 0 and "inherited from g" in agreed.out
    assert own not in hashell("configure", "show", "a").out


def test_restart_starts_a_stopped_group_but_not_its_stopped_member(hashell: Hashell) -> None:
    hashell("configure", stdin="primitive b ocf:pacemaker:Dummy\ngroup g a b meta target-role=Stopped\n")
    hashell("resource", "stop", "a")
    assert hashell("resource", "restart", "g").code == 0
    assert "target-role=Started" in hashell("configure", "show", "g").out
    assert "target-role=Stopped" in hashell("configure", "show", "a").out


@pytest.mark.parametrize("how", [("PT5M", "force"), ("force",), ("--keep",)])
def test_move_to_the_current_node_needs_force_or_keep(hashell: Hashell, cib_file: Path, how: tuple[str, ...]) -> None:
    let_run(cib_file, a="node2")
    refused = hashell("resource", "move", "a", "node2")
    assert refused.code == 1 and "already running on node2" in refused.err and "--keep" in refused.err
    assert hashell("resource", "move", "a", "node2", *how).code == 0
    shown = hashell("configure", "show").out
    assert "location cli-prefer-a a" in shown and "cli-ban" not in shown


def test_the_advice_for_a_move_to_the_current_node_can_be_typed(hashell: Hashell, cib_file: Path) -> None:
    let_run(cib_file, a="node2")
    (command,) = commands_in(hashell("resource", "move", "a", "node2").err)
    assert hashell(*command.removeprefix("hashell ").split()).code == 0
    assert "location cli-prefer-a a" in hashell("configure", "show").out


@pytest.fixture
def cloned_group(hashell: Hashell) -> None:
    """Create the group g of m1 and m2 in the clone k, and the group h of m3."""
    lines = "\n".join(f"primitive m{i} ocf:pacemaker:Dummy" for i in (1, 2, 3))
    assert hashell("configure", stdin=f"{lines}\ngroup g m1 m2\ngroup h m3\nclone k g\n").code == 0


@pytest.mark.usefixtures("cloned_group")
@pytest.mark.parametrize(
    ("words", "attribute"),
    [
        (["resource", "stop", "m2"], "target-role=Stopped"),
        (["resource", "start", "m2"], "target-role=Started"),
        (["resource", "unmanage", "m2"], "is-managed=false"),
        (["resource", "manage", "m2"], "is-managed=true"),
        (["resource", "maintenance", "m2"], "maintenance=true"),
        (["maintenance", "on", "m2"], "maintenance=true"),
    ],
)
def test_command_on_a_member_of_a_cloned_group_affects_only_that_member(
    hashell: Hashell, words: list[str], attribute: str
) -> None:
    before = hashell("configure", "show").out
    assert hashell(*words).code == 0
    expected = before.replace(
        "primitive m2 ocf:pacemaker:Dummy", f"primitive m2 ocf:pacemaker:Dummy \\\n\tmeta {attribute}"
    )
    assert hashell("configure", "show").out == expected
    assert hashell(*words[:-1], "g").code == 0  # the group and its clone are one
    assert attribute in hashell("configure", "show", "k").out


@pytest.mark.usefixtures("cloned_group")
@pytest.mark.parametrize(
    ("member", "whole", "attribute"),
    [
        (["resource", "manage", "m2"], ["resource", "unmanage", "g"], "is-managed=true"),
        (["resource", "maintenance", "m2", "off"], ["resource", "maintenance", "k"], "maintenance=false"),
        (["resource", "stop", "m2"], ["resource", "start", "k"], "target-role=Stopped"),
    ],
)
def test_confirmed_command_on_a_container_removes_its_members_overrides(
    hashell: Hashell, member: list[str], whole: list[str], attribute: str
) -> None:
    hashell(*member)
    assert attribute in hashell("configure", "show", "m2").out
    assert hashell("-y", *whole).code == 0
    assert attribute not in hashell("configure", "show").out


@pytest.mark.usefixtures("cloned_group")
def test_start_names_the_container_that_is_stopped(hashell: Hashell) -> None:
    hashell("resource", "stop", "k")
    assert "resource start k" in hashell("resource", "start", "m2").out


@pytest.mark.usefixtures("cloned_group")
def test_promoting_one_member_of_a_promotable_group_is_refused(hashell: Hashell) -> None:
    hashell("--accept-risk=unfenced-data", "resource", "meta", "k", "set", "promotable", "true")
    assert "all of k is promoted together" in hashell("resource", "promote", "m2").err
    assert "target-role" not in hashell("configure", "show").out
    assert hashell("resource", "promote", "g").code == 0


@pytest.mark.usefixtures("cloned_group")
def test_ban_applies_to_the_named_member(hashell: Hashell) -> None:
    result = hashell("resource", "ban", "m3", "node1")
    assert "location cli-ban-m3-on-node1 m3 " in hashell("configure", "show").out
    assert "m3 belongs to h" not in result.out
    assert "the constraint applies to the whole clone" in hashell("resource", "ban", "m1", "node1").out
    assert "resource clear m3" in hashell("resource", "clear", "h").out  # told, not taken
    hashell("resource", "clear", "m3")
    hashell("resource", "clear", "m1")
    assert "cli-ban" not in hashell("configure", "show").out


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["resource", "move", "a", "mars"], "node mars does not exist"),
        (["resource", "move", "a"], "is not running"),
        (["resource", "move", "aa"], "resource aa does not exist"),
        (["resource", "ban", "aa"], "resource aa does not exist"),
        (["resource", "promote", "a"], "not a promotable resource"),
        (["resource", "stop", "aa"], "did you mean 'a'"),
        (["resource", "meta", "a", "put", "x"], "usage"),
        (["resource", "cleanup", "a"], "needs a live cluster"),
        (["node", "fence", "node1"], "needs a live cluster"),
        (["node", "standby", "mars"], "node mars does not exist"),
        (["node", "clearstate", "node1"], "needs a live cluster"),
        (["ra", "info", "ocf:none:Nothing"], "Nothing"),
        (["ra", "list", "upstart"], "upstart"),
        (["resource", "status", "zz"], "resource zz does not exist"),
        (["status", "--loud"], "not an option"),
    ],
)
def test_invalid_command_gives_a_one_line_error(hashell: Hashell, words: list[str], message: str) -> None:
    result = hashell(*words)
    assert result.code != 0 and message in result.err, result.err
    assert len(result.err.splitlines()) == 1


def test_an_attribute_that_is_not_set_is_no_failure(hashell: Hashell) -> None:
    result = hashell("resource", "meta", "a", "show", "priority")
    assert result.code == 0 and "is not set" in result.out + result.err


def test_status_is_shown_as_text_json_and_xml(hashell: Hashell) -> None:
    text = hashell("status").out
    assert "Node List:" in text and "a\t(ocf:pacemaker:Dummy):\t Stopped" in text
    board = json.loads(hashell("status", "json").out)
    assert [n["name"] for n in board["nodes"]] == ["node1", "node2", "node3"]
    root = ElementTree.fromstring(hashell("status", "--output-as=xml").out)
    detail = hashell("status", "detail", "-f").out
    assert "Node node1 (1): " in detail and "Active Resources:" in detail
    assert root.tag == "pacemaker-result" and root.find("resources/resource").get("id") == "a"  # type: ignore[union-attr]


def test_ra_lists_and_describes_agents(hashell: Hashell) -> None:
    assert "webserver" in hashell("ra", "list", "ocf", "hashell").out
    assert "ip*" in hashell("ra", "info", "IPaddr2").out
    assert "heartbeat" in hashell("ra", "providers", "Dummy").out


def test_node_show_includes_attributes(hashell: Hashell, cib_file: Path) -> None:
    hashell("node", "attribute", "node2", "set", "rack", "7")
    assert hashell("node", "show", "node2").out == "node2(2): member\n\track=7\n"


def test_shadow_cib_is_created_edited_committed_and_deleted(hashell: Hashell, cib_file: Path) -> None:
    before = cib_file.read_text()
    result = hashell(stdin="cib new try\nconfigure primitive extra Dummy\ncib diff\ncib list\n")
    assert result.code == 0 and "+primitive extra Dummy" in result.out and "try (in use)" in result.out
    assert cib_file.read_text() == before
    assert "extra" in hashell("-c", "try", "configure", "show").out
    assert hashell("cib", "commit", "try").code == 0
    assert 'id="extra"' in cib_file.read_text()
    assert hashell("cib", "delete", "try").code == 0
    assert "there is no shadow CIB try" in hashell("cib", "use", "try").err


def test_single_shadow_command_explains_how_to_use_the_shadow(hashell: Hashell, cib_file: Path) -> None:
    told = [
        hashell("cib", "new", "try").out,
        hashell("cib", "use", "try").out,
        hashell("cib", "import", str(cib_file), "try2").out,
    ]
    assert all("in use" not in text and "`hashell -c try" in text for text in told), told
    assert "in use" in hashell(stdin="cib new other\n").out
    hint = hashell("cib", "diff").err
    assert "hashell -c NAME cib diff" in hint and "`hashell cib list`" in hint
    assert hashell("-c", "try", "cib", "diff").code == 0


def test_maintenance_level_sets_the_mode_and_runs_actions(hashell: Hashell) -> None:
    refused = hashell("maintenance", "action", "a", "stop")
    assert refused.code == 1 and "-F" in refused.err
    assert hashell("maintenance", "on").code == 0
    assert "maintenance-mode=true" in hashell("configure", "show").out
    assert "maintenance-mode=false" in (hashell("maintenance", "off"), hashell("configure", "show"))[1].out
    assert "rc=7" in hashell("maintenance", "action", "a", "monitor").out


@pytest.mark.parametrize(
    ("words", "is_refused"),
    [("a start", True), ("a stop", False), ("s promote ssh", True), ("a start --accept-risk double-start", False)],
)
def test_manual_action_does_not_run_a_resource_twice(
    hashell: Hashell, cib_file: Path, words: str, is_refused: bool
) -> None:
    let_run(cib_file, a="node2", s="node1 node2")
    result = hashell("-F", "maintenance", "action", *words.split())
    assert (result.code == 11) is is_refused and ("rc=" in result.out) is not is_refused


def test_cleanup_of_two_nodes_is_a_usage_error(hashell: Hashell) -> None:
    result = hashell("resource", "cleanup", "a", "node1", "node2")
    assert result.code != 0 and "'node2'" in result.err


def test_trace_sets_trace_ra_and_untrace_removes_it(hashell: Hashell) -> None:
    assert hashell("resource", "trace", "a").code == 0
    shown = hashell("configure", "show", "a").out
    assert shown.count("op_params trace_ra=1") == 2
    assert hashell("resource", "untrace", "a").code == 0
    assert "resource restart a" in hashell("resource", "trace", "a", "start").out
    assert hashell("resource", "untrace", "a").code == 0
    assert "trace_ra" not in hashell("configure", "show", "a").out


def test_validate_all_reports_the_agents_verdict(hashell: Hashell, tmp_path: Path) -> None:
    hashell("resource", "param", "a", "set", "state", str(tmp_path / "a.state"))
    assert hashell("configure", "validate-all", "a").code == 0
    hashell("configure", "primitive", "v", "IPaddr2", "ip=not.an.address")
    refused = hashell("configure", "validate-all", "v")
    assert refused.code == 1 and "rejects v" in refused.err


def test_untrace_restores_the_original_configuration(hashell: Hashell, cib_file: Path) -> None:
    hashell(
        "configure",
        stdin="primitive t Dummy op monitor interval=10s timeout=20s\nprimitive u ocf:pacemaker:Stateful\nclone k u\n",
    )
    before = hashell("configure", "show").out
    assert hashell("resource", "trace", "t", "monitor", "10s").code == 0
    assert hashell("configure", "show").out.count("trace_ra=1") == 1
    for name in ("t", "u"):
        assert hashell("resource", "trace", name).code == 0
    assert "op promote interval=0" in hashell("configure", "show", "u").out
    missing = hashell("resource", "trace", "t", "monitor", "7s")
    assert missing.code == 1 and "operations: monitor start stop" in missing.err
    for name in ("t", "u"):
        assert hashell("resource", "untrace", name).code == 0
    assert hashell("configure", "show").out == before


def test_operation_is_matched_by_any_spelling_of_its_interval(hashell: Hashell) -> None:
    hashell("configure", "primitive", "w", "ocf:pacemaker:Dummy", "op", "monitor", "interval=60s", "timeout=20s")
    assert hashell("configure", "set", "w.monitor.60.timeout", "40").code == 0
    assert "timeout=40s" in hashell("configure", "show", "w").out
    assert hashell("resource", "trace", "w", "monitor", "1m").code == 0
    assert "trace_ra=1" in hashell("configure", "show", "w").out


def test_manage_ends_a_maintenance(hashell: Hashell) -> None:
    hashell("resource", "maintenance", "a", "on")
    result = hashell("resource", "manage", "a")
    assert "a is no longer in maintenance" in result.out
    assert "is-managed=true" in (shown := hashell("configure", "show", "a").out) and "maintenance=true" not in shown
    hashell("maintenance", "on")
    assert "whole cluster is in maintenance" in hashell("resource", "manage", "a").err


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("resource locate a s", "resource s is NOT running"),
        ("resource locate", "resource c is NOT running"),
        ("resource maintenance a true", ""),
        ("resource maintenance a FALSE", ""),
        ("configure get_property --true stonith-enabled", "false"),
        ("cibstatus origin", "cib.xml"),
        ("ra info cluster", "no-quorum-policy (stop|"),
        ("ra info Dummy ocf pacemaker", "(ocf:pacemaker:Dummy)"),
        ("ra meta Dummy ocf", "Parameters"),
        ("options list all", "core.editor"),
        ("script list all names", "virtual-ip\n"),
        ("options set core.debug yes", ""),
        ("options colorscheme yellow,normal,cyan,red,green,magenta", ""),
        ("script info virtual-ip", "script run"),
        ("script describe virtual-ip all", "script run"),
    ],
)
def test_crmsh_forms_are_accepted(hashell: Hashell, line: str, said: str) -> None:
    result = hashell(*line.split())
    assert result.code == 0 and said in result.out, result.err


def test_all_option_applies_to_every_node(hashell: Hashell) -> None:
    assert hashell("node", "standby", "--all").code == 0
    assert hashell("configure", "show", "type:node").out.count("standby=on") == 3
    assert hashell("node", "online", "--all").code == 0
    assert hashell("configure", "show", "type:node").out == "node 1: node1\nnode 2: node2\nnode 3: node3\n"


@pytest.mark.parametrize(
    ("begin", "end", "whose"),
    [
        ("maintenance on", "maintenance off", "the cluster"),
        ("maintenance on a", "maintenance off a", "a"),
        ("node maintenance node1", "node ready node1", "node1"),
        ("resource maintenance a on", "resource maintenance a off", "a"),
    ],
)
def test_start_and_end_of_maintenance_are_reported(hashell: Hashell, begin: str, end: str, whose: str) -> None:
    begun = hashell(*begin.split())
    assert f"{whose} is in maintenance" in begun.out and f"`{end}` ends it" in begun.out, begun
    assert f"{whose} is no longer in maintenance" in hashell(*end.split()).out


def test_a_shadow_cib_gets_the_state_of_the_cluster(hashell: Hashell, cib_file: Path) -> None:
    hashell("cib", "new", "t1")
    state = '<status><node_state id="1" uname="node1"/></status>'
    cib_file.write_text(cib_file.read_text().replace("<status/>", state))
    assert hashell("cib", "use", "t1", "withstatus").code == 0
    assert 'uname="node1"/>\n  </status>' in (cib_file.parent / "shadow.t1").read_text()


@pytest.mark.parametrize(("word", "attribute"), [("online", "standby"), ("ready", "maintenance")])
def test_transient_standby_and_maintenance_are_also_ended(
    hashell: Hashell, cib_file: Path, word: str, attribute: str
) -> None:
    pair = f'<nvpair id="a1" name="{attribute}" value="true"/>'
    attributes = f'<transient_attributes id="1"><instance_attributes id="t1">{pair}</instance_attributes>'
    state = f'<node_state id="1" uname="node1">{attributes}</transient_attributes></node_state>'
    cib_file.write_text(cib_file.read_text().replace("<status/>", f"<status>{state}</status>"))
    assert hashell("node", word, "node1").code == 0
    assert f'name="{attribute}"' not in cib_file.read_text()


@pytest.mark.parametrize("words", [["node", "online"], ["node", "ready"]])
def test_online_and_ready_warn_if_the_node_is_offline(
    hashell: Hashell, monkeypatch: pytest.MonkeyPatch, words: list[str]
) -> None:
    def board(_session: Session) -> Board:
        return Board(nodes=(NodeView("node1", "1", "online"), NodeView("node2", "2", "offline")))

    async def set_attribute(_cluster: CibFile, *_words: object) -> None:
        """Accept the attribute and do nothing."""

    monkeypatch.setattr("hashell.shell.session.Session.is_file", False)
    monkeypatch.setattr(Session, "board", board)
    monkeypatch.setattr(CibFile, "set_attribute", set_attribute)
    assert "still offline: `cluster start node2` brings it back" in hashell(*words, "node2").err
    assert "offline" not in hashell(*words, "node1").err
