"""Files with secrets are private to their owner, and files meant for sharing contain none."""

from __future__ import annotations

import re
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from hashell.history.cache import history_cache_dir
from hashell.history.report_redaction import redact_report
from hashell.model.secrets import redact_named_values
from hashell.shell.commands.history.crm_report import _STATE, read_options
from hashell.shell.crash_reports import report_crash
from hashell.shell.interactive import _open_history, history_file
from tests.support.hashellcommand import parse_words

SECRETS = """\
<nvpair id="a" name="passwd" value="Hush1 and more"/>
<nvpair value="Hush2" id="b" name="db_password"/>
<nvpair id='c' name='PASSWORD' value='Hush3 "so"'/>
<attributes passwd="Hush4 and more" ip="192.0.2.1"/>
 params passwd="Hush5 and more" client_secret=Hush6 ip=192.0.2.2
environment {'OCF_RESKEY_password': 'Hush7 x', 'a': 'b'}
password: Hush8
"""


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def test_a_report_has_the_text_without_its_secrets() -> None:
    text = redact_named_values(SECRETS, read_options(parse_words("report", []), 0).patterns)
    assert "Hush" not in text and "more" not in text
    assert text.count("******") == 8 and "192.0.2.1" in text and "ip=192.0.2.2" in text and "'a': 'b'" in text
    for pattern in ("user*", "usern.*", "^(admin|user)name$"):
        patterns = read_options(parse_words("report", ["-p", pattern]), 0).patterns
        assert (
            redact_named_values('<nvpair name="username" value="eve"/> name=x', patterns)
            == '<nvpair name="username" value="******"/> name=x'
        )


def redact_files(folder: Path, files: dict[str, str]) -> list[str]:
    for name, text in files.items():
        (folder / name).write_text(text)
    redact_report(folder, read_options(parse_words("report", []), 0).patterns, ["Stored"])
    return [(folder / name).read_text() for name in files]


def test_report_redacts_an_agents_token_but_not_the_totem_token(tmp_path: Path) -> None:
    files = {
        "corosync.conf": "totem { token: 1000 }",
        "cib.xml": '<cib><nvpair id="a" name="token" value="Hush1"/></cib>',
        "a.log": '++ <nvpair name="token" value="Hush2"/>\nOCF_RESKEY_token=Hush3\n\0\0 Hush1 or Stored',
    }
    conf, *others = redact_files(tmp_path, files)
    assert conf == files["corosync.conf"] and not re.search("Hush|Stored", "".join(others))


def test_report_lists_processes_without_their_arguments() -> None:
    with subprocess.Popen(
        [sys.executable, "-c", "input()", "Hush"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as process:
        listed = subprocess.run(_STATE["system.txt"], capture_output=True, text=True).stdout
    assert re.search(rf"(?m)^ *{process.pid} ", listed) and "Hush" not in listed


def test_crash_file_omits_the_secrets_of_the_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    for words in (["resource", "secret", "p", "set", "pin", "Hush"], ["configure", "primitive", "passwd=Hush 1"]):
        monkeypatch.setattr("sys.argv", ["hashell", *words])
        crash = Path(report_crash(ValueError("password: Hush")).path)
        assert "Hush" not in crash.read_text() and words[0] in crash.read_text() and mode(crash) == 0o600


def test_the_key_of_the_ring_is_left_out(tmp_path: Path) -> None:
    conf = "totem {\n\tkey: abcdef0123\n\tkeyfile: /etc/x\n\ttoken: 1000\n}\n"
    assert redact_files(tmp_path, {"corosync.conf": conf}) == [conf.replace("abcdef0123", "******")]


def test_history_file_is_made_private(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    path = history_file()
    path.parent.mkdir(parents=True)
    path.write_text("\n# 2026-01-01\n+resource secret x set password hush\n")
    path.chmod(0o644)
    history = _open_history()
    assert mode(path) == 0o600
    path.unlink()
    history.append_string("status")
    assert mode(path) == 0o600 and re.search(r"(?m)^\+status$", path.read_text())


def test_command_history_file_does_not_collide_with_the_record_cache(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    history_file().parent.mkdir()
    history_file().touch()
    assert history_cache_dir().is_relative_to(tmp_path)
