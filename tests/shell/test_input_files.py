"""Encodings, pasted characters and limits, by every route that a crm script can take."""

import io
import random
from pathlib import Path

import pytest

from hashell.cli import main
from hashell.grammar.editable_cib import Cib
from hashell.model.text import input_limits as limits
from hashell.model.text.input_limits import MAX_ERRORS, MAX_LINES, MAX_STATEMENT_LENGTH, InputTooLarge, read_stream
from hashell.shell import batch_mode
from hashell.shell.session import Session
from tests.support.hashellcommand import CIB, Hashell

DUMMY = "primitive a ocf:pacemaker:Dummy"
TEXT = f'# café\n{DUMMY} \\\n  params fake="x y"\ngroup g a\n'
ROUTES = ("-f in.crm configure", "configure", "configure load update in.crm", "configure load update -", "edit")


def feed(route: str, data: bytes, monkeypatch: pytest.MonkeyPatch) -> int:
    Path("in.crm").write_bytes(data)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(data)))
    if route != "edit":
        return main(route.split())
    monkeypatch.setenv("VISUAL", "cp in.crm")
    session = Session()
    session.terminal = session.options.yes = True
    try:
        return batch_mode.run_arguments(session, ["configure", "edit", "type:primitive"])[0]
    finally:
        session.close()


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize(
    ("encoding", "newline"), [("utf-8-sig", "\n"), ("utf-16", "\r\n"), ("utf-8", "\r"), ("latin-1", "\n")]
)
def test_script_is_read_in_every_encoding(
    cib_file: Path, monkeypatch: pytest.MonkeyPatch, route: str, encoding: str, newline: str
) -> None:
    assert feed(route, TEXT.replace("\n", newline).encode(encoding), monkeypatch) == 0
    assert 'value="x y"' in cib_file.read_text() and '<group id="g"' in cib_file.read_text()


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize(
    ("value", "name"),
    [("\u201d/a\u2033".encode(), "U+201D"), ('\u201ca"'.encode(), "U+201C"), ("\u200ba".encode(), "U+200B"),
     (b"\x1b[0m", "U+001B"), (b"\xe9", "0xE9")],
)  # fmt: skip
def test_pasted_characters_are_named(
    cib_file: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    route: str,
    value: bytes,
    name: str,
) -> None:
    assert feed(route, f"{DUMMY} \\\n  params fake=".encode() + value, monkeypatch) == 1
    errors = capsys.readouterr().err
    assert name in errors and ":2:15: error" in errors and "\x1b" not in errors
    assert cib_file.read_text() == CIB


@pytest.mark.parametrize("value", ["a\u200bb", "\u201ca\u201d", "a\rb", "a\u00a0b"])
def test_quoted_characters_are_reported_and_survive_saving(hashell: Hashell, cib_file: Path, value: str) -> None:
    result = hashell("configure", stdin=f'{DUMMY} params fake="{value}"\n')
    assert result.code == 0 and "U+" in result.err
    before = hashell("configure", "show").out
    cib_file.write_text(CIB)
    assert hashell("configure", "load", "update", "-", stdin=before).code == 0
    assert hashell("configure", "show").out == before and "\u240d" not in before


@pytest.mark.parametrize(
    "command", ["node attribute node1", "node status-attr node1", "resource meta a", "resource param a"]
)
def test_an_escape_in_an_argument_is_refused(hashell: Hashell, command: str) -> None:
    hashell("configure", *DUMMY.split())
    result = hashell(*command.split(), "set", "fake", "a\x1b[0m")
    assert result.code == 1 and "U+001B" in result.err


def test_an_invisible_character_in_a_command_is_named(hashell: Hashell) -> None:
    assert "U+200B" in hashell(stdin="\u200bstatus").err


def test_a_carriage_return_is_shown_as_a_sign(hashell: Hashell) -> None:
    hashell("node", "attribute", "node1", "set", "z", "a\rb")
    assert "a\u240db" in hashell("node", "show").out


@pytest.mark.parametrize(
    ("words", "stored"),
    [(['fake="ab"'], "ab"), (["fake='a", "b'"], "a b"), (["fake=it's"], "it's"), (['fake=a "b"'], "a &quot;b&quot;")],
)
def test_quotes_in_arguments_are_interpreted(hashell: Hashell, cib_file: Path, words: list[str], stored: str) -> None:
    assert hashell("configure", *DUMMY.split(), "params", *words).code == 0
    assert f'value="{stored}"' in cib_file.read_text()


def test_fmt_keeps_the_bytes_of_legacy_comments(hashell: Hashell) -> None:
    Path("f").write_bytes(b"# caf\xe9\ngroup  g a\n")
    assert hashell("fmt", "f").code == 0 and Path("f").read_bytes() == b"# caf\xe9\ngroup g a\n"


@pytest.mark.parametrize("command", ["check", "fmt", "-f", "configure load update"])
def test_unrelated_file_is_refused_after_a_limited_number_of_errors(
    hashell: Hashell, cib_file: Path, command: str
) -> None:
    start = "" if "load" in command else "configure\n"  # `load` refuses a script with a single error
    Path("log").write_text(f"{start}{DUMMY}\n" + "Jan 1 00:00:00 node1 kernel: link up\n" * 5000)
    result = hashell("--keep-going", *command.split(), "log")
    assert result.code and result.err.count("error:") == MAX_ERRORS + 1 and cib_file.read_text() == CIB


@pytest.mark.parametrize(
    "command",
    ["check", "-f", "configure load update", "configure load xml update", "from-keepalived", "simulate -x", ""],
)
def test_a_huge_file_is_refused(hashell: Hashell, monkeypatch: pytest.MonkeyPatch, command: str) -> None:
    with open("big", "wb") as file:
        file.truncate(3 << 30)
    if not command:
        monkeypatch.setenv("CIB_file", "big")
    result = hashell(*command.split(), "big") if command else hashell("status")
    Path("big").unlink()
    assert result.code and "MiB" in result.err


def wrap_resources(xml: str) -> str:
    return f"<cib><configuration><resources>{xml}</resources></configuration></cib>"


@pytest.mark.parametrize("command", ["check {}", "-f {}", "configure load update {}", "apply {}", "fmt {}"])
@pytest.mark.parametrize(
    ("line", "count", "limit"),
    [
        (f"{DUMMY}\n", limits.MAX_STATEMENTS + 1, limits.MAX_STATEMENTS),
        ("tag t" + " a" * 98 + "\n", limits.MAX_WORDS // 100 + 1, limits.MAX_WORDS),
        ("x eq 1 and \\\n", limits.MAX_STATEMENT_WORDS // 4, limits.MAX_STATEMENT_WORDS),
    ],
    ids=["statements", "words", "rule"],
)
def test_text_with_too_many_objects_is_refused(hashell: Hashell, command, line, count, limit) -> None:
    Path("big.crm").write_text(line * count)
    result = hashell(*command.format("big.crm").split())
    assert result.code and "big.crm" in result.err and f"{limit:,}" in result.err


@pytest.mark.parametrize(
    "command", ["configure load xml update {}", "simulate -x {}", "cib cibstatus load {}", "CIB_file"]
)
@pytest.mark.parametrize(
    ("build", "limit"),
    [
        (lambda: "<a/>" * limits.MAX_XML_TAGS, limits.MAX_XML_TAGS),
        (lambda: '<primitive id="a"/>' * (limits.MAX_STATEMENTS + 1), limits.MAX_STATEMENTS),
        (lambda: "<rule>" * 1500 + "</rule>" * 1500, 250),
        (lambda: "<a " + " ".join(f'a{n}=""' for n in range(2001)) + "/>", limits.MAX_ELEMENT_ATTRIBUTES),
    ],
    ids=["tags", "objects", "levels", "attributes"],
)
def test_xml_past_a_limit_is_refused(hashell: Hashell, monkeypatch, command, build, limit) -> None:
    Path("big.xml").write_text(wrap_resources(build()))
    if command == "CIB_file":
        monkeypatch.setenv("CIB_file", "big.xml")
        command = "configure show"
    result = hashell(*command.format("big.xml").split())
    assert result.code and "big.xml" in result.err and f"limit of {limit:,}" in result.err


@pytest.mark.parametrize(
    ("content", "cause"),
    [(b"a = " + b"[" * 200_000, "nested"), (b"# \xfc", "UTF-8"), (bytes(limits.MAX_SETTINGS_BYTES + 1), "1 MiB")],
    ids=["nested", "latin-1", "large"],
)
def test_wrong_wizard_file_is_refused(hashell: Hashell, monkeypatch, tmp_path, content, cause) -> None:
    (tmp_path / "own.toml").write_bytes(content)
    monkeypatch.setenv("HASHELL_SCRIPTS", str(tmp_path))
    result = hashell("script", "show", "own")
    assert result.code and "own.toml" in result.err and cause in result.err


@pytest.mark.parametrize("values", ["[" * 50_000, '{"a":' * 100 + "1" + "}" * 100], ids=["arrays", "objects"])
def test_deeply_nested_json_request_is_refused(hashell: Hashell, values: str) -> None:
    assert hashell("script", "json", f'["verify", "virtual-ip", {values}]').code


def test_tilde_in_a_script_names_the_home_directory(hashell: Hashell, cib_file: Path) -> None:
    (Path.home() / "own.crm").write_text(DUMMY)
    assert hashell("configure", stdin="load update ~/own.crm\n").code == 0
    assert 'id="a"' in cib_file.read_text()


def test_endless_and_overlong_input_is_refused(hashell: Hashell) -> None:
    with open("/dev/zero", "rb") as stream, pytest.raises(InputTooLarge):
        read_stream(stream, 1 << 20)
    assert f"{MAX_LINES:,}" in hashell("check", "-", stdin="\n" * (MAX_LINES + 1)).err
    assert f"{MAX_STATEMENT_LENGTH:,}" in hashell("check", "-", stdin="a " * MAX_STATEMENT_LENGTH).err


@pytest.mark.parametrize("seed", range(3))
def test_bulk_definitions_equal_single_ones(hashell: Hashell, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    rng = random.Random(seed)
    forms = [
        "primitive r{0} Dummy",
        "group g{0} r{1}",
        "order o{0} r{1} r{2}",
        "ms m{0} r{1}",
        "monitor r{1} {0}",
        "tag",
    ]
    lines = [f"primitive r{n} ocf:pacemaker:Dummy" for n in range(20)]
    lines += [rng.choice(forms).format(*rng.sample(range(25), 3)) for _ in range(90)]
    script = "\n".join([*lines, "undo", "show xml", "reset"])
    bulk = hashell("--keep-going", "configure", stdin=script)
    monkeypatch.setattr(batch_mode, "apply_definitions", lambda _session, lines: lines)
    Path("cib.xml").write_text(CIB)
    assert bulk == hashell("--keep-going", "configure", stdin=script) and "<group" in bulk.out


def test_a_long_script_does_not_scan_the_cib_for_each_line(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    scans, ids = [], Cib.ids
    monkeypatch.setattr(Cib, "ids", lambda cib: scans.append(cib) or ids(cib))
    assert hashell("configure", stdin="".join(f"primitive r{n} ocf:pacemaker:Dummy\n" for n in range(200))).code == 0
    assert len(scans) < 10


@pytest.mark.parametrize("command", ["check", "fmt --check", "-d -f", "configure load update", "from-keepalived"])
def test_binary_data_is_refused(hashell: Hashell, command: str) -> None:
    Path("binary").write_bytes(b'group "\xff\n' + random.Random(0).randbytes(2000))
    result = hashell(*command.split(), "binary")
    assert result.code and (result.out + result.err).replace("\n", "").replace("\t", "").isprintable()
