"""Monitoring a cluster on another host, with a fake ssh that runs real commands."""

from __future__ import annotations

import asyncio
import os
import shlex
import sys
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import pretty
from hashell.model.unresponsive_daemons import CONTROLLER
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.tui import status_stream
from hashell.tui.app import Monitor
from hashell.tui.data_sources import ssh
from hashell.tui.data_sources.clusters import parse_target
from hashell.tui.data_sources.ssh import connect_by_ssh
from hashell.tui.main import main
from tests.status.clusters import cluster
from tests.tui.embedded_cluster import running
from tests.tui.stage import header, press, rows, until

#: Runs the last word, which is the command for the other machine.
SSH = '#!/bin/sh\nfor word; do :; done\nexec sh -c "$word"\n'


@pytest.fixture
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Provide a directory of programs and make it the only one in PATH."""
    folder = tmp_path / "bin"
    folder.mkdir()
    for name in ("sh", "sleep", "cat", "printf"):
        (folder / name).symlink_to(next(p for d in ("/bin", "/usr/bin") if (p := Path(d) / name).exists()))
    program(folder / "ssh", SSH)
    monkeypatch.setenv("PATH", str(folder))
    return folder


def program(path: Path, text: str) -> None:
    path.write_text(text)
    path.chmod(0o755)


def installed(tools: Path) -> None:
    program(tools / "hashell", f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m hashell.cli "$@"\n')


async def test_a_cluster_with_hashell_is_followed(tools: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    installed(tools)
    async with running(tmp_path / "c") as there:
        monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
        app = Monitor([parse_target("ssh:admin@db1")])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "online DC" in "".join(rows(app).get("(nodes)", [])))
            assert "read-only" in header(app) and "STALE" not in header(app)
            app.grid().go_to("(nodes)", "node1")
            await press(pilot, "s")
            assert len(app.screen_stack) == 1
            await there.kill_node("node1")
            await until(pilot, lambda: "STALE" in header(app))


async def test_a_cluster_with_pacemaker_s_tools_is_followed(tools: Path, tmp_path: Path) -> None:
    (tmp_path / "cib.xml").write_text(pretty(cluster()))
    program(tools / "cibadmin", f"#!/bin/sh\nexec cat {tmp_path / 'cib.xml'}\n")
    program(
        tools / "stonith_admin",
        '#!/bin/sh\necho \'<pacemaker-result><fence_history><fence_event status="success"'
        ' action="off" target="node2" client="c" origin="node1"/></fence_history></pacemaker-result>\'\n',
    )
    app = Monitor([parse_target("ssh:db1"), parse_target("ssh:db1")])
    async with app.run_test(size=(160, 34)) as pilot:
        await until(pilot, lambda: "db" in rows(app))
        await press(pilot, "4")
        await until(pilot, lambda: any("node2" in cell for cells in rows(app).values() for cell in cells))
        await press(pilot, "1")
        (tmp_path / "new").write_text(pretty(cluster(standby=3)))
        os.replace(tmp_path / "new", tmp_path / "cib.xml")
        await until(pilot, lambda: "standby" in "".join(rows(app)["(nodes)"]))
        assert "STALE" not in header(app)


@pytest.mark.parametrize(
    ("ssh", "cibadmin", "reason"),
    [
        ("echo 'ssh: connect to host db1 port 22: No route to host' >&2; exit 255", "", "No route to host"),
        ("exit 7", "", "ssh ended with exit code 7"),
        ("", "", "neither hashell nor Pacemaker's tools are in the PATH there"),
        (
            "",
            "echo 'cibadmin: Connection to the CIB manager failed' >&2; exit 102",
            "Connection to the CIB manager failed",
        ),
        ("", "echo Welcome", "not a valid cluster status: Welcome"),
    ],
)
async def test_connection_failure_gives_its_reason(tools: Path, ssh: str, cibadmin: str, reason: str) -> None:
    if ssh:
        program(tools / "ssh", f"#!/bin/sh\n{ssh}\n")
    if cibadmin:
        program(tools / "cibadmin", f"#!/bin/sh\n{cibadmin}\n")
    with pytest.raises(HashellError, match=reason):
        await connect_by_ssh("db1")


async def test_missing_ssh_program_is_reported(tools: Path) -> None:
    (tools / "ssh").unlink()
    with pytest.raises(HashellError, match="ssh is not installed here"):
        await connect_by_ssh("db1")


@pytest.mark.parametrize("word", ["ssh:", "ssh:-oProxyCommand=x"])
def test_invalid_host_is_refused(word: str) -> None:
    with pytest.raises(HashellError, match="missing host"):
        parse_target(word)


def test_stream_without_a_cluster_gives_an_error(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("CIB_file", str(tmp_path / "nothing.xml"))
    assert main(["--stream"]) != 0
    assert "nothing.xml" in capsys.readouterr().err


async def test_hung_controller_is_reported_over_ssh(
    tools: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent = bytearray()
    monkeypatch.setattr(status_stream, "_write", sent.extend)
    there = SimpleNamespace(on_change=lambda callback: None, snapshot=AsyncMock())
    there.snapshot.return_value = Reader().read(
        cluster(), DaemonState(unresponsive_controller="", unresponsive_since=1_700_000_000)
    )
    looking = asyncio.ensure_future(status_stream._write_snapshots(there))
    while sent.count(0) != 2:
        await asyncio.sleep(0)
    looking.cancel()
    (tmp_path / "frames").write_bytes(sent)
    program(tools / "hashell", f"#!/bin/sh\ncat {tmp_path / 'frames'}\nexec sleep 60\n")
    here = await connect_by_ssh("db1")
    try:
        while not (found := (await here.snapshot()).board.unresponsive_daemons):
            assert await here._more()
        assert found == (("node1", CONTROLLER, 1_700_000_000),)
    finally:
        await here.close()


async def test_dc_of_a_pacemaker_cluster_is_checked_over_ssh(
    tools: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "cib.xml").write_text(pretty(cluster()))
    program(tools / "cibadmin", f"#!/bin/sh\nexec cat {tmp_path / 'cib.xml'}\n")
    program(tools / "crmadmin", "#!/bin/sh\nexit 113\n")
    here = await connect_by_ssh("db1")

    async def silent(*nodes: str) -> None:
        while [node for node, _, _ in (await here.snapshot()).board.unresponsive_daemons] != [*nodes]:
            assert await here._more()

    try:
        while here._asked[-1] != "node1":
            assert await here._more()
        await silent()  # it failed at once, for another reason
        monkeypatch.setattr(ssh, "_EARLY", 60.0)
        await silent("node1")
        program(tools / "crmadmin", "#!/bin/sh\n")
        await silent()
    finally:
        await here.close()


@pytest.mark.parametrize(("token_ms", "seconds"), [(30000, 71), (None, 5)])
async def test_ping_of_a_pacemaker_dc_allows_for_a_stalled_ring(tools: Path, tmp_path: Path, token_ms, seconds) -> None:
    (tmp_path / "cib.xml").write_text(pretty(cluster()))
    program(tools / "cibadmin", f"#!/bin/sh\nexec cat {tmp_path / 'cib.xml'}\n")
    program(tools / "crmadmin", f'#!/bin/sh\necho "$@" >> {tmp_path / "arguments"}\n')
    if token_ms:
        value = f"case $2 in *token) echo {token_ms};; *) echo {token_ms * 6 // 5};; esac"
        program(tools / "corosync-cmapctl", f'#!/bin/sh\nprintf "$2 (u32) = "; {value}\n')
    here = await connect_by_ssh("db1")
    try:
        while not (tmp_path / "arguments").exists() or not (tmp_path / "arguments").read_text():
            assert await here._more()
    finally:
        await here.close()
    assert (tmp_path / "arguments").read_text().splitlines()[0] == f"-D -t {seconds}"
