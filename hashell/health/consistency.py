"""Health checks that secrets, keys, tokens, corosync.conf and the hashell version are the same on all nodes."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from shlex import quote

from hashell.client.host import Host, last_line, local_or_first, map_hosts
from hashell.client.secrets.inventory import OK, Inventory, find_holders
from hashell.client.secrets.node_discovery import Nodes
from hashell.deploy.corosync.authkey import check_no_rotation
from hashell.deploy.corosync.conf_updates import find_cluster_conf
from hashell.deploy.corosync.conf_validation import list_differing_settings
from hashell.deploy.rolling_upgrade import version_skew
from hashell.deploy.tokens import SYNC, TokenCopy, read_copy
from hashell.health.context import Context
from hashell.health.results import Check, State, conclude
from hashell.model.cib.secret_references import required_secrets
from hashell.model.diagnostics import HashellError
from hashell.model.hints import Advice, Remedy
from hashell.settings import TOKEN_FILE
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.status.membership.peer_diagnosis import find_authkey

_REMOTE_KEY = Path("/etc/pacemaker/authkey")


def check_secrets(context: Context) -> list[Check]:
    """Check that every node has the same value of every secret that it needs."""
    secrets = required_secrets(context.cib)
    if not secrets or not context.is_live:
        return []
    if os.geteuid() and context.has_real_hosts:
        return [Check("secrets", State.UNKNOWN, "secrets were not checked: only root can read them")]
    nodes = Nodes.find(context.cib, context.settings)
    holders = {
        secret: [name for name in names if context.scope.peers or name == context.local_name]
        for secret, names in find_holders(context.cib, nodes, secrets).items()
    }
    inventory = Inventory(context.cib, nodes, holders)
    found = [
        Check("secrets", State.UNKNOWN, f"cannot check the secrets on {node}: {reason}", node=node)
        for node, reason in inventory.errors.items()
    ]
    for secret in secrets:
        states, versions = inventory.states(secret), len(set(inventory.values(secret).values()))
        verb = "sync" if versions or not context.scope.peers else "set"
        advice = Advice("{} repairs it", Remedy(secret.command(verb) + " --from NODE" * (versions > 1)))
        found += [
            Check("secrets", State.PROBLEM, f"secret {secret} on {node}: {states[node]}", advice, node, secret.resource)
            for node in inventory.reached(secret)
            if states[node] != OK
        ]
    passed = "all nodes have the same secrets" if context.scope.peers else "this node has all secrets"
    return conclude("secrets", found, passed, (node for secret in secrets for node in inventory.reached(secret)))


def check_keys(context: Context) -> Iterator[Check]:
    """Check that all nodes have the same authentication key files.

    A node with a different key works only until its next restart.
    """
    members = _select_hosts(context, "member", "voter")
    if members and context.conf and (path := find_authkey(context.settings, context.conf)):
        found = list(compare_key(members, path))
        try:
            check_no_rotation(list(members.values()))
        except HashellError as error:
            found = [Check("keys", State.PROBLEM, error.diagnostics[0].text(), "`cluster rotate-key` finishes it")]
        yield from _conclude(context, "keys", found, "the nodes have the same authkey", members)
    if members and context.list_online("remote", "guest"):
        hosts = _select_hosts(context, "member", "remote")
        # No node has this file if the cluster uses certificates or another location.
        yield from compare_key(hosts, _REMOTE_KEY, is_optional=True)


def compare_key(hosts: Mapping[str, Host], path: Path, *, is_optional: bool = False) -> Iterator[Check]:
    """Report the nodes that lack a key file, or whose key is not the most common one. Raises HashellError."""
    command = f"sha256sum < {quote(str(path))}"
    digests = dict(zip(hosts, map_hosts(hosts.values(), lambda host: last_line(host.run(command).stdout, ""))))
    present = [digest for digest in digests.values() if digest]
    common = max(present, key=present.count, default=None)
    holders = " ".join(node for node, digest in digests.items() if digest == common)
    for node, digest in digests.items():
        if digest != common and (present or not is_optional):
            state = f"differs from that of {holders}" if digest else "is missing or unreadable"
            yield Check("keys", State.PROBLEM, f"{path} on {node} {state}", "copy the key in use to all nodes", node)


def check_tokens(context: Context) -> list[Check]:
    """Check that the HTTP server accepts the same access tokens on all nodes, if it has any."""
    hosts = _select_hosts(context, "member")
    copies = dict(zip(hosts, map_hosts(hosts.values(), lambda host: read_copy(host, TOKEN_FILE))))
    if not any(copy.file for copy in copies.values()):
        return []
    return _conclude(context, "tokens", list(compare_tokens(copies)), "the nodes have the same access tokens", hosts)


def compare_tokens(copies: Mapping[str, TokenCopy]) -> Iterator[Check]:
    """Report each token that only some nodes have or that was revoked, and token files with other permissions."""
    revoked = {key for copy in copies.values() for key in copy.revoked}
    names = {key: entry["name"] for copy in copies.values() for key, entry in copy.tokens.items()}
    for key, name in names.items():
        holders = [node for node, copy in copies.items() if key in copy.tokens]
        if key in revoked:
            message = f"the revoked token {name} is still in {TOKEN_FILE} on {' '.join(holders)}"
            yield Check("tokens", State.PROBLEM, message, Advice("{} deletes it", Remedy(SYNC)), holders[0])
        elif len(holders) < len(copies):
            advice = Advice("run {} there, or `hashell serve token revoke {}`", Remedy(SYNC), name)
            yield Check("tokens", State.PROBLEM, f"the token {name} exists only on {' '.join(holders)}", advice)
    access = {
        node: f"{file.permissions.owner} {file.permissions.mode:o} (directory {file.parents[file.path.parent].mode:o})"
        for node, copy in copies.items()
        if (file := copy.file)
    }
    if len(set(access.values())) > 1:
        message = f"{TOKEN_FILE} has different permissions: " + ", ".join(f"{n}: {a}" for n, a in access.items())
        yield Check("tokens", State.PROBLEM, message, "the server needs root:haclient 640, and 755 for the directory")


def check_corosync_conf(context: Context) -> Iterator[Check]:
    """Compare the parts of corosync.conf on which all nodes must agree."""
    if hosts := list(_select_hosts(context, "member", "voter").values()):
        map_hosts(hosts, Host.conf)  # `compare_corosync_conf` skips a file that cannot be read
        found = list(compare_corosync_conf(hosts))
        names = [host.name for host in hosts]
        yield from _conclude(context, "corosync-conf", found, "the nodes have the same corosync.conf", names)


def compare_corosync_conf(hosts: Sequence[Host]) -> Iterator[Check]:
    """Yield a problem if a reachable host's corosync.conf differs from the local one. Raises HashellError.

    Each node reads its own file at its next start, and may then be unable to join.
    """
    own = CorosyncText(local_or_first(hosts).conf())
    texts = zip(hosts, map_hosts(hosts, find_cluster_conf))
    if others := [host.name for host, text in texts if text is not None and list_differing_settings(own, text)]:
        message = f"corosync.conf on {' '.join(others)} differs from the local one"
        advice = (
            "`corosync diff` shows how they differ; run `corosync push` on the node with the correct file, then "
            "`corosync reload`"
        )
        yield Check("corosync-conf", State.PROBLEM, message, Advice(advice, lead=": "))


def check_releases(context: Context) -> Iterator[Check]:
    """Check that all hashell nodes have the same, supported version, and that they run the installed one."""
    hosts = list(_select_hosts(context, "member", "voter").values())
    answers = version_skew.query_releases(hosts)
    installed = [each for each in answers if each.installed]
    found = [
        Check("releases", State.PROBLEM, message, version_skew.UNSUPPORTED_HINT, node=name)
        for name, message in version_skew.find_unsupported(installed, lambda: context.cib).items()
    ]
    if not found:  # `cluster upgrade`, which these warnings advise, would be refused
        warnings = version_skew.version_skew_warnings(installed)
        found = [Check("releases", State.PROBLEM, each.text(), each.remedy()) for each in warnings]
    for name in sorted({host.name for host in hosts} - {each.name for each in answers}):
        found.append(
            Check("releases", State.UNKNOWN, f"cannot determine which release is installed on {name}", node=name)
        )
    if not installed:
        yield from found
        return
    subject, product = ("the nodes", "hashell") if installed == answers else ("the nodes with hashell", "it")
    message = f"{subject} have the same release of {product}: {installed[0].installed}"
    yield from _conclude(context, "releases", found, message, (each.name for each in installed))


def _select_hosts(context: Context, *kinds: str) -> dict[str, Host]:
    if not context.has_real_hosts or not context.scope.peers:
        return {}
    return {name: host for name, host in context.hosts.items() if name in context.list_online(*kinds)}


def _conclude(context: Context, id: str, found: list[Check], message: str, examined: Iterable[str]) -> list[Check]:
    """Return the results of a check that compares the nodes, adding an OK result if all nodes agree.

    No OK result is added if any node could not be inspected. A separate health check reports such nodes.
    """
    names = {node.name for node in context.board.nodes if node.kind == "member"} | dict(context.board.voters).keys()
    return conclude(id, found, message, examined) if names <= context.hosts.keys() else found
