"""Syntax highlighting at the prompt: word kinds, errors with their messages, and incomplete input."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from lxml import etree

from hashell.authoring.completion_cache import CompletionCache, Snapshot
from hashell.authoring.highlighting import first_error_span, paint, statement_spans
from hashell.grammar.configuration import Configuration
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Level
from hashell.shell.highlight import highlight_spans
from hashell.shell.interactive import PromptReader, render_toolbar
from hashell.shell.session import Session
from tests.support.hashellcommand import Hashell

SETUP = "primitive web ocf:hashell:webserver port=8080\nprimitive db Dummy\nprimitive x Dummy\ngroup g x\n"


@pytest.fixture
def knowledge(hashell: Hashell, cib_file: Path) -> Iterator[CompletionCache]:
    """Provide a completion cache that is filled directly, without its thread."""
    assert hashell("configure", stdin=SETUP).code == 0
    reader = PromptReader(Session())
    made = CompletionCache(lambda: reader, lambda: None)
    for job in (("cib", ""), ("agents", ""), ("info", "ocf:hashell:webserver")):
        made.load_item(reader, *job)
    yield made
    reader.close()


def level(name: str) -> list[Level]:
    """Return the levels from the top to the named one."""
    root = root_level()
    return [root, *filter(None, [root.level(name)])]


def fault(knowledge: CompletionCache, where: str, text: str) -> tuple[str, str] | None:
    """Return the marked word and its message, or None."""
    found = first_error_span(highlight_spans(text, level(where), knowledge))
    return (text[found.start : found.end], found.message) if found else None


@pytest.mark.parametrize(
    ("where", "text", "word", "message"),
    [
        ("", "confgure show", "confgure", "did you mean 'configure'?"),
        ("", "resource stop nosuch ", "nosuch", "does not exist"),
        ("", "resource meta web put ", "put", "not one of set, delete, show"),
        ("", "node standby web ", None, ""),
        ("configure", "group new web nosuch ", "nosuch", "does not exist"),
        ("configure", "primitive web Dummy ", "web", "already"),
        ("configure", "location l web inf: node9 ", "node9", "no node node9"),
        ("configure", "location l web inf node1 ", "inf", ""),
        ("configure", "primitive n ocf:hashell:webserver prot=1 op monitor ", "prot=1", "did you mean 'port'?"),
        ("configure", "primitive n Dummy \\\n  parms a=1 x", "parms", ""),
        ("configure", "colocation c inf: web:Promted db ", "web:Promted", ""),
        ("configure", "order o Mandatory: web gone ", "gone", "does not exist"),
        ("configure", "primitive n Dummy op monitor interval=abc ", "interval=abc", "expected a duration"),
        ("configure", "primitive n Dummy op monitor interval=5s timeout=soon ", "timeout=soon", "expected a duration"),
        ("configure", "primitive n Dummy op monitor interval=5s on-fail=maybe ", "on-fail=maybe", "expected ignore"),
        ("configure", "primitive n Dummy meta is-managed=hm ", "is-managed=hm", "true or false"),
        ("configure", "primitive n ocf:hashell:webserver port=80a op monitor ", "port=80a", "a number from 1 to 65535"),
        ("configure", "monitor web 10s:soon ", "10s:soon", "expected a duration"),
        ("configure", "op_defaults timeout=soon ", "timeout=soon", "expected a duration"),
        ("configure", "primitive n Dummy op monitor interval=a", None, ""),
    ],
)
def test_faults_are_marked_where_they_are(
    knowledge: CompletionCache, where: str, text: str, word: str | None, message: str
) -> None:
    found = fault(knowledge, where, text)
    assert (found[0] if found else None) == word, found
    assert found is None or message in found[1]


@pytest.mark.parametrize(
    "text",
    [
        "",
        "prim",
        "primitive",
        "primitive n",
        "primitive n Dum",
        "primitive n Dummy op ",
        "primitive n Dummy op moni",
        "group new we",
        "group new ",
        "location l web inf",
        "location l web inf: ",
        "location l web inf: nod",
        'primitive n Dummy params state="/tmp/a b',
        "colocation c inf: web ",
        "order o web",
        "resource:",
        "show web",
        "# a comment",
        "property stonith-en",
        "primitive n Dummy \\\n",
        "rsc_ticket t T: we",
    ],
)
def test_incomplete_input_is_not_marked(knowledge: CompletionCache, text: str) -> None:
    found = fault(knowledge, "configure", text)
    assert found is None or text == "resource:", found


def test_misspelt_agent_is_marked_only_after_its_lookup(knowledge: CompletionCache) -> None:
    text = "primitive n ocf:hashell:webservr "
    assert fault(knowledge, "configure", text) is None
    reader = PromptReader(Session())
    knowledge.load_item(reader, "info", "ocf:hashell:webservr")
    reader.close()
    word, message = fault(knowledge, "configure", text) or ("", "")
    assert word == "ocf:hashell:webservr" and "did you mean 'ocf:hashell:webserver'?" in message


def test_words_are_classified_by_kind(knowledge: CompletionCache) -> None:
    text = "configure primitive n Dummy params state=/a op monitor interval=10s"
    kinds = {text[s.start : s.end]: s.kind for s in highlight_spans(text, level(""), knowledge)}
    assert kinds == {
        "configure": "level",
        "primitive": "command",
        "n": "id",
        "Dummy": "",
        "params": "keyword",
        "state": "name",
        "/a": "value",
        "op": "keyword",
        "monitor": "",
        "interval": "name",
        "10s": "value",
    }
    text = "location l web 100: node1"
    kinds = {text[s.start : s.end]: s.kind for s in highlight_spans(text, level("configure"), knowledge)}
    assert kinds["web"] == "reference" and kinds["100:"] == "score" and kinds["node1"] == "node"


def test_painting_keeps_every_character(knowledge: CompletionCache) -> None:
    for text in ("", "configure \\\n  show", "# c\nprimitive n Dummy \\\n x=1", "group g2 nosuch  "):
        assert "".join(piece for _, piece in paint(text, highlight_spans(text, level(""), knowledge), str)) == text


def test_pasted_lines_are_each_checked_at_their_own_level(knowledge: CompletionCache) -> None:
    assert fault(knowledge, "", "configure\nprimitive n Dummy\ngroup h n2 web\n") == ("n2", "n2 does not exist")


def test_keystroke_causes_no_io(knowledge: CompletionCache, monkeypatch: pytest.MonkeyPatch) -> None:
    """With all I/O disabled, the candidates, marks and toolbar are the same."""
    from hashell.shell.completion import complete

    def closed(*args: object, **kwargs: object) -> None:
        raise AssertionError("a key waits for I/O")

    root = root_level()
    lines = [
        "resource move we",
        "configure primitive p ocf:hashell:webserver po",
        "node standby ",
        "configure load upd",
        "configure load update ",
        "cib use ",
        "configure primitive p ",
        "script run ",
        "history session load ",
    ]
    before = [complete(knowledge, root, root, line) for line in lines]
    for place in (
        "pathlib.Path.open",
        "pathlib.Path.iterdir",
        "pathlib.Path.glob",
        "socket.socket.connect",
        "os.scandir",
        "os.listdir",
        "subprocess.Popen",
        "hashell.client.cib_file.CibFile.read",
    ):
        monkeypatch.setattr(place, closed)
    assert [complete(knowledge, root, root, line) for line in lines] == before
    assert before[0] and before[1] and before[2]
    assert fault(knowledge, "", "resource stop nosuch ") is not None
    assert render_toolbar(knowledge.snapshot, 0, "", 80)


def test_toolbar_fits_the_width_and_keeps_urgent_items() -> None:
    cib = Configuration(etree.fromstring("<cib><configuration/></cib>"))
    seen = Snapshot(cib, "a-long-name-of-a-cluster", "node1", live=True, nodes=3, online=2, problems=4)
    assert render_toolbar(seen, 0, "", 200)[-1][1] == "4 problems: status"
    assert render_toolbar(seen, 0, "", 200, top=False)[-1][1] == "4 problems"  # there is no `status` at other levels
    for columns in (200, 80, 40, 20):
        text = "".join(piece for _, piece in render_toolbar(seen, 3, "", columns))
        assert "NO quorum" in text and (len(text) <= columns or columns == 20)
    assert "DC node1" in "".join(piece for _, piece in render_toolbar(seen, 3, "", 200))
    assert "node2 may be serving" in [text for _, text in render_toolbar(replace(seen, unseen="node2"), 3, "", 80)]
    assert len("".join(p for _, p in render_toolbar(seen, 3, "x" * 300, 80))) == 80


def test_common_fence_device_parameters_are_not_marked(
    knowledge: CompletionCache, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(knowledge, "parameters", lambda agent: {})
    device = "primitive f stonith:fence_embedded pcmk_host_list=n1 pcmk_off_timeout=9s "
    assert fault(knowledge, "configure", device) is None
    assert fault(knowledge, "configure", f"{device}plog=1 ") == (
        "plog=1",
        "stonith:fence_embedded has no parameter plog",
    )


@pytest.mark.parametrize(
    "paste",
    [
        "primitive d2 Dummy\ngroup g2 db d2\norder o1 web g2\n",
        "primitive d2 Dummy\ncommit\nresource stop d2\nwhy d2\nstatus\n",
        "node 4: node4\nlocation l db 5: node4\n",
        "primitive vm Dummy meta remote-node=guest\nlocation l db 5: guest\n",
        "delete db\nprimitive db Dummy\n",
        "rename db d2\nlocation l d2 5: node1\n",
        "load update more.crm\nlocation l d2 5: node1\n",
        "up\nnode standby node1\ncd resource\nstop db\n",
        "up\ncfg show db\n",
    ],
)
def test_a_valid_paste_is_not_marked(knowledge: CompletionCache, paste: str) -> None:
    assert fault(knowledge, "configure", paste) is None


@pytest.mark.parametrize("paste", ["primitive d3 Dummy\ngroup g2 d2\n", "group g2 d2\nprimitive d2 Dummy\n"])
def test_a_paste_that_uses_an_undefined_name_is_marked(knowledge: CompletionCache, paste: str) -> None:
    assert fault(knowledge, "configure", paste) == ("d2", "d2 does not exist")


def test_edited_statements_may_refer_to_each_other_in_any_order(knowledge: CompletionCache) -> None:
    assert first_error_span(statement_spans("group g2 d2\nprimitive d2 Dummy\n", knowledge)) is None
    assert first_error_span(statement_spans("group g2 d2\nprimitive d3 Dummy\n", knowledge)) is not None
