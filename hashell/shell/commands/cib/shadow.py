"""Handlers of the shell's `cib` commands, which manage shadow CIBs.

Each shadow CIB is stored in a file named shadow.NAME, which `find_shadow` locates.
"""

from __future__ import annotations

import copy
import difflib
import re
from collections.abc import Callable
from pathlib import Path

from lxml import etree

from hashell.authoring.declarative_config.secret_masking import restore_secrets_by_id
from hashell.authoring.deletion_checks import deleted_resources, resources_of
from hashell.authoring.record_keeping import is_same_configuration, keep_records
from hashell.client.diagnostics import NotConnected, Note, Warned, failed
from hashell.client.factory import connect, fetch_cib
from hashell.client.sources import FileSource, find_shadow, list_shadows
from hashell.grammar.checks.order_cycles import list_order_cycles
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.document import empty_cib
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import redact_diff
from hashell.model.text.xml_format import pretty
from hashell.operations.actions import edit_copy
from hashell.operations.commit import Commit, deliver_secrets, needs_secrets, warn_of_unfit_hosts
from hashell.operations.shadows import (
    base_path,
    describe_changes,
    keep_later_state,
    read_base,
    record_base,
    with_later_changes,
)
from hashell.shell.command_results import run_and_wait
from hashell.shell.commit_preview import show_disruption
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically


def shadow_path(session: Session, name: str) -> Path:
    """Return the path of a shadow CIB. Raises HashellError for an invalid name."""
    if not re.fullmatch(r"[A-Za-z0-9_][\w.-]*", name):
        raise failed(f"invalid shadow CIB name '{name}'", "use letters, digits, . _ -", reason="invalid-name")
    return find_shadow(session.environ(), name)


def _require_shadow(session: Session, name: str) -> Path:
    path = shadow_path(session, name)
    if not path.is_file():
        known = shadow_names(session)
        raise failed(
            f"there is no shadow CIB {name}",
            f"available: {' '.join(known)}" if known else "see: cib new",
            reason="no-such-shadow",
        )
    return path


def shadow_names(session: Session) -> list[str]:
    """Return the names of the existing shadow CIBs."""
    try:
        return list_shadows(session.environ())
    except OSError:
        return []


def _read_origin(session: Session) -> etree._Element:
    """Return the live CIB, or the last saved one if the cluster is stopped. Raises HashellError."""
    try:
        return session.run(fetch_cib(session.find_base_source()))
    except HashellError as error:
        return session.connection.read_saved_cib(session.find_base_source(), error)


def _write(path: Path, cib: etree._Element, with_status: bool) -> None:
    status = cib.find("status")
    if status is not None and not with_status:
        status.clear()
    try:
        path.parent.mkdir(mode=0o700, exist_ok=True)
        write_atomically(path, pretty(cib))
    except OSError as error:
        raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None


def _record_base(session: Session, path: Path, live: etree._Element | None) -> None:
    try:
        record_base(path, live)
    except OSError:
        session.tell(Warned(message=f"cannot update {base_path(path)}, which `cib commit` uses to find later changes"))


def new(session: Session, words: list[str]) -> None:
    words = ["force" if word == "--force" else word for word in words]
    options = [w for w in words if w in ("withstatus", "force", "empty")]
    names = [w for w in words if w not in options]
    if len(names) > 1:
        raise usage_error("cib", "new [NAME] [withstatus] [force] [empty]", f"'{names[1]}' is not an option")
    name = names[0] if names else "temporary"
    path = shadow_path(session, name)
    if path.exists() and names and "force" not in options and not session.options.force:
        raise failed(
            f"shadow CIB {name} already exists",
            f"use it: cib use {name}; or replace it: cib new {name} force",
            reason="shadow-exists",
        )
    try:
        cib = empty_cib() if "empty" in options else _read_origin(session)
    except HashellError as error:
        if isinstance(error.diagnostics[0], NotConnected):
            raise HashellError(
                *error.diagnostics,
                Note(message=f"an empty shadow CIB needs no cluster: cib new {name} empty"),
                exit_code=error.exit_code,
            ) from None
        raise
    _write(path, cib, "withstatus" in options)
    _record_base(session, path, None if "empty" in options else cib)
    _switch(session, name, "created")


def _switch(session: Session, name: str, made: str = "") -> None:
    """Make the session use the named shadow CIB, or the live CIB if the name is empty.

    If the shell exits after this command, also print how to select that CIB in later calls.
    """
    session.end_line()
    session.drop_workspace()
    session.options.shadow = name
    session.has_failed_switch = False
    if session.one_line:
        hint = (
            (f"use it with `hashell -c {name} …`; without -c, commands use the live CIB")
            if name
            else ("`hashell …` uses the live CIB")
        )
        session.note(f"{name or 'live'} {made}; {hint}" if made else hint)
    elif made:
        session.note(f"{name} shadow CIB {made} and in use")


def use(session: Session, words: list[str]) -> None:
    if session.pending:
        raise failed(
            "cannot switch to another CIB: there are uncommitted changes",
            "apply them with `configure commit`, or discard them with `configure refresh`",
            reason="uncommitted-changes",
        )
    names = [word for word in words if word != "withstatus"]
    if names[1:]:
        raise usage_error("cib", "use [NAME|live] [withstatus]", f"unexpected '{names[1]}'")
    name = names[0] if names else "live"
    if name != "live":
        path = _require_shadow(session, name)
        if "withstatus" in words:
            _write(path, _replace_status(session.run(fetch_cib(FileSource(path))), _read_origin(session)), True)
    _switch(session, "" if name == "live" else name)
    session.ignore_shadow = name == "live"


def _replace_status(cib: etree._Element, origin: etree._Element) -> etree._Element:
    """Replace a CIB's status section with that of another CIB, and return the modified CIB."""
    old, state = cib.find("status"), origin.find("status")
    if old is not None and state is not None:
        cib.replace(old, state)
    return cib


def _current_shadow(session: Session, words: list[str]) -> str:
    name = words[0] if words else session.options.shadow or session.environ().get("CIB_shadow", "")
    if not name:
        how = f"name one: hashell -c NAME {session.command}" if session.one_line else "cib use NAME"
        raise failed("no shadow CIB is in use", f"{how}; `cib list` shows the names", reason="no-shadow-in-use")
    return name


def commit(session: Session, words: list[str]) -> ExitCode:
    name = _current_shadow(session, words)
    path = _require_shadow(session, name)
    lost = session.run(_find_running_deleted(session, path))
    if lost:
        names = ", ".join(lost[:5]) + (f" and {len(lost) - 5} more" if len(lost) > 5 else "")
        session.confirm(
            f"The shadow CIB {name} omits resources that are running: {names}. Stop and delete these resources"
        )
    wanted = session.run(fetch_cib(FileSource(path)))
    with session.bypass_shadow():

        def send() -> ExitCode:
            _replace_configuration(session, path, wanted)
            _record_base(session, path, wanted)
            session.note(f"committed the shadow CIB {name} to the cluster")
            return ExitCode.OK

        return run_and_wait(session, send, always=True)


def _replace_configuration(session: Session, path: Path, wanted: etree._Element) -> None:
    """Commit a shadow CIB with the guards of `configure commit`. Raises HashellError.

    A user at a terminal confirms reverted changes, validation errors and disruptions. A script needs -y to revert a
    change that is known to be later than the shadow CIB.
    """
    from hashell.authoring.workspace import Workspace
    from hashell.grammar.checks.exact_values import HOW_TO_KEEP, require_exact_values
    from hashell.operations.risks import find_maintenance_risks

    space = Workspace(session.connection, session)
    before = space.original.root
    space.config.root = edit_copy(before, _build_replacement(path, wanted))
    try:
        if not space.keeps_values:
            require_exact_values(before, space.config)
    except HashellError as error:
        raise HashellError(*error.diagnostics, HOW_TO_KEEP) from None
    session.tell(*space.config.notes)
    space.keep_records()
    after, base = space.config.root, read_base(path)
    session.tell(*keep_later_state(after, base, before))
    _refuse_new_cycles(Cib(before), Cib(after), force=session.options.force)
    refused, found = space.faults()
    findings = [*refused, *found]
    session.tell(*(Warned(message=each.text(), hint=each.remedy()) for each in findings))
    is_invalid = any(each.severity is Severity.ERROR for each in findings)
    reverts = _warn_of_reverts(session, path, base, before, after)
    disrupts = show_disruption(session, before, after)
    session.confirm_risks(find_maintenance_risks(before, after), in_scripts=True)
    needs_answer = (is_invalid or reverts or disrupts) if session.is_typed else (reverts and base is not None)
    asks = needs_answer and not session.has_agreed
    if asks:
        session.confirm("Do you want to commit this")

    def edit(cib: Cib) -> None:
        result = copy.deepcopy(after)
        if not is_same_configuration(before, cib.root):
            keep_later_state(result, before, cib.root)
            if asks or (_warn_of_reverts(session, path, before, cib.root, result) and not session.has_agreed):
                message = "the live configuration changed during this command: nothing was committed"
                raise failed(message, "repeat the command to see the new effects", reason="plan-changed")
        _build_replacement(path, result)(cib)

    def send() -> None:
        Commit(session, edit).run()

    if needs_secrets(session, after):
        deliver_secrets(session, before, after, after, send, force=True)
    else:
        send()
    warn_of_unfit_hosts(session, before, after)


def _warn_of_reverts(
    session: Session, path: Path, base: etree._Element | None, live: etree._Element, shadow: etree._Element
) -> bool:
    """Warn of the live changes that committing a shadow CIB would revert, and return whether there may be any."""
    if base is not None:
        kept = with_later_changes(shadow, base, live)
        effect = "the commit reverts changes made since the shadow CIB was copied"
    else:
        kept = live
        effect = "the shadow CIB has no record of its origin, so the commit may revert later changes"
    changes = describe_changes(kept, keep_records(kept, shadow).root, session.obscure_patterns())
    if changes:
        hint = f"`hashell -c {path.name.removeprefix('shadow.')} cib diff` shows the details before a commit"
        session.tell(Warned(message=f"{effect}: it {'; '.join(changes)}", hint=hint))
    return bool(changes)


def _refuse_new_cycles(before: Cib, after: Cib, *, force: bool) -> None:
    """Raise HashellError if committing a shadow CIB would add a cycle of ordering constraints.

    The check is needed at commit time because other tools may have edited the shadow CIB. With `force`, only fatal
    cycles are refused.
    """
    old = list_order_cycles(before)
    if new := [cycle for cycle in list_order_cycles(after) if cycle not in old and (cycle.fatal or not force)]:
        raise HashellError(*new)


async def _find_running_deleted(session: Session, path: Path) -> list[str]:
    """Return the running resources that committing a shadow CIB would delete.

    They may have been added to the cluster after the shadow CIB was created. Raises HashellError if there are any and
    the shadow CIB defines no resources, since that is probably a mistake.
    """
    from hashell.status.dashboard.board_builder import read_board

    wanted = await fetch_cib(FileSource(path))
    async with connect(session.find_base_source()) as cluster:
        active = {view.id for view in (await read_board(cluster)).resources if view.nodes}
        lost = [name for name in deleted_resources(await cluster.cib(), wanted) if name in active]
    if lost and not resources_of(wanted):
        raise failed(
            f"cannot commit the shadow CIB: {path.name} has no resources, but {lost[0]} is running in the cluster: "
            "nothing was changed",
            "if you mean to delete all resources, run `configure erase --force` on the live CIB",
            reason="empty-configuration",
        )
    return lost


def _build_replacement(path: Path, wanted: etree._Element) -> Callable[[Cib], None]:
    """Return a function that replaces a CIB's configuration with that of a shadow CIB.

    Raises HashellError if the shadow CIB has no configuration.
    """
    configuration = wanted.find("configuration")
    if configuration is None:
        raise failed(f"{path} has no configuration", reason="invalid-file")

    def take(cib: Cib) -> None:
        present = cib.root.find("configuration")
        if present is not None:
            replacement = copy.deepcopy(configuration)
            restore_secrets_by_id(replacement, present)  # the shadow CIB may come from a report
            cib.root.replace(present, replacement)
        if schema := wanted.get("validate-with"):
            cib.root.set("validate-with", schema)

    return take


def diff(session: Session, words: list[str]) -> None:
    path = _require_shadow(session, _current_shadow(session, words))
    configs = Configuration(_read_origin(session)), Configuration(session.run(fetch_cib(FileSource(path))))
    for config in configs:
        config.obscure = session.obscure_patterns()
    old, new = (config.show_both() for config in configs)
    lines = difflib.unified_diff(old[0].splitlines(), new[0].splitlines(), lineterm="")
    session.print_lines(redact_diff(lines, old, new)[2:])


def reset(session: Session, words: list[str]) -> None:
    path = _require_shadow(session, words[0])
    live = _read_origin(session)
    _write(path, live, False)
    _record_base(session, path, live)
    session.note(f"copied the configuration of the cluster to the shadow CIB {words[0]}")


def delete(session: Session, words: list[str]) -> None:
    path = _require_shadow(session, words[0])
    if session.options.shadow == words[0]:
        raise failed(
            f"shadow CIB {words[0]} is in use, so it cannot be deleted",
            "switch to the live CIB first: cib use live",
            reason="shadow-in-use",
        )
    try:
        path.unlink()
    except OSError as error:
        raise failed(f"cannot delete {path}: {error.strerror}", reason="cannot-delete") from None
    _record_base(session, path, None)
    session.note(f"{words[0]} shadow CIB deleted")


def list_(session: Session, words: list[str]) -> None:
    for name in shadow_names(session):
        session.out(name + (" (in use)" if name == session.options.shadow else ""))


def import_(session: Session, words: list[str]) -> None:
    source = Path(words[0])
    if not source.exists() and words[0].isdigit():
        from hashell.shell.commands.history_logs import session_records

        source = session_records(session).choose(words[0]).path
    name = words[1] if len(words) > 1 else source.name.split(".")[0]
    import_shadow(session, source, name)
    _switch(session, name, f"imported from {source}")


def import_shadow(session: Session, source: Path, name: str) -> None:
    """Create a shadow CIB from a saved scheduler input or another CIB file. Raises HashellError."""
    from hashell.history.history_files import read_input

    _write(shadow_path(session, name), read_input(source), True)
    _record_base(session, shadow_path(session, name), None)
