"""Handlers that change corosync.conf: set, edit, link, and keeping it the same on all nodes (push, pull, diff)."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from hashell.authoring.input_files import read_source_bytes
from hashell.client.diagnostics import failed
from hashell.client.host import Host, all_hosts, chosen_hosts
from hashell.deploy.corosync import conf_updates
from hashell.deploy.corosync.conf_validation import conf_warnings
from hashell.deploy.setup_plan import Plan, execute_plan
from hashell.history.history_files import logs_of
from hashell.model.diagnostics import HashellError
from hashell.model.text.decoding import encode_text
from hashell.model.text.input_limits import MAX_TEXT_BYTES
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.all_nodes import print_differences
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.commands.corosync import own_host
from hashell.shell.diagnostics import WrongArguments, usage_error
from hashell.shell.session import Session
from hashell.shell.timing_warnings import confirm_conf_timing
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.line_syntax import decode_conf, is_portable
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_SET = "set PATH VALUE [INDEX] [PATH VALUE [INDEX]]…"


def show_and_apply(session: Session, plan: Plan) -> None:
    """Print the diff of a planned corosync.conf change, then apply it."""
    session.print_lines(plan.difference)
    if plan.confs is not None:
        confirm_conf_timing(session, *plan.confs)
    execute_plan(plan, session.tell)


def set_(session: Session, words: list[str]) -> None:
    """Set values in corosync.conf. Several can be given, because some are only valid together."""
    rest = list(words)
    wanted: list[tuple[str, str, int]] = []
    while rest:
        if len(rest) == 1 or "." not in rest[0]:
            raise usage_error(
                "corosync", _SET, f"'{rest[0]}' is " + ("not an index" if wanted else "not a path such as totem.token")
            )
        path, value = rest.pop(0), rest.pop(0)
        wanted.append((path, value, int(rest.pop(0)) if rest and rest[0].isdigit() else 0))

    def work(text: CorosyncEditor) -> None:
        for path, value, index in wanted:
            text.set(path, value, index)
        text.reconcile_encryption([path for path, _, _ in wanted])

    hosts, own = all_hosts(session.environ()), own_host(session)
    show_and_apply(session, conf_updates.plan_change(session.tell, hosts, own, work))


def edit(session: Session, words: list[str]) -> None:
    """Open corosync.conf in the user's editor, repeating until it is valid.

    A script can set EDITOR to a non-interactive program.
    """
    from hashell.shell.commands.configure.external_editor import chosen_editor, editor_command, run_editor

    preferred = session.preferences.get("core.editor")
    if not session.terminal and not chosen_editor(preferred):
        raise failed(
            "edit needs a terminal or a non-interactive editor",
            "name one: EDITOR='sed -i s/A/B/'; or use: corosync set PATH VALUE",
            reason="terminal-required",
        )
    own = own_host(session)
    stored = own.read(own.settings.corosync_conf)
    before = current = decode_conf(stored)
    while True:
        with tempfile.NamedTemporaryFile(suffix=".conf", prefix="corosync-") as file:
            file.write(encode_text(current))
            file.flush()
            run_editor(editor_command(preferred), file.name)
            current = decode_conf(read_source_bytes(file.name, MAX_TEXT_BYTES))
        if current == before and is_portable(stored):
            session.note("nothing was changed in corosync.conf")
            return
        try:
            conf_updates.validate_for_hosts(session.tell, all_hosts(session.environ()), own, current, before=before)
            confirm_conf_timing(session, current, before)
        except HashellError as error:
            if not session.terminal or session.has_agreed:
                raise  # -y and -F would answer the prompt below with yes forever
            session.tell(*error.diagnostics)
            if not session.ask("Edit or discard changes (yes to edit, no to discard)?"):
                return
            continue
        session.tell(*conf_warnings(current, before))
        own.write(own.settings.corosync_conf, encode_text(current))
        session.connection.count_change()
        session.note(
            "corosync.conf written; `corosync push` copies it to the other nodes; "
            f"{conf_updates.activation_hint(current, before)}"
        )
        return


@exclusive
def push(session: Session, words: list[str]) -> None:
    """Copy the local corosync.conf to the named nodes, by default to all others."""
    own = own_host(session)
    conf_updates.check_encoding(own, own.read(own.settings.corosync_conf))
    text = _read_valid_conf(session, own, own)
    others = [host for host in chosen_hosts(session.environ(), words) if host.name != own.name]
    before = others[0].conf() if others else text
    confirm_conf_timing(session, text, before)
    execute_plan(conf_updates.plan_copy(text, own, others, force=session.options.force), session.tell)
    for host in others:
        session.note(f"corosync.conf copied to {host.name}")
    session.note(conf_updates.activation_hint(text, before))


@exclusive
def pull(session: Session, words: list[str]) -> None:
    """Replace the local corosync.conf with that of another node."""
    own = own_host(session)
    other = chosen_hosts(session.environ(), words[:1])[0]
    if other.name == own.name:
        raise failed(
            f"cannot pull corosync.conf: {own.name} is this node", "name another node", reason="local-node-named"
        )
    text, before = _read_valid_conf(session, own, other), own.conf()
    confirm_conf_timing(session, text, before)
    execute_plan(conf_updates.plan_copy(text, other, [own], force=True), session.tell)
    session.note(f"corosync.conf copied from {other.name}; {conf_updates.activation_hint(text, before)}")


def _read_valid_conf(session: Session, own: Host, origin: Host) -> str:
    """Read, validate and return a host's corosync.conf. Raises HashellError."""
    where = f"{origin.name}: corosync.conf"
    return conf_updates.validate_for_hosts(session.tell, all_hosts(session.environ()), own, origin.conf(), where)


def diff(session: Session, words: Arguments) -> None:
    """Compare corosync.conf across nodes, as a diff or by checksum."""

    def common(host: Host) -> bytes:
        """Return a host's corosync.conf in a form that can be compared with the local one.

        The log file path is normalized, because each node of an embedded cluster has its own.
        """
        return encode_text(conf_updates.text_for(host.conf(), host, own))

    own = own_host(session)
    hosts = chosen_hosts(session.environ(), words)
    texts = {host.name: common(host) for host in hosts}
    print_differences(session, "corosync.conf", texts, (own.name, common(own)), checksum=words.has("--checksum"))


def log(session: Session, words: list[str]) -> None:
    """Print the log file that corosync.conf specifies, or the node's default log."""

    own = own_host(session)
    path = CorosyncText(own.conf()).value("logging.logfile")
    places = [Path(path)] if path and (not own.local or Path(path).is_file()) else logs_of(own.settings)
    if not places:
        raise failed(
            "the membership daemon has no log file",
            "see the system's journal: journalctl -u corosync",
            reason="no-such-file",
        )
    session.out(own.read(places[0]).decode("utf-8", "replace").rstrip("\n"))


# -- links -------------------------------------------------------------------------------------------------------


def link_show(session: Session, words: list[str]) -> None:
    text = CorosyncText(own_host(session).conf())
    for number, addresses in text.links().items():
        session.out(f"link {number}:")
        for name, address in addresses.items():
            session.out(f"  {name}: {address}")
        options = text.link_options(number)
        if options:
            session.out("  " + " ".join(f"{k}={v}" for k, v in options.items()))


def _parse_link_arguments(words: list[str], usage: str) -> tuple[Mapping[str, str], Mapping[str, str]]:
    """Parse NODE=ADDRESS pairs before the word `options`, and NAME=VALUE pairs after it."""
    cut = words.index("options") if "options" in words else len(words)
    for word in words[:cut] + words[cut + 1 :]:
        if "=" not in word:
            raise HashellError(WrongArguments(command="corosync.link", usage=usage, problem=f"'{word}' has no '='"))
    return (dict(w.split("=", 1) for w in words[:cut]), dict(w.split("=", 1) for w in words[cut + 1 :]))


@exclusive
def _change_links(session: Session, work: Callable[[CorosyncEditor], object]) -> None:
    hosts, own = all_hosts(session.environ()), own_host(session)
    show_and_apply(session, conf_updates.plan_live_change(session.tell, SessionCluster(session), hosts, own, work))


def link_add(session: Session, words: list[str]) -> None:
    addresses, options = _parse_link_arguments(words, "add NODE=ADDRESS… [options NAME=VALUE…]")
    _change_links(session, lambda text: session.note(f"adding link {text.add_link(addresses, options)}"))


def link_update(session: Session, words: list[str]) -> None:
    number = _number(words[0])
    addresses, options = _parse_link_arguments(words[1:], "update LINK [NODE=ADDRESS…] [options NAME=[VALUE]…]")
    _change_links(session, lambda text: text.update_link(number, addresses, options))


def link_remove(session: Session, words: list[str]) -> None:
    number = _number(words[0])
    _change_links(session, lambda text: text.remove_link(number))


def _number(word: str) -> int:
    if not word.isdigit():
        raise failed(f"'{word}' is not a link number", "`corosync link show` lists them", reason="invalid-value")
    return int(word)
