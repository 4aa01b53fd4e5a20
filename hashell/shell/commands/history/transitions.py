"""Handlers that inspect past transitions, using the saved scheduler inputs and the logs."""

from __future__ import annotations

import copy
import difflib
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.grammar.configuration import Configuration
from hashell.history.history_files import PeInput, Records, read_input
from hashell.history.transition_log import TransitionLog, find_start, is_step, tags
from hashell.model.secrets import list_secret_values, redact_log_line, redact_tree
from hashell.model.text.xml_format import pretty
from hashell.model.values.dates import format_local_time
from hashell.shell.command_definitions.cibstatus import PREVIEW_WORDS
from hashell.shell.commands.cib.cibstatus import print_scores
from hashell.shell.commands.cib.shadow import import_shadow, shadow_path
from hashell.shell.commands.history_logs import describe_period, session_records
from hashell.shell.session import Session
from hashell.system.limited_reads import read_file


def peinputs(session: Session, words: list[str]) -> None:
    """List the paths of scheduler inputs or, with `v`, a table of their times and origins."""
    found = session_records(session)
    numbers = [word for word in words if word.strip("v")]
    chosen = [one for word in numbers for one in found.choose_range(word)] if numbers else found.inputs()
    if not chosen:
        raise failed(
            f"no transitions in {found.source} {describe_period(found)}",
            found.suggest_wider_search(),
            reason="no-such-transition",
        )
    if len(numbers) == len(words):
        for one in chosen:
            session.out(str(one.path))
        return
    session.out(
        f"{'Date':<10} {'Start':<8} {'End':<8} {'Filename':<14} {'Client':<12} {'User':<10} {'Origin':<10} Tags"
    )
    logs = TransitionLog(found.lines())
    for one in chosen:
        cib = read_input(one.path)
        log, ended = logs.of(one.name, one.when)
        who = (
            f"{cib.get(f'update-{name}') or '-':<{width}}"
            for name, width in (("client", 12), ("user", 10), ("origin", 10))
        )
        start = format_local_time(find_start(log, one.name, one.when))
        end = format_local_time(log[-1].when).split()[1] if ended else "--:--:--"
        session.out(f"{start} {end} {one.name:<14} {' '.join(who)} {' '.join(tags(log, one.name))}".rstrip())


def transitions(session: Session, words: list[str]) -> None:
    from hashell.prediction.plan import plan_of

    for one in session_records(session).inputs():
        session.out(f"{_head(one)}  {plan_of(read_input(one.path), None).summary()}")


def _head(one: PeInput) -> str:
    return f"{format_local_time(one.when)} {one.node:<10} {one.name:<14}"


def transition(session: Session, words: list[str]) -> None:
    """Show a past transition's actions, log, tags or graph, or save its scheduler input as a shadow CIB."""
    found = session_records(session)
    if words and words[0] in ("log", "tags", "save", "showdot"):
        verb, *rest = words
        if len(rest) > (2 if verb == "save" else 1):
            raise failed(
                f"transition {verb}: unexpected argument '{rest[-1]}'", "help transition", reason="unexpected-argument"
            )
        one = found.choose(rest[0] if rest else "")
        if verb == "save":
            _save(session, one, rest[1] if len(rest) > 1 else one.name)
        elif verb == "showdot":
            _show_dot(session, one)
        else:
            log, _ = TransitionLog(found.lines()).of(one.name, one.when)
            if verb == "log":
                session.page(redact_log_line("\n".join(map(str, found.filter_verbose(log))), found.list_secrets()))
            else:
                session.out(" ".join(tags(log, one.name)))
        return
    names = [w for w in words if w not in PREVIEW_WORDS and w.strip("v")]
    if len(names) > 1:
        raise failed(
            f"unexpected argument '{names[1]}'",
            f"expected one transition name or number, optionally with the keywords {', '.join(PREVIEW_WORDS)}",
            reason="unexpected-argument",
        )
    _show_transition(session, found, found.choose(names[0] if names else ""), words)


def _show_transition(session: Session, found: Records, one: PeInput, words: list[str]) -> None:
    from hashell.prediction.plan import plan_of

    cib = read_input(one.path)
    session.out(_head(one).rstrip())
    session.print_lines(plan_of(cib, None).lines())
    print_scores(session, cib, words, None)
    if "actions" in words:
        return
    secrets = found.list_secrets()
    for entry in TransitionLog(found.lines()).of(one.name, one.when)[0]:
        if is_step(entry):
            session.out(redact_log_line(f"  {entry}", secrets))


def _save(session: Session, one: PeInput, name: str) -> None:
    path = shadow_path(session, name)
    if path.exists() and not session.options.force and pretty(read_input(path)) != pretty(read_input(one.path)):
        raise failed(
            f"a different shadow CIB {name} already exists",
            "choose another name, or overwrite the existing shadow CIB with -F",
            reason="shadow-exists",
        )
    import_shadow(session, one.path, name)
    session.note(f"transition {one.name} was saved as the shadow CIB {name}; to open it: cib use {name}")


def _show_dot(session: Session, one: PeInput) -> None:
    """Print the transition's dot file from the report, or compute the graph if there is none."""
    beside = one.path.with_name(f"{one.name}.dot")
    try:
        session.out(read_file(beside).decode(errors="replace").rstrip("\n"))
    except OSError:
        session.out(_dot(one).rstrip("\n"))


def _dot(one: PeInput) -> str:
    from hashell.prediction.plan import transition_dot

    return transition_dot(read_input(one.path))


def graph(session: Session, words: list[str]) -> None:
    """Print or save a transition graph with Graphviz: `graph [N|FILE] [dot] [OUT [FORMAT]]`."""
    from hashell.shell.commands.configure.graphviz import write_graph

    name, *rest = words or [""]
    if name == "dot" and not Path(name).exists():
        name, rest = "", words
    text = _dot(session_records(session).choose(name))
    if rest[:1] == ["dot"]:
        rest = rest[1:]
    if not rest:
        session.out(text.rstrip("\n"))
        return
    write_graph(session, text, Path(rest[0]), rest[1] if len(rest) > 1 else "")


def latest(session: Session, words: list[str]) -> None:
    """Print the latest transition that had actions, with its events."""
    from hashell.prediction.plan import plan_of

    found = session_records(session)
    for one in reversed(found.inputs()):
        if any(plan_of(read_input(one.path), None)):
            _show_transition(session, found, one, [])
            return
    session.out(f"no transition did anything {describe_period(found)}")


# -- configurations ----------------------------------------------------------------------------------------------


def show(session: Session, words: list[str]) -> None:
    """Print the configuration in a scheduler input or, with `status`, its whole CIB as XML."""
    session.out("\n".join(configuration_lines(session, words[0], "status" in words[1:])))


def configuration_lines(session: Session, word: str, status: bool) -> list[str]:
    """Return the configuration of a saved scheduler input or the live cluster as lines of text.

    With `status`, return the whole CIB as XML instead. Raises HashellError.
    """
    cib = session.connection.read_cib() if word == "live" else read_input(session_records(session).choose(word).path)
    cib = copy.deepcopy(cib)
    redact_tree(cib, session.obscure_patterns(), list_secret_values(cib))
    return (pretty(cib) if status else Configuration(cib).show()).rstrip("\n").split("\n")


def diff(session: Session, words: list[str]) -> None:
    """Print the difference between two scheduler inputs, either of which may be `live`."""
    before, after = (configuration_lines(session, word, "status" in words[2:]) for word in words[:2])
    if "html" in words[2:]:
        session.out(difflib.HtmlDiff(wrapcolumn=80).make_table(before, after, words[0], words[1]))
        return
    session.print_lines(difflib.unified_diff(before, after, words[0], words[1], lineterm=""))
