"""Options are declared in the command table, parsed in one place and offered by completion."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from lxml import etree

from hashell.shell import commands
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_options import Option, OptionError, parse_arguments
from hashell.shell.command_table import iter_unique_levels
from hashell.shell.command_traits import classify_command
from hashell.shell.global_options import parse_options
from tests.support.hashellcommand import Hashell

OPTIONS = (Option("-y --yes", ""), Option("-n --name", "", "NAME"), Option("--nodes", "", "N", implied="3"))


@pytest.mark.parametrize(
    "line", ["-y -n x a b", "-yn x a b", "a -ynx b", "a --yes b --name=x", "--ye --na x a b", "--yes=1 -n=x -- a b"]
)
def test_spellings_are_equivalent(line: str) -> None:
    given = parse_arguments(OPTIONS, line.split())
    assert (given, given.options) == (["a", "b"], [("--yes", ""), ("--name", "x")])


@pytest.mark.parametrize("value", ["-y", "--", "", "-p 22", "a=b", "-5"])
def test_a_value_can_be_any_text(value: str) -> None:
    for words in (["-n", value], [f"--name={value}"], ["--na", value]):
        assert parse_arguments(OPTIONS, words).options == [("--name", value)]


def test_an_optional_value_can_be_omitted() -> None:
    assert parse_arguments(OPTIONS, ["--nodes", "-y", "--nodes", "5"]).values("--nodes") == ["3", "5"]


@pytest.mark.parametrize("word", ["-x", "-yx", "--n", "-n", "--yes=no", "-5"])
def test_invalid_options_are_rejected(word: str) -> None:
    with pytest.raises(OptionError):
        parse_arguments(OPTIONS, [word])


def test_lenient_commands_keep_arguments_that_begin_with_a_dash() -> None:
    words = ["-INFINITY", "--", "-yes", "--na"]
    given = parse_arguments(OPTIONS, [*words, "-y"], strict=False)
    assert given == words and given.has("--yes")


def test_global_options_combine_and_end_at_the_command() -> None:
    parsed = parse_options(["-Fwc", "test", "cluster", "init", "-n", "x", "--output-as", "json"])
    assert not isinstance(parsed, int)
    options, _, words = parsed
    assert (options.force, options.wait, options.shadow, options.form) == (True, True, "test", "json")
    assert words == ["cluster", "init", "-n", "x"] and not options.decline


def test_the_format_in_a_script_line_applies_to_that_line_only(hashell: Hashell) -> None:
    script = "node show --output-as json node1\nnode show nosuch --output-as=json\nnode show node2\n"
    result = hashell("--keep-going", stdin=script)
    document, end = json.JSONDecoder().raw_decode(result.out)
    assert document["command"] == "node show" and result.out[end:].strip().startswith("node2")
    assert json.loads(result.err)["severity"] == "error"


def test_a_stored_value_may_look_like_the_format_option(hashell: Hashell, cib_file: Path) -> None:
    assert hashell(stdin="node attribute node1 set flags --output-as=xml\n").code == 0
    assert 'value="--output-as=xml"' in cib_file.read_text()


def test_an_abbreviated_option_is_confirmed_like_the_full_one() -> None:
    assert (
        classify_command(["cluster", "stop", "--al"]).grave
        == classify_command(["cluster", "stop", "--all"]).grave
        != ""
    )


def complete(hashell: Hashell, line: str) -> set[str]:
    return {row.partition("\t")[0] for row in hashell("_complete", f"hashell {line}").out.splitlines()}


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("--out", "--output-as"),
        ("--output-as ", "json"),
        ("-Fw node standby -y ", "node2"),
        ("node attribute -y ", "node2"),
        ("resource status --output-as=j", "--output-as=json"),
        ("cluster init -yt ", "udpu"),
        ("cluster migrate --to=", "--to=pacemaker"),
        ("report -n ", "node1"),
        ("status --in", "--inactive"),
        ("monitor --w", "--web"),
        ("simulate --su", "--survive"),
        ("exporter --h", "--help"),
        ("demo --h", "--help"),
    ],
)
def test_completion_knows_options_and_their_values(hashell: Hashell, line: str, expected: str) -> None:
    assert expected in complete(hashell, line)


def test_every_option_in_a_usage_line_is_completed(hashell: Hashell) -> None:
    for path, level in iter_unique_levels(root_level()):
        for command in level.commands:
            documented = set(re.findall(r"(?<=[ \[|])--?[A-Za-z][\w-]*", command.help.partition("\n\n")[0]))
            if documented and not command.statement:
                line = " ".join((*path, command.name, "-"))
                assert documented <= complete(hashell, line), line


def test_no_handler_looks_for_an_option_among_its_positional_arguments() -> None:
    pattern = re.compile(r'"--?[A-Za-z][\w-]*" (not )?in words\b')
    assert not [path.name for path in Path(commands.__file__).parent.rglob("*.py") if pattern.search(path.read_text())]


@pytest.mark.parametrize(
    ("typed", "stored"),
    [('"ab"', "ab"), ("'ab'", "ab"), ("'\"ab\"'", '"ab"'), ("a b", "a b"), ("it's", "it's"), ('["a"]', '["a"]')],
)
def test_surrounding_quotes_of_an_argument_value_are_removed_once(
    hashell: Hashell, cib_file: Path, typed: str, stored: str
) -> None:
    assert hashell("configure", "node", "node1", "attributes", f"note={typed}").code == 0
    assert hashell("node", "attribute", "node2", "set", "note", typed).code == 0
    assert etree.parse(cib_file).xpath("//nvpair[@name='note']/@value") == [stored, stored]
