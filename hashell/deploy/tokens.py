"""Distribution of the HTTP server's access tokens to all nodes.

Beside each token file, a ledger lists the ids of the tokens that were shared and revoked. Ledgers only grow, so merging
them gives the same result in any order, and an outdated node cannot bring a revoked token back. A token that no ledger
lists stays on its node, because an earlier release may have deleted it from the others on purpose.

Only the name and the digest of a token are interpreted here. Its other fields are copied as they are.
"""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from hashell.client.diagnostics import failed
from hashell.client.factory import connect
from hashell.client.host import Host, Permissions, all_hosts, in_cluster, map_hosts
from hashell.client.sources import LiveSource
from hashell.client.voters import resource_hosts
from hashell.deploy.node_files import NodeFile, install_file, read_files
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.lightclass import dataclass, field
from hashell.model.cib.revoked_tokens import identify_token, read_revoked, write_revoked
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings

#: Tokens have their own lock, so that a revocation never waits for a rolling upgrade.
_LOCK = "/run/hashell-tokens.lock"
_CIB_SECONDS = 60.0
SYNC = "hashell serve token sync"

#: Applies a function to the set of revoked ids in the CIB. Raises HashellError.
CibEditor = Callable[[Callable[[set[str]], set[str]]], None]


@dataclass(frozen=True)
class TokenCopy:
    """The token file and the ledger of one node."""

    file: NodeFile | None = None
    header: Mapping[str, Any] = field(default_factory=dict)  # the file's members other than the tokens
    tokens: Mapping[str, Mapping[str, Any]] = field(default_factory=dict, repr=False)  # by id
    shared: frozenset[str] = frozenset()
    revoked: frozenset[str] = frozenset()


def locate_ledger(path: Path) -> Path:
    return path.with_name(f"{path.name}.ledger")


def list_hosts(settings: NodeSettings) -> list[Host]:
    """Return the hosts that share this host's tokens, or none unless root calls this on a full cluster node."""
    if settings.embedded or os.geteuid() or not in_cluster(settings):
        return []
    hosts = resource_hosts(all_hosts(os.environ))
    return hosts if any(host.local and not host.settings.embedded for host in hosts) else []


def lock_tokens(progress: ProgressCallback, hosts: Sequence[Host]) -> AbstractContextManager[None]:
    """Return a context manager that holds the cluster-wide lock on the token files."""
    return lock_node_list(progress, hosts, _LOCK, "the access tokens")


def read_copy(host: Host, path: Path) -> TokenCopy:
    """Read a node's tokens. Raises HashellError if the host is unreachable or a file is damaged."""
    files = read_files(host, [path, locate_ledger(path)])
    file, ledger = files.get(path), files.get(locate_ledger(path))
    try:
        header = json.loads(file.data) if file else {"tokens": []}
        tokens = {identify_token(entry["digest"]): entry for entry in header.pop("tokens") if entry["name"]}
        lists = json.loads(ledger.data) if ledger else {"shared": [], "revoked": []}
        shared, revoked = (frozenset(map(str, lists[key])) for key in ("shared", "revoked"))
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        raise failed(
            f"{host.name}: {path} or its ledger is damaged",
            f"delete {path}* on that node, then: {SYNC}",
            reason="invalid-file",
        ) from None
    return TokenCopy(file, header, tokens, shared, revoked)


def distribute(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    path: Path,
    edit_cib: CibEditor,
    *,
    share: Collection[str] = (),
    revoke: str = "",
) -> None:
    """Bring the token files of all reachable hosts up to date. The first host must be the local one.

    `share` names local tokens to copy to the others, and `revoke` a token to delete everywhere. If a host is missed,
    the revocations are recorded in the CIB. Raises HashellError if that fails, or if no node has the token to revoke.
    """
    own = read_copy(hosts[0], path)
    missed: dict[str, str] = {}

    def attempt(work: Callable[[Host], TokenCopy | None], host: Host) -> TokenCopy | None:
        try:
            return work(host)
        except HashellError as error:
            missed[host.name] = error.diagnostics[0].text()
            return None

    answers = [own, *map_hosts(hosts[1:], partial(attempt, partial(read_copy, path=path)))]
    copies = {host.name: copy for host, copy in zip(hosts, answers) if copy is not None}
    known = {key: entry for copy in copies.values() for key, entry in copy.tokens.items()}
    doomed = {key for key, entry in known.items() if entry["name"] == revoke}
    revoked = doomed.union(*(copy.revoked for copy in copies.values()))
    shared = {key for key, entry in own.tokens.items() if entry["name"] in share}
    shared = shared.union(*(copy.shared for copy in copies.values())) - revoked
    model = next((copy for copy in copies.values() if copy.file), None)

    def update(host: Host) -> None:
        if model is not None and model.file is not None:
            kept = {**copies[host.name].tokens, **{key: entry for key, entry in known.items() if key in shared}}
            tokens = [entry for key, entry in kept.items() if key not in revoked]
            ledger = {"shared": sorted(shared), "revoked": sorted(revoked)}
            header = _merge_headers([*copies.values(), model], [entry["digest"] for entry in tokens])
            text, parents = _encode({**header, "tokens": tokens}), model.file.parents
            install_file(progress, host, NodeFile(locate_ledger(path), _encode(ledger), Permissions(0o600), parents))
            install_file(progress, host, NodeFile(path, text, model.file.permissions, parents))

    map_hosts([host for host in hosts if host.name in copies], partial(attempt, update))
    if updated := [name for name in copies if name not in missed]:
        note(progress, f"{path} is up to date on {' '.join(updated)}")
    for name, cause in missed.items():
        warn(progress, f"the tokens on {name} were not updated: {cause}", f"when that is repaired: {SYNC}")
    if not missed:
        with suppress(HashellError):  # an entry that remains is harmless
            edit_cib(lambda listed: listed - revoked)
    elif revoked:
        _record_revocations(progress, edit_cib, revoked, missed, is_required=bool(revoke))
    if revoke and not doomed:
        raise failed(
            f"{path} has no token named {revoke!r} on {' '.join(copies)}",
            "list the tokens: hashell serve token list",
            reason="no-such-token",
        )


def _merge_headers(copies: Sequence[TokenCopy], digests: Sequence[str]) -> dict[str, Any]:
    """Return the members other than the tokens for a file with these digests. Later copies take precedence.

    A list grants a permission to the tokens whose digests it holds, so it is merged from all copies.
    """
    members = [(key, value) for copy in copies for key, value in copy.header.items()]
    lists = [(key, value) for key, value in members if isinstance(value, list)]
    granted = {key: [one for one in digests if any(k == key and one in v for k, v in lists)] for key, _ in lists}
    return dict(members) | granted


def _encode(document: Mapping[str, Any]) -> bytes:
    return (json.dumps(document, indent=2) + "\n").encode()


def _record_revocations(
    progress: ProgressCallback, edit_cib: CibEditor, revoked: set[str], missed: Iterable[str], *, is_required: bool
) -> None:
    names = " ".join(missed)
    try:
        edit_cib(lambda listed: listed | revoked)
    except HashellError as error:
        message = f"revoked tokens may still work on {names}: cannot record them in the CIB: "
        message += error.diagnostics[0].text()
        hint = f"when the cluster has quorum or the node is back: {SYNC}"
        if is_required:
            raise failed(message, hint, reason="failed-on-nodes") from None
        warn(progress, message, hint)
    else:
        note(progress, f"the CIB lists the revoked tokens, so the server on {names} refuses them once it is a member")


def edit_live_cib(source: LiveSource, edit: Callable[[set[str]], set[str]]) -> None:
    """Change the revoked ids in the CIB of a cluster with quorum, outside the history of `configure rollback`."""

    async def change() -> None:
        async with connect(source) as cluster:
            if await cluster.lacks_quorum():
                raise failed("this node has no quorum", reason="no-quorum")
            with cluster.without_record():
                listed = read_revoked(await cluster.cib())
                if edit(listed) != listed:
                    await cluster.change(lambda cib: write_revoked(cib.root, edit(read_revoked(cib.root))))

    try:
        asyncio.run(asyncio.wait_for(change(), _CIB_SECONDS))
    except TimeoutError:
        raise failed("the cluster does not answer", reason="timed-out") from None
