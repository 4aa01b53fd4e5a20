"""Handlers of the corosync level that query or reload the running membership daemon."""

from __future__ import annotations

from collections.abc import Coroutine, Sequence
from contextlib import suppress
from typing import Any, TypeVar

from hashell.client.diagnostics import NeedsLiveCluster, UnreadableFile, Warned, failed
from hashell.client.host import Host, all_hosts
from hashell.client.sources import LiveSource
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.secrets import redact_file
from hashell.settings import NodeSettings
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.status.membership import queries
from hashell.status.membership.diagnostics import translate_errors
from hashell.status.membership.ring_status import RingView
from hashell.system.limited_reads import read_text

T = TypeVar("T")


def own_host(session: Session) -> Host:
    """Return the host whose corosync.conf is used: the node selected with -N, or this host."""
    hosts = all_hosts(session.environ())
    named = [h for h in hosts if h.name == session.options.node]
    local = [h for h in hosts if h.local]
    if not named and not local:
        raise failed(
            "this host is not a node of the cluster",
            f"use -N NODE to select which node's corosync.conf to use; nodes: {' '.join(h.name for h in hosts)}",
            reason="not-in-cluster",
        )
    return (named or local)[0]


def find_settings(session: Session) -> NodeSettings:
    """Return the settings of the node that the session connects to. Raises HashellError for a CIB file."""
    source = session.find_base_source()
    if not isinstance(source, LiveSource):
        raise HashellError(NeedsLiveCluster(what="querying the membership"))
    return source.settings


def query_membership(session: Session, work: Coroutine[Any, Any, T]) -> T:
    """Run a query of the membership daemon and return its result, converting failures to HashellError."""
    with translate_errors():
        return session.run(work)


def has_fence_race(session: Session) -> bool:
    """Return whether a fence race is possible: two_node is set and neither node delays fencing. Raises HashellError."""
    from hashell.grammar.checks.fence_race import has_fence_race as fence_at_once

    if not fence_at_once(session.cib()) or (settings := find_settings(session)).embedded:
        return False
    key = "quorum.two_node"
    return str(query_membership(session, queries.read_map(settings, (key,))).get(key)) == "1"


def ring_addresses(session: Session) -> dict[str, Sequence[str]]:
    """Return each node's addresses from the node list, in link order. Raises HashellError."""
    nodes = query_membership(session, queries.node_list(find_settings(session)))
    return {node.name: node.addresses for node in nodes.values()}


def list_members(session: Session) -> list[Host]:
    """Return the hosts that are in the membership now. Raises HashellError if no membership daemon answers."""
    absent = {each.node for each in session.run(queries.read_membership(LiveSource(find_settings(session)))).absent}
    members = ring_addresses(session).keys() - absent
    return [host for host in all_hosts(session.environ()) if host.name in members]


def status(session: Session, words: list[str]) -> None:
    usage = "corosync status [ring|quorum|cpg|qdevice|qnetd] [--output-as=text|json|xml]"
    form = session.options.form
    settings = find_settings(session)
    kind = words[0] if words else "ring"
    parts = {"quorum": _print_quorum, "cpg": _print_cpg, "qdevice": _print_qdevice, "qnetd": _print_qnetd}
    if kind not in ("ring", *parts):
        raise failed(f"unknown status type '{kind}'", usage, reason="unexpected-argument")
    if kind == "ring":
        from hashell.status.membership.output_formats import status_json, status_text, status_xml
        from hashell.status.membership.peer_views import add_peer_views

        view = _view(session, settings)
        if form == "text":
            view = add_peer_views(view, settings)
        render = {"text": status_text, "json": status_json, "xml": status_xml}
        session.out(render[form](view))
        if form == "text" and len(view.names) > 1 and len(view.members) == 1:
            from hashell.deploy.corosync.removed_nodes import detect_local_removal

            removed = detect_local_removal(session.environ())
            session.tell(*([removed] if removed is not None else []))
    elif form == "text":
        parts[kind](session, settings)
    else:
        _, lines = session.output.capture(lambda: parts[kind](session, settings))
        replace(session.output, form=form).document("corosync status", int(ExitCode.OK), lines)


def _print_qnetd(session: Session, _settings: NodeSettings) -> None:
    from hashell.deploy.corosync.quorum_device import server_status

    session.out(server_status(all_hosts(session.environ())))


def tune(session: Session, words: list[str]) -> None:
    from hashell.model.query import CibQuery
    from hashell.model.query.dlm import uses_dlm
    from hashell.status.membership import output_formats
    from hashell.status.membership.token_proposal import propose
    from hashell.system.cloud import detect_local_cloud

    settings = find_settings(session)
    view, has_dlm = _view(session, settings), False
    with suppress(HashellError):  # a voter has no CIB
        has_dlm = uses_dlm(CibQuery(session.cib().root))
    proposal = propose(view, detect_local_cloud(settings), has_dlm=has_dlm)
    render = {"text": output_formats.tune_text, "json": output_formats.tune_json, "xml": output_formats.tune_xml}
    session.out(render[session.options.form](proposal))


def _view(session: Session, settings: NodeSettings) -> RingView:
    from hashell.status.membership.status_collector import collect

    return query_membership(session, collect(settings))


def _print_quorum(session: Session, settings: NodeSettings) -> None:
    found = query_membership(session, queries.quorum(settings))
    session.out(f"quorate:        {'yes' if found.quorate else 'NO'}")
    session.out(f"expected votes: {found.votes.expected}")
    session.out(f"total votes:    {found.votes.total}")
    session.out(f"quorum:         {found.votes.quorum}\n")
    for node in found.nodes:
        votes = found.votes.of.get(node.nodeid, 0)
        session.out(f"  {node.name} ({node.nodeid}): {votes} vote{'s' * (votes != 1)}, {node.state}")
    if not found.quorate and (membership := session.run(queries.read_membership(LiveSource(settings)))).is_blocked:
        session.out(session.adapt_hint(f"\n{membership.describe_wait()}; see `help Quorum`"))


def _print_qdevice(session: Session, settings: NodeSettings) -> None:
    """Print this node's quorum device configuration, and whether the device is voting."""
    from hashell.deploy.corosync.quorum_device import require_device

    text = require_device(all_hosts(session.environ()))
    votes = {True: "yes", False: "no", None: "not running"}[query_membership(session, queries.device_votes(settings))]
    net = dict(line.split(": ", 1) for line in text.get("quorum.device.net"))
    session.out(
        "\n".join(
            [
                f"server:     {net.get('host')}:{net.get('port', '5403')}",
                f"votes here: {votes}",
                *(f"{key}: {value}" for key, value in net.items() if key not in ("host", "port")),
                *(f"heuristics {line}" for line in text.get("quorum.device.heuristics")),
            ]
        )
    )


def _print_cpg(session: Session, settings: NodeSettings) -> None:
    for one in query_membership(session, queries.processes(settings)):
        session.out(f"{one.group:<24} {one.node}  pid {one.pid}")


def show(session: Session, words: list[str]) -> None:
    path = find_settings(session).corosync_conf
    try:
        session.out(redact_file(read_text(path)).rstrip("\n"))
    except OSError as error:
        raise HashellError(UnreadableFile(path=str(path), reason=error.strerror or str(error))) from None


def get(session: Session, words: list[str]) -> None:
    """Print a value from corosync.conf or, failing that, the runtime cmap keys with that prefix."""
    if values := CorosyncText(own_host(session).conf()).get(words[0]):
        session.out("\n".join(values))
        return

    found = query_membership(session, queries.read_map(find_settings(session), prefix=words[0]))
    if not found:
        raise failed(
            f"no key begins with {words[0]} in Corosync's runtime map (cmap)",
            "try: corosync get nodelist.",
            reason="no-such-key",
        )
    session.out("\n".join(f"{key} = {value}" for key, value in found.items()))


def _read_loaded_config(session: Session, settings: NodeSettings) -> list[object]:
    """Return the sections of corosync.conf as the membership daemon has loaded them."""
    sections = ("totem.", "nodelist.", "quorum.", "logging.", "system.", "uidgid.")
    return [query_membership(session, queries.read_map(settings, prefix=section)) for section in sections]


def _confirm_deleted_members(session: Session, settings: NodeSettings) -> None:
    """Raise HashellError if corosync.conf lacks nodes that are members now, unless the user accepts that."""
    from hashell.operations.harm import Harm, Risk

    try:
        listed = CorosyncText(read_text(settings.corosync_conf)).nodes()
    except OSError:
        return  # The daemon reads the file itself.
    kept = {node.get(key) for node in listed for key in ("nodeid", "name", "ring0_addr")}
    members = (node for node in query_membership(session, queries.quorum(settings)).nodes if node.state == "member")
    if deleted := [node.name for node in members if not kept & {str(node.nodeid), node.name}]:
        message = f"corosync.conf lacks running nodes ({' '.join(deleted)}), and a node that a reload deletes is fenced"
        hint = "restore the file, and use `cluster remove`"
        session.confirm_risks([Risk(Harm.DUPLICATE, message, hint, hazard=Hazard.DELETED_MEMBER)])


def reload(session: Session, words: list[str]) -> None:
    from hashell.deploy.corosync.conf_updates import TIMING_JUDGED, check_files, restart_hint
    from hashell.shell.timing_warnings import confirm_conf_timing, warn_of_dlm_token
    from hashell.stack.corosyncconf.restart_keys import find_pending_restart_keys

    settings = find_settings(session)
    known = {(name, address) for name, found in ring_addresses(session).items() for address in found}
    ring = [] if session.options.force else list_members(session)
    check_files(session.tell, all_hosts(session.environ()), known, ring, is_reload=True)
    # A procedure has stopped the node that it deletes, but the membership may not show that yet.
    judged = [Hazard.UNSAFE_TIMING, Hazard.DELETED_MEMBER] if TIMING_JUDGED in session.environ() else []
    with session.accepting(judged):
        _confirm_deleted_members(session, settings)
        with suppress(OSError):
            confirm_conf_timing(session, read_text(settings.corosync_conf))
    before = _read_loaded_config(session, settings)
    if refusal := query_membership(session, queries.reload(settings)):
        message = f"this node did not reload corosync.conf: {refusal.removeprefix('error: ')}"
        raise failed(message, "fix the cause, then run `corosync reload` again", reason="invalid-file")
    if _read_loaded_config(session, settings) != before:
        session.connection.count_change()
    session.note("corosync.conf was reloaded")
    running = query_membership(session, queries.read_map(settings, prefix="totem."))
    with suppress(OSError):
        text = read_text(settings.corosync_conf)
        if waiting := restart_hint(find_pending_restart_keys(running, text)):
            session.tell(Warned(message=f"some corosync.conf settings are not in effect yet: {waiting}"))
    warn_of_dlm_token(session)
