"""Turns on wait_for_all before a commit adds a replicated resource that the cluster's extra votes cannot protect."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import nullcontext
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.client.host import Host, all_hosts, map_hosts
from hashell.deploy.corosync import conf_updates
from hashell.deploy.corosync.conf_validation import addresses_in
from hashell.deploy.corosync.stale_start import (
    DECLINE,
    WAIT_FOR_ALL,
    describe_stale_start,
    needs_option,
    report_setting,
    require_reloadable,
)
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.setup_plan import Plan, Step, execute_plan
from hashell.model.diagnostics import HashellError
from hashell.model.text.decoding import encode_text
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.wire.corosync.ipc_clients import VotequorumClient
from hashell.stack.wire.corosync.votequorum import INFO_WAIT_FOR_ALL
from hashell.status.membership import queries
from hashell.status.membership.diagnostics import translate_errors

if TYPE_CHECKING:
    from hashell.operations.context import Context
    from hashell.settings import NodeSettings

_BY_HAND = f"run `corosync set {WAIT_FOR_ALL} 1`, `corosync push` and `corosync reload` as root"


def turn_on(context: Context, settings: NodeSettings, conf: CorosyncText, resources: list[str]) -> None:
    """Put the option into effect on all nodes, given the local node's `conf`. Raises HashellError if that fails."""
    connection = context.connection
    connection.approve_change()
    # A request from the network, or one for a user under ACLs, must reach no host's files.
    may_write = not (connection.is_local or connection.user) and (settings.embedded or not os.geteuid())
    try:
        if may_write and (hosts := _list_own_hosts(context, settings)):
            with nullcontext() if settings.embedded else lock_node_list(context.tell, hosts, may_nest=True):
                _set_everywhere(context, settings, all_hosts(context.base_environ()), resources)
        elif not conf.get(WAIT_FOR_ALL) or _awaits_reload(context, settings):
            raise failed("this user or connection may not change corosync.conf", _BY_HAND, reason="permission-denied")
    except HashellError as error:
        cause = error.diagnostics[0]
        raise failed(
            f"cannot set wait_for_all, without which {describe_stale_start(resources)}: {cause.text()}",
            f"{cause.remedy() or 'fix the cause'}; then repeat this change. {DECLINE.capitalize()}",
            reason="wait-for-all-required",
        ) from None


def _list_own_hosts(context: Context, settings: NodeSettings) -> list[Host]:
    """Return the hosts of the node's cluster, or none if the environment does not select that cluster.

    HASHELL_SETTINGS can direct a bundled tool to a node of any embedded cluster.
    """
    try:
        hosts = all_hosts(context.base_environ())
    except HashellError:
        if settings.embedded:
            return []
        raise
    return hosts if any(host.settings.corosync_conf == settings.corosync_conf for host in hosts) else []


def _set_everywhere(context: Context, settings: NodeSettings, hosts: Sequence[Host], resources: list[str]) -> None:
    """Add the option to each host's own file, and reload. A running partition keeps its quorum.

    A host that is down is the one that would start outdated. It may be unreachable only if the option is in effect
    already, which it is not before all hosts have had it.
    """
    is_active, expected = _query_daemon(context, settings)

    def read(host: Host) -> CorosyncEditor | None:
        try:
            return CorosyncEditor(host.conf())
        except HashellError:
            if is_active and not host.local and any(each.local and _has_option(each) for each in hosts):
                return None
            raise

    confs = [(host, conf) for host, conf in zip(hosts, map_hosts(hosts, read)) if conf is not None]
    if not all(needs_option(conf) for _, conf in confs if conf.get(WAIT_FOR_ALL)):
        return  # the user has declined on another node
    reached = [host for host, _ in confs]
    require_reloadable(reached)
    lacking = [(host, conf) for host, conf in confs if not conf.get(WAIT_FOR_ALL)]
    if is_active and not lacking:
        return
    # A reload would also apply votes that are waiting for a restart, such as those of a new quorum device.
    has_other_votes = any(conf.count_votes().expected != expected for _, conf in confs)
    if has_other_votes and not is_active:
        message = "corosync.conf has a change of the votes that is not in effect"
        raise failed(message, "apply it with `cluster restart --all`", reason="corosync-config-differs")
    conf_updates.check_files(context.tell, reached, addresses_in(str(confs[0][1])), is_reload=True)

    def write(_progress: object) -> None:
        for host, conf in lacking:
            conf.set(WAIT_FOR_ALL, "1")
            host.write(host.settings.corosync_conf, encode_text(str(conf)))

    execute_plan(Plan([host for host, _ in lacking], [Step("", write)]), context.tell)
    if not has_other_votes:
        _reload(context, settings)
    report_setting(resources, context.tell)


def _awaits_reload(context: Context, settings: NodeSettings) -> bool:
    """Return whether the local membership daemon is known to run without the option."""
    try:
        return not _query_daemon(context, settings)[0]
    except HashellError:  # this user may not ask it
        return False


def _has_option(host: Host) -> bool:
    return bool(CorosyncText(host.conf()).get(WAIT_FOR_ALL))


def _reload(context: Context, settings: NodeSettings) -> None:
    with translate_errors():
        refusal = context.run(queries.reload(settings))
    if refusal or not _query_daemon(context, settings)[0]:
        message = f"this node did not reload corosync.conf: {refusal.removeprefix('error: ') or 'no answer'}"
        raise failed(message, "see `corosync status`", reason="corosync-config-rejected")


def _query_daemon(context: Context, settings: NodeSettings) -> tuple[bool, int]:
    """Return whether the local membership daemon has the option in effect, and the votes that it expects."""

    async def query() -> tuple[bool, int]:
        async with queries.connected(VotequorumClient(settings)) as client:
            info = await client.info(0)
        return bool(info.flags & INFO_WAIT_FOR_ALL), info.expected_votes

    with translate_errors():
        return context.run(query())
