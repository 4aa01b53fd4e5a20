"""Handlers of `history session`, `setnodes`, `detail` and `wdiff`."""

from __future__ import annotations

import difflib
import json
import os
import re
import shutil
import tarfile
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.history.history_files import Records, stored_records
from hashell.history.live_records import LiveRecords
from hashell.shell.commands.history_logs import check_nodes, fetch_live_records, note_session_only, session_records
from hashell.shell.preferences import preferences_file
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_settings_text

_NAME = re.compile(r"[A-Za-z0-9_][\w.-]*\Z")


def sessions_directory() -> Path:
    """Return the directory of saved history sessions, inside the user's configuration directory."""
    return preferences_file().parent / "history"


def _path(name: str, *, there: bool = True) -> Path:
    if not _NAME.match(name):
        raise failed(f"invalid session name '{name}'", "use letters, digits, . _ -", reason="invalid-name")
    path = sessions_directory() / name
    if there and not (path / "session.json").is_file():
        known = session_names()
        raise failed(
            f"there is no session {name}",
            f"available: {' '.join(known)}" if known else "session save NAME",
            reason="no-such-session",
        )
    return path


def session_names() -> list[str]:
    return sorted(p.parent.name for p in sessions_directory().glob("*/session.json"))


def session(session_: Session, words: list[str]) -> None:
    """Save, load, update, delete, pack or list history sessions."""
    verb, name = (words[0] if words else ""), (words[1] if len(words) > 1 else "")
    found = session_records(session_)
    current = found.view
    if verb == "list":
        for one in session_names():
            session_.out(one + (" (in use)" if one == current else ""))
    elif not verb:
        session_.out(current or "no session is in use")
    elif verb == "update":
        _save(session_, found, current or _require_name(name))
    elif verb == "save":
        _save(session_, found, _require_name(name))
    elif verb == "load":
        session_.history = _load(_path(_require_name(name)))
        note_session_only(session_)
    elif verb == "delete":
        shutil.rmtree(_path(_require_name(name)))
        session_.note(f"session {name} deleted")
    elif verb == "pack":
        _pack(session_, _path(name or current or _require_name("")))
    else:
        raise failed(
            f"unknown session command '{verb}'",
            "session [save|load|delete NAME | pack [NAME] | update | list]",
            reason="unexpected-argument",
        )


def _require_name(name: str) -> str:
    if not name:
        raise failed("missing session name", "`history session list` lists the sessions", reason="missing-argument")
    return name


def _save(session_: Session, found: Records, name: str) -> None:
    """Save a history session's time range and log filters under a name.

    For a live cluster, also copy the history files, because nodes eventually delete them.
    """
    path = _path(name, there=False)
    source = found.source
    try:
        path.mkdir(parents=True, exist_ok=True)
        path.chmod(0o700)  # it will hold copies of restricted files
        if source == "live" or source == str(path):
            _copy_files(found, path)
            source = str(path)
        values = {
            "source": source,
            "start": found.start,
            "end": None if found.end == float("inf") else found.end,
            "exclude": found.exclude,
            "detail": found.detail,
        }
        write_atomically(path / "session.json", json.dumps(values, indent=2) + "\n")
    except OSError as error:
        raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None
    found.view = name
    session_.note(f"session {name} saved")


def _copy_files(found: Records, path: Path) -> None:
    for one in found.inputs():
        target = path / one.node / "pengine"
        target.mkdir(parents=True, exist_ok=True)
        if one.path.parent != target:
            shutil.copy2(one.path, target)
    for node, _, logs in found.places:
        (path / node).mkdir(exist_ok=True)
        clocks = {log.parent / "collected.json" for log in logs}  # holds the node's UTC offset
        for log in (*logs, *sorted(clocks)):
            if log.parent != path / node and log.exists():
                shutil.copy2(log, path / node)


def _load(path: Path) -> Records:
    try:
        values = json.loads(read_settings_text(path / "session.json"))
        found = stored_records(Path(values["source"]))
        found.start = float(values["start"])
        found.end = float("inf") if values["end"] is None else float(values["end"])
        found.exclude, found.detail = [str(e) for e in values["exclude"]], int(values.get("detail", 0))
    except (OSError, ValueError, KeyError, TypeError, RecursionError) as error:
        raise failed(
            f"{path} is not a session that can be loaded: {error}",
            f"to delete the saved session: history session delete {path.name}",
            reason="invalid-file",
        ) from None
    found.view = path.name
    return found


def _pack(session_: Session, path: Path) -> None:
    target = Path(f"{path.name}.tar.gz")
    try:
        target.unlink(missing_ok=True)
        handle = os.open(target, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(handle, "wb") as file, tarfile.open(fileobj=file, mode="w:gz") as tar:
            tar.add(path, path.name)
    except OSError as error:
        raise failed(f"cannot write {target}: {error.strerror}", reason="cannot-write") from None
    session_.note(f"session {path.name} was packed into {target}; inspect it with: history source {target}")


def setnodes(session_: Session, words: list[str]) -> None:
    """Restrict the `history` commands to the logs and scheduler inputs of the named nodes.

    If the history is fetched live rather than read from a report, hosts outside the cluster may be named too. The word
    `node` before the names is ignored, because crmsh's usage text shows it there.
    """
    words = words[1:] if words[0] == "node" and words[1:] else words
    before = session_.history
    if before is None and not session_.options.history:
        session_.history = fetch_live_records(session_, words)
    elif isinstance(before, LiveRecords):
        session_.history = now = fetch_live_records(session_, words)
        now.start, now.end, now.exclude, now.detail = before.start, before.end, before.exclude, before.detail
    found = session_records(session_)
    if not isinstance(found, LiveRecords):
        check_nodes(found, words)
    found.places = [place for place in found.places if place[0] in words]
    session_.note(
        f"the history is restricted to {', '.join(found.nodes()) or 'no node'}; "
        "to include all nodes again, run `history source live` or `history source REPORT`"
    )


def detail(session_: Session, words: list[str]) -> None:
    """Set the log detail: 0 omits routine messages, 1 shows every line."""
    if words[0] not in ("0", "1"):
        raise failed(f"'{words[0]}' is not a level of detail", "expected 0 or 1", reason="invalid-value")
    session_records(session_).detail = int(words[0])
    note_session_only(session_)


def wdiff(session_: Session, words: list[str]) -> None:
    """Print a word diff of two configurations, marking [-removed-] and {+added+} words."""
    from hashell.shell.commands.history.transitions import configuration_lines

    before, after = (configuration_lines(session_, word, "status" in words) for word in words[:2])
    matcher = difflib.SequenceMatcher(None, before, after, autojunk=False)
    for kind, a, b, c, d in matcher.get_opcodes():
        if kind == "equal":
            continue
        old, new = before[a:b], after[c:d]
        for index in range(max(len(old), len(new))):
            left, right = ("".join(x[index : index + 1]) for x in (old, new))
            session_.out(diff_words(left, right))


def diff_words(before: str, after: str) -> str:
    """Return the word diff of two lines, marking [-removed-] and {+added+} words."""
    old, new = re.findall(r"\s+|\S+", before), re.findall(r"\s+|\S+", after)
    out = []
    for kind, a, b, c, d in difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if kind == "equal":
            out.append("".join(old[a:b]))
            continue
        out += [f"[-{''.join(old[a:b])}-]"] if a < b else []
        out += [f"{{+{''.join(new[c:d])}+}}"] if c < d else []
    return "".join(out)
