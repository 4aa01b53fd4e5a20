"""Passwords are redacted in output for reading, and kept in output that is loaded again."""

from __future__ import annotations

import asyncio
import re
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from hashell.client.host import Host
from hashell.grammar.selectors import changed_statements
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.settings import NodeSettings
from hashell.shell.agent_calls import AgentJob, run_local_job
from hashell.shell.commands import corosync
from hashell.shell.commands.cluster import all_nodes
from hashell.shell.commands.configure.external_editor import edit
from hashell.shell.session import Options, Session
from tests.grammar.constraint_text.constraints import configured
from tests.support.hashellcommand import Hashell
from tests.support.passwords import PLANTED


@pytest.mark.parametrize("value", ["Hush'a\"Hush\\", "Hush\nHush", "Hush>\r\n<Hush"])
def test_a_value_that_needs_escapes_or_xml_is_redacted_and_round_trips(hashell: Hashell, value: str) -> None:
    hashell("-F", "configure", "primitive", "db", "ocf:pacemaker:Dummy")
    assert hashell("resource", "param", "db", "set", "passwd", value).code == 0
    shown = hashell("configure", "show", "db").out
    assert shown.startswith("xml " if "\n" in value else "primitive ") and "******" in shown and "Hush" not in shown
    assert "Hush" not in hashell("configure", "show", "xml", "db").out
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


PASSWORDS = """property stonith-enabled=false
primitive stashed ocf:pacemaker:Dummy params passwd=lrm://
primitive plain ocf:pacemaker:Dummy params passwd=Hush fake=1
"""


@pytest.fixture
def export(hashell: Hashell) -> str:
    """Return the output of `configure show` for resources with passwords."""
    Path("passwords.crm").write_text(PASSWORDS)
    assert hashell("apply", "passwords.crm").code == 0
    return hashell("configure", "show").out


def test_a_stashed_secret_is_shown_as_its_placeholder(export: str) -> None:
    assert "lrm://" in export and "Hush" not in export


def test_an_export_is_in_sync(hashell: Hashell, export: str) -> None:
    masked_by_old_release = export.replace("lrm://", "******")
    for text in (export, masked_by_old_release, hashell("configure", "show", "obscure:fake").out):
        Path("export.crm").write_text(text)
        assert hashell("apply", "--check", "export.crm").code == 0


@pytest.mark.parametrize(
    "command", ["apply --force", *(f"-F configure load {method}" for method in ("update", "replace", "push"))]
)
def test_a_mask_keeps_the_stored_value(hashell: Hashell, cib_file: Path, export: str, command: str) -> None:
    Path("export.crm").write_text(export.replace("fake=1", "fake=2"))
    assert hashell(*command.split(), "export.crm").code == 0
    values = [hashell("resource", "param", "plain", "show", name).out for name in ("passwd", "fake")]
    assert values == ["Hush\n", "2\n"] and "******" not in cib_file.read_text()


@pytest.mark.parametrize(
    "statement",
    [
        "primitive new ocf:pacemaker:Dummy params passwd=******",
        "primitive plain ocf:pacemaker:Dummy params fake=db://web:******@db1",
        'primitive plain ocf:pacemaker:Dummy params fake="-o password=******"',
        "alert mail /bin/true to smtp://me:******@mail",
    ],
)
@pytest.mark.parametrize("command", ["apply --force", "-F configure load update"])
@pytest.mark.usefixtures("export")
def test_a_mask_without_a_stored_value_is_refused(
    hashell: Hashell, cib_file: Path, statement: str, command: str
) -> None:
    before = cib_file.read_bytes()
    Path("new.crm").write_text(statement)
    assert hashell("options", "set", "core.check_frequency", "never").code == 0
    assert hashell(*command.split(), "new.crm").code != 0 and cib_file.read_bytes() == before


@pytest.mark.parametrize(
    "command",
    [
        "configure set plain.passwd ******",
        "resource param plain set passwd ******",
        "resource meta plain set passwd ******",
        "node attribute node1 set password ******",
        "configure property my_password=******",
    ],
)
@pytest.mark.usefixtures("export")
def test_no_command_stores_a_mask(hashell: Hashell, cib_file: Path, command: str) -> None:
    assert hashell("-F", *command.split()).code != 0 and "******" not in cib_file.read_text()


@pytest.mark.usefixtures("export")
def test_a_mask_that_is_already_stored_blocks_no_other_change(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text(cib_file.read_text().replace("Hush", "******"))
    assert hashell("configure", "primitive", "other", "ocf:pacemaker:Dummy").code == 0
    assert hashell("-F", "configure", "set", "plain.fake", "2").code == 0
    assert hashell("configure", "verify").code != 0


def test_an_agent_that_runs_from_the_shell_cannot_print_its_password() -> None:
    async def run(job: AgentJob) -> OperationResult:
        return OperationResult(1, ExecStatus.DONE, reason="Hush1 was rejected", output="tried Hush2")

    job = AgentJob(Mock(), "db", "validate-all", 1.0, params={"passwd": "Hush1", "url": "db://u:Hush2@db1"})
    result = run_local_job(Mock(run=asyncio.run), Mock(run=run), job)
    assert (result.reason, result.output) == ("****** was rejected", "tried ******")


@pytest.fixture
def stored(hashell: Hashell, cib_file: Path) -> list[str]:
    """Store a password in every kind of place, and return them in the order of the CIB."""
    Path("planted.crm").write_text(PLANTED)
    assert hashell("-F", "configure", "load", "update", "planted.crm").code == 0
    return list_passwords(cib_file)


def list_passwords(cib: Path) -> list[str]:
    assert "******" not in cib.read_text()
    return re.findall(r"Hush\w*", cib.read_text())


@pytest.mark.parametrize(
    "command",
    ["apply --force", *(f"-F configure load {kind} {how}" for kind in ("", "xml") for how in ("update", "replace"))],
)
def test_masks_of_every_kind_keep_their_values(
    hashell: Hashell, cib_file: Path, stored: list[str], command: str
) -> None:
    shown = hashell("configure", "show", *["xml"] * ("xml" in command)).out
    Path("export").write_text(shown.replace("20s", "21s").replace("/bin/true", "/bin/false"))
    assert hashell(*command.split(), "export").code == 0
    if command.startswith("apply"):  # it stores no comments
        stored.remove("HushComment")
    assert sorted(list_passwords(cib_file)) == sorted(stored) and "21s" in cib_file.read_text()
    assert list_passwords(cib_file)[-2:] == ["HushFirst", "HushSecond"]


@pytest.mark.parametrize("words", [(), ("xml",)])
def test_the_editor_gets_masks_that_keep_their_values(
    hashell: Hashell, cib_file: Path, stored: list[str], words: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("VISUAL", "sed -i -e s/20s/21s/ -e s/true/false/ -e 'w seen'")
    session = Session(Options(force=True))
    session.terminal = True
    edit(session, [*words])
    session.connection.close()
    assert "Hush" not in Path("seen").read_text()
    assert sorted(list_passwords(cib_file)) == sorted(stored) and "21s" in cib_file.read_text()


def test_masked_xml_keeps_its_values_in_cibadmin(hashell: Hashell, cib_file: Path, stored: list[str]) -> None:
    def replace(text: str) -> int:
        return subprocess.run(
            [sys.executable, "-m", "hashell.agenttools", "cibadmin", "--replace", "--xml-text", text]
        ).returncode

    shown = hashell("configure", "show", "xml").out.replace("20s", "21s")
    assert replace(shown.replace("api_token", "other_token")) != 0
    assert replace(shown) == 0
    assert list_passwords(cib_file) == stored and "21s" in cib_file.read_text()


def test_a_masked_shadow_keeps_the_live_values(hashell: Hashell, cib_file: Path, stored: list[str]) -> None:
    assert hashell("cib", "new", "trial").code == 0
    Path("shadow.trial").write_text(hashell("configure", "show", "xml").out.replace("20s", "21s"))
    assert hashell("-F", "cib", "commit", "trial").code == 0
    assert list_passwords(cib_file) == stored and "21s" in cib_file.read_text()


@pytest.mark.parametrize(
    "statement",
    ["alert hook /bin/true to https://chat.example/******", "location new web rule -inf: db_password eq ******"],
)
def test_a_mask_that_may_stand_for_several_values_or_none_is_refused(
    hashell: Hashell, cib_file: Path, stored: list[str], statement: str
) -> None:
    Path("new.crm").write_text(statement)
    assert hashell("-F", "configure", "load", "update", "new.crm").code != 0 and list_passwords(cib_file) == stored


@pytest.mark.usefixtures("stored")
@pytest.mark.parametrize(
    "query",
    ["resource meta web show api_key", "node attribute node1 show db_password", "configure get_property site_token"],
)
def test_a_named_value_is_exact_for_a_program_and_masked_on_a_terminal(
    hashell: Hashell, query: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert "Hush" in hashell(*query.split()).out
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert hashell(*query.split()).out.endswith("******\n")


@pytest.mark.usefixtures("stored")
@pytest.mark.parametrize("command", ["configure save old", "configure save xml old", "simulate -x cib.xml -S -O old"])
def test_an_export_over_a_readable_file_is_private(hashell: Hashell, command: str) -> None:
    Path("old").touch()
    Path("old").chmod(0o644)
    assert hashell(*command.split()).code == 0
    assert "HushMeta" in Path("old").read_text() and Path("old").stat().st_mode & 0o777 == 0o600


CONF = "totem {{\n\tcluster_name: {0}\n\tkey: Hush{0}\n}}\n"


def test_corosync_show_masks_the_key(hashell: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    settings = NodeSettings(corosync_conf=tmp_path / "corosync.conf")
    settings.corosync_conf.write_text(CONF.format("office"))
    monkeypatch.delenv("CIB_file")
    monkeypatch.setattr(corosync, "find_settings", lambda session: settings)
    assert hashell("corosync", "show").out == CONF.format("office").replace("Hushoffice", "******")


@pytest.mark.parametrize("template", [CONF, "user=web\npassword=Hush{0}\n", "url=db://web:Hush{0}@db1\n"])
def test_cluster_diff_shows_that_passwords_differ_but_masks_them(
    hashell: Hashell, template: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts = [Host(name, NodeSettings()) for name in ("node1", "node2")]
    monkeypatch.delenv("CIB_file")
    monkeypatch.setattr(all_nodes, "chosen_hosts", lambda environ, names: hosts)
    monkeypatch.setattr(Host, "read", lambda host, path, limit: template.format(host.name).encode())
    result = hashell("cluster", "diff", "app.conf")
    assert [line[0] for line in result.out.splitlines() if "******" in line] == ["-", "+"]
    assert "Hush" not in result.out + result.err
