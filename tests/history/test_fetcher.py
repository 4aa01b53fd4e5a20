"""Collection of logs and scheduler inputs from nodes, with a fake ssh that reads local directories."""

from __future__ import annotations

import bz2
import json
import os
from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.history import fetcher
from hashell.history.fetcher import FetchRequest, FetchResult, HistoryFetcher
from hashell.settings import NodeSettings

#: The last words are the host and the command; what hosts do is in their names.
SSH = """#!/bin/sh
while [ "$1" != -- ]; do echo "$1" >>"$SEEN"; shift; done
case $2 in
  frozen) echo "ssh: connect to host frozen port 22: Connection timed out" >&2; exit 255 ;;
  locked) echo "root@locked: Permission denied (publickey)." >&2; exit 255 ;;
  bare) echo "sh: 1: python3: not found" >&2; exit 127 ;;
  mute) exec sleep 60 ;;
  cut) printf 'hashell-collector\\nnonsense'; exit 1 ;;
  *) echo "Welcome to $2!"; exec sh -c "$3" ;;
esac
"""


@pytest.fixture
def ssh(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Install a fake ssh and return the file that records its options."""
    program = tmp_path / "bin" / "ssh"
    program.parent.mkdir()
    program.write_text(SSH)
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{program.parent}:{os.environ['PATH']}")
    monkeypatch.setenv("SEEN", str(tmp_path / "seen"))
    return tmp_path / "seen"


def node(tmp_path: Path, name: str, *, embedded: bool = True) -> Host:
    """Create a node with a log, a compressed older log, and two scheduler inputs dated 1970."""
    base = tmp_path / name
    settings = NodeSettings(
        name=name, state_dir=base / "lib", log_dir=base / "log", embedded=embedded, corosync_conf=base / "corosync.conf"
    )
    settings.pengine_dir.mkdir(parents=True)
    settings.log_dir.mkdir()
    (settings.log_dir / "hashell.log").write_text(f"2026-12-17 11:50:45,250 {name} crmd[7] NOTICE: hello\n")
    (settings.log_dir / "hashell.log.2.bz2").write_bytes(bz2.compress(b"older\n"))
    for number in (1, 2):
        path = settings.pengine_dir / f"pe-input-{number}.bz2"
        path.write_bytes(bz2.compress(b"<cib/>"))
        os.utime(path, (number * 1000.5, number * 1000.5))
    return Host(name, settings)


def ask(
    tmp_path: Path, *hosts: Host, wanted: FetchRequest | None = None, options: tuple[str, ...] = ()
) -> list[FetchResult]:
    told: dict[str, tuple[int, bool]] = {}
    gathering_ = HistoryFetcher(
        wanted or FetchRequest(0, 9e9),
        tmp_path / "got",
        lambda node, size, whole: told.update({node: (size, whole)}),
        options,
    )
    answers = gathering_.run(list(hosts))
    reports = [told[a.node] for a in answers if not a.problem]
    assert all(size > 0 and is_done for size, is_done in reports)
    return answers


def test_all_nodes_answer_with_their_files(tmp_path: Path, ssh: Path) -> None:
    one, two = ask(
        tmp_path,
        node(tmp_path, "one"),
        node(tmp_path, "two"),
        wanted=FetchRequest(1500, 9e9, skip=("*.conf",)),
        options=("-l", "eve"),
    )
    assert (one.problem, two.problem, one.unreadable) == ("", "", ())
    assert "hello" in (two.folder / "hashell.log").read_text()
    assert (one.folder / "hashell.log.2").read_text() == "older\n"
    assert [p.name for p in (one.folder / "pengine").iterdir()] == ["pe-input-2.bz2"]
    assert (one.folder / "pengine" / "pe-input-2.bz2").stat().st_mtime == 2001
    assert "-l\neve" in ssh.read_text() and "BatchMode=yes" in ssh.read_text()


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("frozen", "no answer in 5 s"),
        ("locked", "cannot be reached: Permission denied (publickey)."),
        ("bare", "python3 is not in the PATH"),
        ("cut", "transfer was interrupted"),
        ("mute", "no answer in 1 s"),
    ],
)
def test_unreachable_node_is_reported_and_the_others_are_collected(
    tmp_path: Path, ssh: Path, monkeypatch: pytest.MonkeyPatch, name: str, said: str
) -> None:
    if name == "mute":
        monkeypatch.setattr(fetcher, "_CONNECT_SECONDS", 0.5)
        monkeypatch.setattr(fetcher, "_BEGIN_SECONDS", 0.5)
    hosts = [node(tmp_path, name), *([] if name == "mute" else [node(tmp_path, "two")])]
    silent, *others = ask(tmp_path, *hosts)
    assert said in silent.problem and silent.hint and not any(a.problem for a in others)


def test_unreadable_files_are_reported(tmp_path: Path, ssh: Path, request: pytest.FixtureRequest) -> None:
    host = node(tmp_path, "one")
    if os.geteuid() == 0:
        # Nothing is closed to root but a link that goes round.
        (host.settings.log_dir / "loop.log").symlink_to("loop.log")
        host.settings.corosync_conf.symlink_to("corosync.conf")
        wanted = [str(host.settings.corosync_conf)]
    else:
        host.settings.pengine_dir.chmod(0)
        request.addfinalizer(lambda: host.settings.pengine_dir.chmod(0o700))  # so that pytest can delete it
        wanted = [str(host.settings.pengine_dir)]
    (answer,) = ask(tmp_path, host)
    assert [path for path, _ in answer.unreadable] == wanted and answer.user
    assert json.loads((answer.folder / "collected.json").read_text())["unreadable"]


JOURNAL = """#!/bin/sh
case "$*" in
  *--unit=*) echo "2026-12-17T11:50:45.250000+0000 n pacemakerd[5]: notice: hello" ;;
  *-tcorosync*) echo "2026-12-17T11:50:45.250000+0000 n pacemakerd[5]: notice: hello"
    echo "2026-12-17T11:50:46.250000+0000 n corosync[7]: [TOTEM ] A new membership" ;;
esac
"""


def test_corosync_messages_are_collected_from_the_journal_without_a_unit(tmp_path: Path, ssh: Path) -> None:
    """Corosync logs to the journal even if it does not run as a systemd unit."""
    program = ssh.parent / "bin" / "journalctl"
    program.write_text(JOURNAL)
    program.chmod(0o755)
    (answer,) = ask(tmp_path, node(tmp_path, "node1", embedded=False))
    assert "hello" in (answer.folder / "journal.log").read_text()
    (line,) = (answer.folder / "journal-programs.log").read_text().splitlines()
    assert line.endswith("A new membership")


def test_without_a_journal_the_system_log_is_asked(tmp_path: Path, ssh: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = ssh.parent / "bin" / "journalctl"
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)
    log = tmp_path / "syslog"
    log.write_text("Dec 17 11:50:45 n corosync[7]:   [TOTEM ] A new membership\nDec 17 11:50:46 n su: secret\n")
    monkeypatch.setattr(fetcher, "SYSLOGS", (str(log),))
    (answer,) = ask(tmp_path, node(tmp_path, "node1", embedded=False))
    assert (answer.folder / "syslog.log").read_text() == log.read_text().splitlines(keepends=True)[0]
