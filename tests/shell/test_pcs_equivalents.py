"""A pcs command is answered with its equivalent, and is never run as a similar command."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from hashell.shell.command_traits import classify_command
from hashell.shell.pcs_equivalents import EQUIVALENTS
from tests.support.hashellcommand import CIB, Hashell, parse_words


@pytest.mark.parametrize(
    ("line", "equivalent"),
    [
        ("resource disable web", "resource stop web"),
        ("resource enable web --wait", "resource start RESOURCE"),
        ("pcs resource disable web", "resource stop web"),
        ("resource debug-start web", "maintenance action web start"),
        ("pcs resource delete web", "resource delete web"),
        ("resource remove web", "resource delete web"),
        ("stonith status", "resource status"),
        ("stonith", "resource status"),
        ("node unstandby node1", "node online node1"),
        ("node unmaintenance node1", "node ready node1"),
        ("cluster node remove node1", "cluster remove node1"),
        ("constraint", "configure show"),
        ("constraint order remove web", "configure delete ID"),
        ("resource op add web monitor interval=5s", "configure edit RESOURCE"),
        ("resource failcount reset web", "resource cleanup web"),
        ("resource meta web priority=5", "resource meta RESOURCE set NAME VALUE"),
        ("node attribute node1 rack=7", "node attribute NODE set NAME VALUE"),
        ("status --full", "status full"),
    ],
)
def test_the_hint_is_the_equivalent(hashell: Hashell, cib_file: Path, line: str, equivalent: str) -> None:
    result = hashell(*line.split())
    assert result.code != 0 and f"`hashell {equivalent}`" in result.err
    assert cib_file.read_text() == CIB


@pytest.mark.parametrize(("line", "equivalent"), [("disable web", "stop web"), ("stonith status", "status")])
def test_no_similar_command_is_offered_inside_a_level(hashell: Hashell, line: str, equivalent: str) -> None:
    fields = json.loads(hashell("--output-as=json", stdin=f"resource\n{line}\n").err)["fields"]
    assert (fields["equivalent"], fields["near"], fields["elsewhere"]) == (f"resource {equivalent}", "", [])


def test_the_opposite_of_a_command_is_not_taken_for_a_typo(hashell: Hashell) -> None:
    assert "'fence'" not in hashell("node", "unfence", "node1").err


def test_every_equivalent_is_a_valid_command(hashell: Hashell) -> None:
    for line in EQUIVALENTS.values():
        if line.startswith("help "):
            assert hashell(*line.split()).code == 0, line
            continue
        meaning = classify_command(line.split())
        assert meaning.name and line.startswith(meaning.name), line
        parse_words(meaning.name, list(meaning.arguments))


@pytest.mark.parametrize("word", ["de", "dt", "dee", "det", "dte"])
def test_an_abbreviation_of_demote_does_not_delete(word: str) -> None:
    assert classify_command(["resource", word, "web"]).name == "resource demote"


def test_misuse_of_a_command_that_pcs_also_has_gives_its_usage(hashell):
    assert "usage: delete RESOURCE" in hashell("resource", "delete", "a", "b").err
