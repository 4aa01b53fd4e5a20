"""Remedies keep their arguments as data, and advice renders them for any front end."""

from __future__ import annotations

import subprocess
from copy import deepcopy

import pytest

from hashell.grammar.tokenizer import logical_lines, split_words
from hashell.model.hints import Advice, Remedy
from hashell.model.text.typed_json import from_json, to_json

NAMES = ["web", "nœud", "two words", "it's", 'a"b', "a\\b", "#health", "$HOME", "a;b", "a`b", "{}", "*", ""]


@pytest.mark.parametrize("name", NAMES)
def test_argument_is_one_word_in_hashell_and_in_a_posix_shell(name: str) -> None:
    remedy = Remedy("node attribute", name, "delete", "zone")
    words = ("node", "attribute", name, "delete", "zone")
    (line,) = logical_lines(remedy, "")
    printed = subprocess.check_output(["sh", "-c", f"printf '%s\\n' {remedy}"], text=True)
    assert remedy.words == tuple(word.text for word in split_words(line)) == tuple(printed.splitlines()) == words


@pytest.mark.parametrize("name", NAMES)
def test_value_in_a_template_is_an_argument_only_between_backticks(name: str) -> None:
    advice = Advice("on {}, run `configure property zone={}` or `why {}`", name, name, name)
    assert [each.words for each in advice.remedies] == [("configure", "property", f"zone={name}"), ("why", name)]
    assert advice.render(lambda remedy: remedy.words[0]) == f"on {name}, use configure or why"


def test_main_remedy_survives_further_steps() -> None:
    start = Remedy("cluster start", "n1")
    advice = Advice("`why {}` shows details, and {} starts it", "n1", start, lead=": ") + ", unlike `status`"
    assert advice.remedy == Advice("see `help Quorum`; {}", advice).remedy == start
    assert advice.remedies == ["why n1", start, "status"]
    assert advice.after("offline") == f"offline: {advice}"


def test_text_of_a_diagnostic_is_kept_as_written() -> None:
    text = 'replace {} with `configure primitive p stonith:AGENT params a="b c" …`, or `it\'s open`'
    advice = Advice(text)
    assert advice == advice.after("").removeprefix("; ") == text
    assert advice.remedy.words[-2:] == ("a=b c", "…")


def test_no_advice_leaves_the_message_alone() -> None:
    assert Advice().after("offline") == "offline" and not Advice("wait").remedy


def test_copy_and_json_keep_the_arguments() -> None:
    advice = Advice("run `node online {}`", "it's n1")
    for copy in (deepcopy(advice), from_json(Advice, to_json(advice))):
        assert copy == advice and copy.remedy.words == ("node", "online", "it's n1")
