"""Handlers that show, change, verify and commit the working copy of the configuration."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import nullcontext, suppress
from pathlib import Path

from hashell.authoring.deletion_checks import refuse_deleting_active_nodes
from hashell.client.diagnostics import UnreadableFile, Warned, failed
from hashell.grammar.edit import objects, operations
from hashell.grammar.editable_cib import Cib
from hashell.grammar.selectors import select
from hashell.model.cib.hidden_parts import Hidden, level_of_value, require_visible
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from hashell.model.text.xml_format import pretty
from hashell.model.values.scalars import is_true
from hashell.operations.commit import commit_workspace
from hashell.operations.deletions import find_running, refuse_deleting_running
from hashell.operations.goals import Goal, State
from hashell.operations.shadows import with_live_status
from hashell.shell.command_options import Arguments, is_option
from hashell.shell.commit_preview import preview_if_disruptive, print_plan, warn_of_risks
from hashell.shell.diagnostics import usage_error
from hashell.shell.lease_state import read_expired_node_ids
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically

# -- objects and their checks ------------------------------------------------------------------------------------


def show(session: Session, words: list[str]) -> None:
    space = session.workspace
    as_xml = "xml" in words[:1]
    specs = [w for w in (words[1:] if as_xml else words) if not w.startswith("obscure:")]
    hidden = tuple(w[8:] for w in words if w.startswith("obscure:"))
    space.config.obscure = (*space.config.obscure, *hidden)
    try:
        if specs == ["changed"] and not as_xml:
            diff(session, [])
            return
        elements = select(space.config, specs, space.original)
        if as_xml:
            document = space.config.show_xml(elements)
            session.out('<?xml version="1.0" ?>\n' + pretty(document).rstrip("\n"))
            return
        text = space.config.show(elements)
    finally:
        if hidden:
            space.config.obscure = space.config.obscure[: -len(hidden)]
    if text:
        from hashell.shell.colour import colour_statements

        coloured = session.output.uses_colour(session.output.stdout)
        session.page(colour_statements(text, session.preferences.get("color.scheme")) if coloured else text)


def diff(session: Session, words: list[str]) -> None:
    for line in session.workspace.diff():
        session.out(line)
        if line.startswith("@@"):
            session.out()


def verify(session: Session, words: list[str]) -> ExitCode:
    require_visible(session.workspace.present(), "the validity of the configuration", Hidden.SETTINGS)
    refused, found = session.workspace.findings(everything=True)
    session.tell(*refused, *found)
    bad = [d for d in (*refused, *found) if d.severity is Severity.ERROR]
    return ExitCode.CONFIG if bad else ExitCode.OK


def get_property(session: Session, words: Arguments) -> None:
    truth = words.has("--true")
    if not words:
        from hashell.shell.commands.ra import print_property_names

        print_property_names(session)
    for name in words:
        known_as = NEWER_NAMES.get(name, name)
        value = session.workspace.config.query.options().get(known_as)
        if value is None:
            require_visible(session.workspace.present(), f"property {name}", level_of_value(name))
        option = PROPERTIES.get(known_as)
        if value is None and option is not None:
            value = option.default
        if value is None and not truth:
            raise failed(
                f"configure.get_property: {name}: property not set",
                "`configure show type:property` lists what is set",
                reason="value-not-set",
            )
        if truth:
            value = "true" if is_true(value) else "false"
        session.output.print_value(session.output.redact_on_terminal(name, value or ""))


def validate_all(session: Session, words: list[str]) -> ExitCode:
    from hashell.shell.agent_calls import build_local_job, run_local_job

    element = session.workspace.config.get(words[0])
    if element.tag != "primitive":
        raise failed(
            f"{words[0]} is not a primitive", "validate-all applies only to primitives", reason="not-a-primitive"
        )
    job = build_local_job(element, "validate-all", 60.0)
    result = run_local_job(session, session.workspace.agents.registry, job)
    if int(result.rc) == 0:
        session.note(f"{job.agent} accepts the parameters of {words[0]}")
        return ExitCode.OK
    raise failed(
        f"{job.agent} rejects {words[0]}: {result.reason or result.output.strip() or f'rc={int(result.rc)}'}",
        f"see: ra info {job.agent}",
        reason="parameters-rejected",
    )


def schema(session: Session, words: list[str]) -> None:
    from hashell.model.schema import schema_names

    space = session.workspace
    if not words:
        session.out(space.config.schema)
        return
    if words[0] == space.config.schema:
        session.note(f"already using schema {words[0]}")
        return
    if words[0] not in schema_names():
        raise failed(
            f"schema {words[0]} does not exist", f"the newest is {schema_names()[-1]}", reason="no-such-schema"
        )
    _edit(session, lambda cib: cib.root.set("validate-with", words[0]))


def upgrade(session: Session, words: list[str]) -> None:
    from hashell.model.schema import schema_names

    if words != ["force"] and not session.options.force:
        raise failed(
            "configure.upgrade: the word 'force' is required",
            "a schema upgrade cannot be undone; to proceed, run `configure upgrade force`",
            reason="force-required",
        )
    newest = schema_names()[-1]
    _edit(session, lambda cib: cib.root.set("validate-with", newest))
    session.note(f"Current schema version is {newest}")


# -- the working copy --------------------------------------------------------------------------------------------


def _edit(session: Session, edit: Callable[[Cib], object], *, forced: str = "", is_explicit: bool = True) -> None:
    """Apply an edit function to the uncommitted configuration.

    To protect running resources from deletion, pass the command line that overrides the protection as `forced`.
    Deleting a running resource then raises a HashellError that suggests that command. `is_explicit` is as for
    `Workspace.change`.
    """
    space = session.workspace
    with space.change(is_explicit=is_explicit) as before:
        edit(space.config)
        if forced:
            refuse_deleting_running(session, session.workspace, before, forced)


def delete(session: Session, words: Arguments) -> None:
    force = session.options.force or words.has("--force")
    names = list(words)
    missing: list[Diagnostic] = []
    for name in names:
        try:
            session.workspace.config.get(name)
        except HashellError as error:
            if is_option(name) and not session.options.force:  # it may have been meant to prevent the deletion
                message = f"nothing was deleted: '{name}' is not an option of delete"
                raise failed(message, "global options precede the command", reason="no-such-object") from None
            missing += error.diagnostics
    names = [name for name in names if session.workspace.config.find(name) is not None]
    if names:
        if not force and session.checks_risks:
            refuse_deleting_active_nodes(session.workspace.present(), names)
        _edit(
            session,
            lambda cib: objects.delete(cib, names),
            forced="" if force else f"configure delete --force {' '.join(names)}",
        )
    if missing and session.options.force:  # as in crmsh, so that a cleanup script may name missing objects
        for each in missing:
            session.note(each.text())
    elif missing:
        raise HashellError(*missing)


def rename(session: Session, words: list[str]) -> None:
    element = session.workspace.config.get(words[0])
    if (
        element.tag != "group" and not session.options.force and find_running(session, session.workspace, words[:1])
    ):  # the cluster would start a second instance under the new name
        raise failed(
            f"resource {words[0]} is running, can't rename it",
            f"stop it first: resource stop {words[0]}; or: hashell -F configure rename {' '.join(words)}",
            reason="resource-running",
        )
    _edit(session, lambda cib: objects.rename(cib, *words), is_explicit=element.tag == "rsc_location")


def modgroup(session: Session, words: list[str]) -> None:
    if len(words) == 4:
        raise usage_error("configure", "modgroup GROUP add RESOURCE [after|before MEMBER]", given=4)
    _edit(session, lambda cib: objects.modgroup(cib, *words))


def set_value(session: Session, words: list[str]) -> None:
    _edit(session, lambda cib: operations.set_value(cib, *words))


def default_timeouts(session: Session, words: Arguments) -> None:
    from hashell.grammar.checks.timeouts import raise_timeouts

    apply = raise_timeouts if words.has("--raise") else operations.apply_advised_timeouts
    _edit(session, lambda cib: apply(cib, words, session.workspace.agents))


def erase(session: Session, words: Arguments) -> None:
    if words not in ([], ["nodes"]):
        raise failed(f"configure.erase: expected 'nodes' (found '{words[0]}')", reason="unexpected-argument")
    forced = "" if words or words.has("--force") else "configure erase --force"
    _edit(
        session, lambda cib: objects.erase(cib, nodes=words == ["nodes"]), forced=forced, is_explicit=words == ["nodes"]
    )


def refresh(session: Session, words: list[str]) -> None:
    if (
        session.pending
        and session.interactive
        and "force" not in words
        and not session.ask("All changes will be dropped. Do you want to proceed?")
    ):
        return
    session.workspace.reload()


def undo(session: Session, words: list[str]) -> None:
    if not session.workspace.undo():
        raise failed(
            "there is no change to undo", "`configure rollback` reverts a committed change", reason="nothing-to-undo"
        )
    left = session.workspace.diff()
    session.note("undone; `diff` shows what is still pending" if left else "undone; nothing is pending any more")


# -- commit ------------------------------------------------------------------------------------------------------


def commit(session: Session, words: Arguments) -> None:
    unknown = [w for w in words if w not in ("force", "replace", "plan")]
    if unknown:
        raise usage_error(
            "configure", "commit [force] [replace] [--plan]", f"'{unknown[0]}' is not an option of commit"
        )
    space = session.workspace
    if words.has("--plan") or "plan" in words:
        _plan_only(session, replace="replace" in words)
        return
    if not space.pending:
        _expect_loaded(session)
        space.loaded.clear()
        session.connection.check_stored()
        session.note("apparently there is nothing to commit")
        session.note("try changing something first")
        return
    disturbing = preview_if_disruptive(session, replace="replace" in words)
    if disturbing and session.interactive and not session.ask("Do you want to commit this?"):
        session.note("not committed; the changes are still pending")
        return
    _expect_loaded(session)
    force = "force" in words
    with session.agreeing() if force else nullcontext():
        commit_workspace(session, space, force=force, replace="replace" in words)


def _expect_loaded(session: Session) -> None:
    """Make the wait option (-w) check every resource in the loaded files, even unchanged ones.

    Otherwise, loading the same file again after a resource failed to start would change nothing and report success.
    """
    if session.working_copy is not None:
        session.goals += [Goal(name, State.CONFIGURED) for name in sorted(session.working_copy.loaded)]


def _plan_only(session: Session, *, replace: bool) -> None:
    from hashell.prediction.cleanup import plan_after_cleanup

    space = session.workspace
    cib = with_live_status(session, space.outcome(replace=replace))
    plan = plan_after_cleanup(cib, read_expired_node_ids(session, cib))
    print_plan(session, plan, replace=replace)
    warn_of_risks(session, replace=replace)
    space.mark_planned(plan)


def leave(session: Session) -> bool:
    """Commit pending changes when the user exits `configure`, asking first in an interactive shell.

    Return False if the shell should stay in `configure`.
    """
    if not session.pending:
        if session.working_copy is not None and not session.working_copy.is_previewed:
            _expect_loaded(session)
            if session.workspace.config.root is not session.workspace.original.root:  # edited, but to no effect
                session.connection.check_stored()
        session.drop_workspace()
        return True
    if session.interactive:
        session.out("There are changes pending:")
        diff(session, [])
        try:
            preview_if_disruptive(session)
        except HashellError as error:
            session.tell(*error.diagnostics)
        try:
            answer = session.answer(
                "Do you want to commit them, or cancel the operation?  (y/n/c)? ", ("yes", "no", "cancel")
            )
        except EOFError:
            answer = "cancel" if sys.stdin.isatty() else "no"  # without a terminal, the question would repeat forever
        except KeyboardInterrupt:
            answer = "cancel"
        if answer == "cancel":
            session.note("the changes are still pending at the configure level: `commit`, `undo` or `refresh`")
            return False
        if answer == "no":
            session.note("the pending changes were discarded")
            session.drop_workspace()
            return True
    elif session.has_failed_switch:
        session.note("the pending changes were discarded, because an earlier command failed to switch the CIB")
        session.drop_workspace()
        return True
    elif session.workspace.was_refused:
        session.drop_workspace()  # the error was already printed and set the script's exit code
        return True
    elif session.workspace.is_previewed:
        session.note(
            "nothing was committed, because the last command was `commit --plan`; add `commit` to apply the changes"
        )
        session.drop_workspace()
        return True
    disturbing = False
    if not session.interactive:
        with suppress(HashellError):  # the commit hits the same error and reports it
            disturbing = preview_if_disruptive(session)
    try:
        _expect_loaded(session)
        commit_workspace(session, session.workspace, last=True)
        if disturbing:
            session.note("`configure rollback` reverts this change, `configure rollback list` shows earlier ones")
    finally:
        if not session.interactive:
            session.drop_workspace()
    session.drop_workspace()
    return True


def ptest(session: Session, words: list[str]) -> None:
    from hashell.prediction.cleanup import plan_after_cleanup
    from hashell.shell.commands.cib.cibstatus import check_preview_words, print_scores, with_trial_status

    check_preview_words("configure", "ptest", words)
    cib = with_trial_status(session, session.workspace.outcome())
    plan = plan_after_cleanup(cib, read_expired_node_ids(session, cib))
    if "actions" in words and not any(plan):
        session.tell(
            Warned(
                message="no actions found",
                hint="with this configuration, the cluster would not start, stop or move any resource",
            )
        )
    session.print_lines(plan.lines())
    print_scores(session, cib, words)


# -- files -------------------------------------------------------------------------------------------------------


def save(session: Session, words: list[str]) -> None:
    as_xml = words[0] == "xml" and len(words) > 1
    specs, path = words[1 if as_xml else 0 : -1], words[-1]
    space = session.workspace
    elements = select(space.config, specs, space.original)
    if as_xml:
        text = '<?xml version="1.0" ?>\n' + pretty(space.config.show_xml(elements, reveal=True))
    else:
        text = space.config.show(elements, reveal=True) + "\n"
    if path == "-":
        sys.stdout.write(text)
        return
    try:
        write_atomically(Path(path), text, mode=0o600)
    except OSError as error:
        raise HashellError(UnreadableFile(path=path, reason=error.strerror or str(error))) from None
