"""Options, batch, one-shot and exit codes."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from hashell.cli import PROGRAMS, main
from hashell.settings import NodeSettings
from hashell.shell.command_definitions.root import root_level
from hashell.shell.commands.toplevel import status
from tests.support.hashellcommand import Hashell


def test_single_command_is_committed(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("configure", "primitive", "p", "Dummy").code == 0
    text = cib_file.read_text()
    assert '<primitive id="p"' in text and 'epoch="6"' in text and 'num_updates="0"' in text


def test_keep_going_continues_after_an_error_and_fails(hashell: Hashell, cib_file: Path) -> None:
    result = hashell("--keep-going", "configure", stdin="primitive a Dummy\nbogus x\nprimitive b Dummy\n")
    assert result.code == 1
    assert "stdin:2" in result.err or "no such command" in result.err
    assert 'id="a"' in cib_file.read_text() and 'id="b"' in cib_file.read_text()


def test_script_file_is_executed(hashell: Hashell, tmp_path: Path) -> None:
    script = tmp_path / "s.crm"
    script.write_text("# a comment\nconfigure primitive p Dummy \\\n  op monitor interval=10\nresource stop p\n")
    assert hashell("-f", str(script)).code == 0
    assert "target-role=Stopped" in hashell("configure", "show", "p").out


def test_missing_script_is_exit_2(hashell: Hashell) -> None:
    result = hashell("-f", "nosuch.crm")
    assert result.code == 2 and "could not open nosuch.crm" in result.err


@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        (["--bogus"], 64, "'--bogus' is not an option"),
        (["-f"], 64, "needs a value"),
        (["-D", "pink", "status"], 64, "invalid -D value 'pink'"),
        (["-o", "x"], 64, "SECTION.NAME=VALUE"),
        (["cnofigure"], 1, "did you mean 'configure'"),
        (["configure", "rename", "a"], 64, "usage: rename OLD NEW"),
        (["configure", "show", "nosuch"], 1, "object nosuch does not exist"),
        (["resource", "start", "nosuch"], 1, "resource nosuch does not exist"),
        (["configure", "load", "frob", "x"], 64, "unknown method frob"),
        (["configure", "primitive", "p", "x=y"], 1, "an agent"),
        (["cluster", "start", "--embedded", "many"], 64, "not a number of nodes"),
    ],
)
def test_bad_input_is_one_message_with_a_remedy(hashell: Hashell, words: list[str], code: int, message: str) -> None:
    result = hashell(*words)
    assert (result.code, message in result.err) == (code, True), result.err
    assert "(" in result.err


def test_regression_mode_echoes_input_and_prefixes_are_accepted(hashell: Hashell) -> None:
    result = hashell("-R", "-f", "-", stdin="conf\nshow\nup\n")
    assert ".INP: show" in result.out and '"conf" is accepted as "configure"' in result.out
    assert "node 1: node1" in result.out


def test_unknown_target_node_is_refused(
    hashell: Hashell, cib_file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "embedded" / "node1").mkdir(parents=True)
    (tmp_path / "embedded" / "node1" / "settings.json").write_text(NodeSettings(name="node1").to_json())
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    monkeypatch.setenv("HASHELL_TALK_TO", "")
    before = cib_file.read_text()
    refused = hashell("-N", "node9", "configure", "primitive", "p", "Dummy")
    assert refused.code == 64 and "node9 is not a node of the cluster (nodes: node1)" in refused.err
    assert cib_file.read_text() == before
    assert hashell("-N", "node1", "configure", "primitive", "p", "Dummy").code == 0
    monkeypatch.delenv("CIB_file")
    monitor = hashell("-N", "node9", "monitor", "--once")
    assert monitor.code == 1 and "node9 is not a node of the cluster" in monitor.err


def test_file_that_is_not_a_cib_is_refused_and_unchanged(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text("hello")
    result = hashell("configure", "show")
    assert result.code == 65 and "is not a CIB" in result.err and cib_file.read_text() == "hello"


def test_crash_leaves_a_file_and_one_line(
    monkeypatch: pytest.MonkeyPatch, cib_file: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    from hashell.cli import main

    def broken(session: object, words: list[str]) -> None:
        raise RuntimeError("oops")

    monkeypatch.setattr(status, "status", broken)
    assert main(["status"]) == 70
    captured = capsys.readouterr().err
    files = list((tmp_path / ".cache" / "hashell" / "crash").iterdir())
    assert len(captured.splitlines()) == 1 and str(files[0]) in captured
    assert "RuntimeError: oops" in files[0].read_text()


def test_diagnostics_are_available_as_json(hashell: Hashell) -> None:

    result = hashell("--output-as=json", "configure", "show", "nosuch")
    assert json.loads(result.err)["code"] == "H211"


def test_navigation_commands_change_the_level(hashell: Hashell) -> None:
    result = hashell(stdin="resource\nls\ncd ../configure\nls\nup\nquit\nstatus\n")
    assert "cleanup" in result.out and "rsc_defaults" in result.out and "Node List" not in result.out
    assert result.code == 0


def test_options_are_kept_and_used(hashell: Hashell, tmp_path: Path) -> None:
    assert hashell("-f", "-", stdin="options set check-mode relaxed\noptions save\n").code == 0
    assert (tmp_path / ".config/hashell/hashell.conf").read_text() == "[core]\ncheck_mode = relaxed\n\n"
    result = hashell("configure", "primitive", "b", "ocf:none:None")
    assert result.code == 0 and "warning" in result.err
    assert hashell("-o", "core.check_mode=strict", "configure", "primitive", "c", "ocf:none:None").code == 1
    assert hashell("options", "show").out == "core.check_mode = relaxed\n"


def test_a_single_command_keeps_its_option(hashell: Hashell) -> None:
    assert hashell("options", "check-mode", "relaxed").code == 0
    assert hashell("options", "set", "sort-elements", "no").code == 0
    assert hashell("options", "show").out.splitlines() == ["core.sort_elements = no", "core.check_mode = relaxed"]
    assert hashell(stdin="options wait yes\n").code == 0  # a script sets its own
    assert "wait" not in hashell("options", "show").out


def test_damaged_options_file_gives_only_a_warning(hashell: Hashell, tmp_path: Path) -> None:
    path = tmp_path / ".config/hashell/hashell.conf"
    path.parent.mkdir(parents=True)
    for text in ("no section\n", "[core]\ncheck_mode = odd\n", "[core]\nnosuch = 1\n"):
        path.write_text(text)
        result = hashell("configure", "show")
        assert result.code == 0 and "warning" in result.err and "node 1: node1" in result.out


def test_command_output_is_wrapped_in_a_json_or_xml_document(hashell: Hashell) -> None:
    from xml.etree import ElementTree

    hashell("configure", "primitive", "p", "Dummy")
    shown = json.loads(hashell("--output-as=json", "resource", "locate", "p").out)
    assert shown.pop("resources") == [{"id": "p", "nodes": [], "promoted": [], "lost": False}]
    assert shown == {"command": "resource locate", "code": 0, "lines": ["resource p is NOT running"]}
    root = ElementTree.fromstring(hashell("configure", "show", "p", "--output-as=xml").out)
    assert root.get("command") == "configure show" and [line.text for line in root] == ["primitive p Dummy"]
    assert "board" not in hashell("status", "--output-as=json").out and "nodes" in json.loads(
        hashell("status", "--output-as=json").out
    )


def test_command_that_documents_output_formats_declares_them() -> None:
    """`cluster join` reads the votes of the others from `corosync status --output-as=json`."""
    commands = [command for _, level in root_level().walk() for command in level.commands]
    offering = [command for command in commands if "[--output-as=" in command.help]
    assert offering and [command.name for command in offering if not command.formats_output] == []


def test_debug_says_how_long_each_line_took(hashell: Hashell) -> None:
    assert "OK after" in hashell("-d", "configure", "show").out


@pytest.mark.parametrize("program", sorted(PROGRAMS))
def test_every_program_has_help(program: str, capsys: pytest.CaptureFixture[str]) -> None:
    try:
        code = main([program, "--help"])
    except SystemExit as ended:  # argparse ends so
        code = int(ended.code or 0)
    assert code == 0 and capsys.readouterr().out.lower().startswith("usage: ")


@pytest.mark.parametrize(("revision", "further"), [("g1a2b3c4d", ["build g1a2b3c4d"]), ("", [])])
def test_the_version_names_a_known_build(
    hashell: Hashell, monkeypatch: pytest.MonkeyPatch, revision: str, further: list[str]
) -> None:
    monkeypatch.setattr("hashell.buildinfo.read_revision", lambda: revision)
    assert hashell("--version").out.splitlines()[1:] == further


@pytest.mark.parametrize("program", [*sorted(PROGRAMS), "serve token", "serve token create"])
def test_help_describes_every_program(hashell: Hashell, monkeypatch: pytest.MonkeyPatch, program: str) -> None:
    monkeypatch.setenv("PYTHON_COLORS", "1")  # as on a terminal, where argparse uses colours since Python 3.14
    result = hashell("help", *program.split())
    assert result.code == 0 and result.out.startswith((f"{program}: ", f"usage: hashell {program} [-h]"))


def test_help_rejects_an_unknown_subcommand_of_a_program(hashell: Hashell) -> None:
    result = hashell("help", "serve", "bogus")
    assert result.code != 0 and "no such command" in result.err


def test_the_top_level_help_names_every_program(hashell: Hashell) -> None:
    assert set(PROGRAMS) <= set(hashell("help").out.split())


@pytest.mark.parametrize(("program", "option"), [("simulate", "--xml-file"), ("monitor", "--once"), ("demo", "--stop")])
def test_help_of_a_program_inside_the_shell_lists_its_options(hashell: Hashell, program: str, option: str) -> None:
    result = hashell(stdin=f"{program} --help\n")
    assert result.code == 0 and option in result.out and "for the options" not in result.out


def test_node_show_has_fields_in_json(hashell: Hashell) -> None:
    hashell("node", "attribute", "node2", "set", "rack", "7")
    nodes = json.loads(hashell("--output-as=json", "node", "show", "node2").out)["nodes"]
    assert nodes == [{"name": "node2", "id": "2", "state": None, "attributes": {"rack": "7"}, "utilization": {}}]


def test_caret_allows_for_wide_characters(hashell: Hashell) -> None:
    source, caret = hashell("check", "-", stdin="primitive p Dummy description=数据库 'x").err.splitlines()[1:3]
    assert caret.index("^") == source.index("'") + 3


@pytest.mark.parametrize(
    ("script", "command"),
    [("property resource-stickiness=100", "rsc_defaults"), ("primitive p Dummy\nprimitive p Stateful", "`undo`")],
)
def test_common_mistake_names_its_remedy(hashell: Hashell, script: str, command: str) -> None:
    assert command in hashell("configure", stdin=script).err
