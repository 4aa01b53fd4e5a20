"""Command forms that crmsh users type, and their meaning."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from hashell.shell.help_topics import TOPICS
from tests.support.hashellcommand import Hashell

DUMMY = "ocf:pacemaker:Dummy"
CONFIG = f"""primitive a {DUMMY} params fake=one op monitor interval=10s timeout=20s
primitive b {DUMMY} op monitor interval=10s timeout=20s
primitive web {DUMMY} params fake=one op monitor interval=10s timeout=20s
primitive cache {DUMMY} op monitor interval=10s timeout=20s
primitive ip {DUMMY} op monitor interval=10s timeout=20s
group g b
tag t a b
"""


@pytest.fixture(autouse=True)
def configured(hashell: Hashell) -> None:
    assert hashell("configure", stdin=CONFIG).code == 0


def running(cib_file: Path, name: str) -> None:
    """Record in the status that a primitive runs on node1."""
    key = "1:1:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"
    state = (
        f'<status><node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">'
        f'<lrm id="1"><lrm_resources><lrm_resource id="{name}" type="Dummy" class="ocf" provider="pacemaker">'
        f'<lrm_rsc_op id="{name}_last_0" operation_key="{name}_start_0" operation="start" '
        f'crm_feature_set="3.20.0" transition-key="{key}" transition-magic="0:0;{key}" call-id="1" rc-code="0" '
        f'op-status="0" interval="0"/></lrm_resource></lrm_resources></lrm></node_state></status>'
    )
    cib_file.write_text(cib_file.read_text().replace("<status/>", state))


def test_values_are_hidden_on_demand(hashell: Hashell) -> None:
    for words in (["a"], []):
        shown = hashell("configure", "show", *words, "obscure:fak*").out
        assert 'fake="******"' in shown and "fake=one" not in shown


def test_running_group_can_be_deleted_but_not_its_members(hashell: Hashell, cib_file: Path) -> None:
    running(cib_file, "b")
    assert hashell("configure", "delete", "g", "b").code == 1
    assert hashell("configure", "delete", "g").code == 0
    assert f"primitive b {DUMMY}" in hashell("configure", "show").out


def test_erase_of_running_resources_needs_force(hashell: Hashell, cib_file: Path) -> None:
    running(cib_file, "b")
    refused = hashell("configure", "erase")
    assert refused.code == 1 and "erase --force" in refused.err
    assert hashell("configure", "erase", "nodes").code == 0  # these alone; the cluster makes them anew
    assert "primitive b" in hashell("configure", "show").out
    assert hashell("configure", stdin="erase --force\nproperty stonith-enabled=false\n").code == 0
    assert "primitive" not in hashell("configure", "show").out


def test_upgrade_is_forced_by_argument_or_option(hashell: Hashell) -> None:
    assert hashell("configure", "upgrade").code == 1
    assert hashell("configure", "upgrade", "force").code == hashell("-F", "configure", "upgrade").code == 0


def test_renaming_a_running_resource_needs_force(hashell: Hashell, cib_file: Path) -> None:
    """The cluster would treat it as a new resource and start it while the old one still runs."""
    running(cib_file, "b")
    refused = hashell("configure", "rename", "b", "c")
    assert refused.code == 1 and "resource b is running" in refused.err
    assert hashell("configure", "rename", "g", "group").code == 0
    assert hashell("-F", "configure", "rename", "b", "c").code == 0


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["property"], "no-quorum-policy"),
        (["property", "stonith-enabled", "--help"], "stonith-enabled (boolean, [true])"),
        (["get_property"], "cluster-recheck-interval"),
        (["get_property", "dc-deadtime"], "20s\n"),
        (["get_property", "-t", "enable-acl"], "false\n"),
        (["get_property", "-t", "nobody-set-this"], "false\n"),
    ],
)
def test_properties_are_named_and_explained(hashell: Hashell, words: list[str], said: str) -> None:
    result = hashell("configure", *words)
    assert result.code == 0 and said in result.out


@pytest.mark.parametrize(
    ("words", "operation", "folder"),
    [
        (["probe"], 'name="monitor" interval="0"', ""),
        (["probe", "/var/log/mine"], 'name="monitor" interval="0"', "/var/log/mine"),
        (["monitor", "0", "/var/log/mine"], 'name="monitor" interval="0"', "/var/log/mine"),
        (["start", "/var/log/mine"], 'name="start" interval="0"', "/var/log/mine"),
        (["notify"], 'name="notify" interval="0"', ""),
    ],
)
def test_trace_accepts_any_operation_and_a_directory(
    hashell: Hashell, cib_file: Path, words: list[str], operation: str, folder: str
) -> None:
    before = cib_file.read_text()
    result = hashell("resource", "trace", "a", *words)
    text = cib_file.read_text()
    assert result.code == 0 and operation in text and 'name="trace_ra"' in text
    assert (f'name="trace_dir" value="{folder}"' in text) == bool(folder)
    assert f"{folder or '/var/lib/heartbeat/trace_ra'}/Dummy" in result.out
    assert hashell("resource", "untrace", "a", words[0]).code == 0
    assert "trace_" not in cib_file.read_text() and cib_file.read_text().count("<op ") == before.count("<op ")


def test_a_tag_stands_for_its_resources(hashell: Hashell) -> None:
    assert hashell("resource", "stop", "t").code == 0
    shown = hashell("configure", "show", "a", "b").out
    assert shown.count("target-role=Stopped") == 2


def test_a_template_is_loaded_and_then_applied(hashell: Hashell) -> None:
    script = (
        "configure\ntemplate\nnew office virtual-ip params ip=192.0.2.7\nnew other mailto params email=me@here\n"
        "load office\nshow\napply update\nup\nshow office\nrefresh\ntemplate load\ntemplate apply update\n"
    )
    result = hashell(stdin=script)
    assert "primitive office IPaddr2" in result.out
    assert "no template" in result.err
    assert hashell("configure", "template", "new", "apache").code == 0
    assert hashell("configure", "template", "new", "apache").code == 0
    assert "apache apache-1 office other" in hashell("configure", "template", "list", "configs").out


@pytest.mark.parametrize(
    ("words", "made"),
    [
        ("apache id=w virtual-ip:ip=192.0.2.7", "ocf:heartbeat:apache"),
        ("vip ip=192.0.2.7 nodes=node1 timeout=60", "ocf:heartbeat:IPaddr2"),
        ("drbd drbd_resource=r0", "drbd_resource=r0"),
        ("sbd id=s sbd_device=/dev/sdx", "devices="),
    ],
)
def test_scripts_are_found_by_their_names_in_crmsh(hashell: Hashell, words: str, made: str) -> None:
    result = hashell("script", "verify", *words.split())
    assert result.code == 0 and made in result.out


def test_a_dry_run_changes_nothing_and_packages_are_not_installed(hashell: Hashell, cib_file: Path) -> None:
    before = cib_file.read_text()
    result = hashell("script", "run", "vip", "ip=192.0.2.7", "dry_run=yes", "install=true")
    assert result.code == 0 and "installs no packages" in result.err and cib_file.read_text() == before
    assert "cluster health" in hashell("script", "run", "health").err


def test_script_json_interface_answers_requests(hashell: Hashell, cib_file: Path) -> None:
    def ask(request: object) -> list[object]:
        return [json.loads(line) for line in hashell("script", "json", json.dumps(request)).out.splitlines()]

    listed = ask(["list"])
    assert listed[-1] == "end" and {"name", "shortdesc", "category"} == set(listed[0])  # type: ignore[call-overload]
    shown = ask(["show", "virtual-ip"])[0]
    assert "ip" in [p["name"] for p in shown["steps"][0]["parameters"] if p["required"]]  # type: ignore[index]
    values = {"id": "w", "virtual-ip": {"ip": "192.0.2.7"}}
    assert "192.0.2.7" in ask(["verify", "apache", values])[0]["text"]  # type: ignore[index]
    assert ask(["run", "virtual-ip", {}])[0]["rc"] == 1  # type: ignore[index]
    assert ask(["run", "virtual-ip", {"ip": "192.0.2.7"}])[0]["rc"] == 0  # type: ignore[index]
    assert 'value="192.0.2.7"' in cib_file.read_text()
    assert "not a JSON array" in hashell("script", "json", '["list"').err


def test_help_knows_topics_and_commands_of_any_level(hashell: Hashell) -> None:
    listed = hashell("help", "topics").out
    assert all(topic.name in listed for topic in TOPICS)
    assert "cib new NAME" in hashell("help", "shadows").out
    assert "ResourceSets" in hashell("help", "resourcesets").out
    assert "cluster start" in hashell("help", "start").out and "resource start" in hashell("help", "start").out
    assert "modgroup" in hashell("help", "Overview").out and "--regression" in hashell("help", "CommandLine").out
    assert "leave the shell" in hashell("help", "quit").out and "up one level" in hashell("help", "up").out
    assert hashell("help", "nothing-of-this-name").code == 1


@pytest.mark.parametrize("topic", [t for t in TOPICS if "\n    " in t.text], ids=lambda t: t.name)
def test_examples_in_help_topics_are_valid(hashell: Hashell, topic: object) -> None:
    text = "".join(line + "\n" for line in topic.text.split("\n") if line.startswith("    "))  # type: ignore[attr-defined]
    result = hashell("configure", stdin=text)
    assert result.code == 0 and "error" not in result.err


def test_ra_info_of_the_controller_shows_the_cluster_properties(hashell: Hashell) -> None:
    assert hashell("ra", "info", "pacemaker-controld").out == hashell("ra", "info", "cluster").out


def test_ra_info_of_the_fencer_shows_the_common_device_parameters(hashell: Hashell) -> None:
    shown = hashell("ra", "info", "pacemaker-fenced")
    names = [line.partition(" (")[0] for line in shown.out.splitlines() if line.startswith("pcmk_")]
    assert shown.code == 0 and {"pcmk_host_map", "pcmk_delay_base", "pcmk_off_retries"} <= set(names)
    taken = hashell(
        "configure",
        stdin="primitive f stonith:fence_embedded params "
        + " ".join(f"{name}=1" for name in names)
        + " meta target-role=Stopped\n",
    )
    assert "is not an option" not in taken.err


def test_crmsh_command_line_options_take_effect(
    hashell: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HASHELL_SCRIPTS", "")  # the option sets it
    own = tmp_path / "own"
    own.mkdir()
    (own / "mine.toml").write_text("summary = 'mine'\nabout = ''\ntext = 'tag mine a'\n")
    assert "mine" in hashell("--scriptdir", f"/nowhere;{own}", "script", "list", "names").out
    assert hashell(f"--scriptdir={own}", "script", "run", "mine").code == 0
    assert hashell("--opt", "core.sort_elements=no", "configure", "show", "mine").out == "tag mine a\n"
    assert hashell("-X", str(tmp_path / "profile"), "status", "simple").code == 0
    assert (tmp_path / "profile").stat().st_size


@pytest.mark.parametrize(
    ("words", "meant"),
    [
        ("cfg show a", "configure"),
        ("cf show a", "configure"),
        ("rsc locate a", "resource"),
        ("mt on a", "maintenance"),
        ("configure prp no-quorum-policy=stop", "property"),
        ("configure lctn l a 5: node1", "location"),
        ("si", "site"),
        ("sts", "status"),
    ],
)
def test_abbreviations_resolve_as_in_crmsh(hashell: Hashell, words: str, meant: str) -> None:
    """This holds even if a command that crmsh lacks also matches: `mt` could be monitor, and `si` simulate."""
    result = hashell(*words.split(), stdin="")
    assert result.code == 0 and f'is accepted as "{meant}"' in result.out + result.err


@pytest.mark.parametrize(
    ("words", "meant"),
    [
        ("node stanby node1", "standby"),
        ("resorce stop a", "resource"),
        ("resource stp a", "stop"),
        ("configure primtive b Dummy", "primitive"),
        ("configure show chnaged", "changed"),
    ],
)
def test_typo_is_never_executed(hashell: Hashell, cib_file: Path, words: str, meant: str) -> None:
    before = cib_file.read_text()
    for result in (hashell(*words.split()), hashell(stdin=words.replace("configure ", "configure\n") + "\n")):
        assert result.code != 0 and f"did you mean '{meant}'?" in result.err, result.err
    assert cib_file.read_text() == before


@pytest.mark.parametrize("words", ["resource stt a", "configure dlt a", "rseource status a", "nosuch"])
def test_ambiguous_or_unknown_abbreviation_is_refused(hashell: Hashell, words: str) -> None:
    assert hashell(*words.split()).code == 1


def test_xml_is_redacted_unless_it_is_saved(hashell: Hashell) -> None:
    hashell("resource", "param", "a", "set", "passwd", "sesame")
    for words in (["a"], []):
        shown = hashell("configure", "show", "xml", *words, "obscure:fak*").out
        assert '"******"' in shown and '"one"' not in shown and "sesame" not in shown
    assert "sesame" not in hashell("configure", "show", "xml").out
    assert "sesame" in hashell("configure", "save", "xml", "-").out


def test_a_node_attribute_keeps_its_case(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", stdin="colocation c inf: a web node-attribute=RackID")
    assert 'node-attribute="RackID"' in cib_file.read_text()


@pytest.mark.parametrize(("target", "count"), [("pattern:host", 110), ("attr:rack=", 10)])
def test_a_fencing_topology_may_have_many_targets(hashell: Hashell, cib_file: Path, target: str, count: int) -> None:
    levels = " ".join(f"{target}{number} f" for number in range(count))
    result = hashell("configure", stdin=f"primitive f stonith:fence_dummy\nfencing_topology {levels}")
    assert result.code == 0 and cib_file.read_text().count('index="1"') == count, result


def test_resetting_options_from_the_command_line_lasts(hashell: Hashell) -> None:
    hashell("options", "editor", "joe")
    assert "joe" in hashell("options", "show").out
    hashell("options", "reset")
    assert "joe" not in hashell("options", "show").out


def test_operations_refuses_unknown_names_in_a_file(hashell: Hashell) -> None:
    assert [hashell("resource", "operations", *names.split()).code for names in ("a node1", "z", "a z")] == [0, 1, 1]
