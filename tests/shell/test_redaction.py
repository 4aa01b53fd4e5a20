"""Passwords are redacted in output for reading, and kept in output that is loaded again."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.grammar.object_selectors import changed_statements
from tests.grammar.constraint_text.constraints import configured
from tests.hashellcommand import Hashell


@pytest.mark.parametrize("value", ["Hush'a\"Hush\\", "Hush\nHush", "Hush>\r\n<Hush"])
def test_a_value_that_needs_escapes_or_xml_is_redacted_and_round_trips(hashell: Hashell, value: str) -> None:
    hashell("-F", "configure", "primitive", "db", "ocf:pacemaker:Dummy")
    assert hashell("resource", "param", "db", "set", "passwd", value).code == 0
    shown = hashell("configure", "show", "db").out
    assert shown.startswith("xml " if "\n" in value else "primitive ") and "******" in shown and "Hush" not in shown
    assert "Hush" in hashell("configure", "show", "xml", "db").out
    hashell("configure", "save", "saved.crm")
    hashell("resource", "param", "db", "set", "passwd", "Hush\nother")
    Path("script").write_text("configure\nload update saved.crm\ndiff\nshow changed db\ncommit\n")
    diff = hashell("-F", "-f", "script")
    assert "******" in diff.out and "Hush" not in diff.out + diff.err
    assert hashell("resource", "param", "db", "show", "passwd").out == f"{value}\n"


@pytest.mark.parametrize(
    ("name", "value", "echo"),
    [
        ("password", "Hush", "******"),
        ("api_key", "Hush", "******"),
        ("url", "db://web:Hush@db1", "db://web:******@db1"),
        ("fake", "plain", "plain"),
    ],
)
def test_param_set_does_not_echo_passwords(hashell: Hashell, name: str, value: str, echo: str) -> None:
    hashell("-F", "configure", "primitive", "db", "ocf:pacemaker:Dummy")
    assert hashell("resource", "param", "db", "set", name, value).out.endswith(f" value={echo}\n")


def test_redaction_does_not_hide_that_an_object_changed() -> None:
    old, new = (configured(f"primitive db Dummy params passwd={value}") for value in ("old", "new"))
    assert changed_statements(new, old) == ["db"]
