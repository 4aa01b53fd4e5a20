"""Reads secret values from a user's directory and, before a commit, copies them to nodes that lack them."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping
from pathlib import Path

from lxml.etree import _Element as Element

from hashell.client.diagnostics import Note, UnreadableFile, Warned, failed
from hashell.client.secrets.inventory import Inventory, find_holders, find_users
from hashell.client.secrets.node_discovery import Nodes
from hashell.client.secrets.updates import Update
from hashell.client.secrets.value_reader import read_value, validate_value
from hashell.client.sources import LiveSource
from hashell.deploy.secrets.cluster_secrets import ClusterSecrets, refuse_fencing_newline
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.secret_references import Secret, is_portable, remove_ban, required_secrets
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import HIDDEN, has_secrets
from hashell.operations.context import Context
from hashell.operations.results import Change


def read_secret_directory(directory: Path, cib: Element, resources: Collection[str]) -> dict[Secret, str]:
    """Read the given resources' secret values from RESOURCE/PARAMETER files in a directory.

    An inherited secret may instead be filed under the template or container that declares it. Raises HashellError if a
    value is missing or unusable.
    """
    if not os.path.isdir(directory):
        raise HashellError(UnreadableFile(path=str(directory), reason="it is not a directory"))
    owners = {pair.get("id"): owner.get("id", "") for owner in Cib(cib).objects() for pair in owner.iter("nvpair")}
    values = {}
    for secret, pair in required_secrets(cib).items():
        if secret.base.resource in resources:
            paths = [directory / name / secret.parameter for name in (secret.base.resource, owners[pair])]
            path = next(filter(os.path.isfile, paths), None)
            if path is None:
                raise failed(
                    f"secret {secret} has no value in the secrets directory",
                    f"put the value into the file {paths[0]}",
                    reason="secret-missing",
                )
            values[secret] = read_value(str(path), str(secret))
            validate_value(values[secret])
            refuse_fencing_newline(Cib(cib), [secret], values[secret])
    return values


def require_readable_value(context: Context, value: str) -> None:
    """Raise HashellError if Pacemaker would truncate a secret value and some node may be running Pacemaker."""
    cluster = context.cluster()
    if not is_portable(value) and not all(context.run(cluster.is_ours(n)) for n in context.cib().member_names()):
        raise failed(
            "Pacemaker cannot read this secret value intact, and some nodes may be running Pacemaker",
            "use one line of 1 to 254 bytes without white space at its end",
            reason="unsupported-on-pacemaker",
        )


class SecretSync:
    """Copies secret parameter values to the nodes that need them for a configuration change.

    This covers the supplied `values`, and any secrets that the new CIB (`after`) newly requires.

    The constructor only plans the copies. It raises HashellError if a node could be left without a current value. If a
    resource was banned from a node for lack of a secret that will now be copied, it removes that ban from `after`.
    """

    def __init__(self, context: Context, before: Element, after: Element, values: dict[Secret, str]) -> None:
        self.changes: list[Change] = []
        self._context = context
        self._update: Update | None = None
        source = context.cluster().source
        if not isinstance(source, LiveSource) or not has_secrets(after):
            if values:
                context.tell(Note(message="this is a CIB file, so no secret is compared or copied"))
            return
        nodes = Nodes.find(after, source.settings)
        had, needed = (find_users(cib, nodes, required_secrets(cib)) for cib in (before, after))
        new = [secret for secret, users in needed.items() if not set(users).issubset(had.get(secret, ()))]
        if new and context.connection.is_local:
            raise failed(
                f"secret {new[0]} must be copied to the nodes, which a request over the network is not allowed to do",
                "run `hashell apply --secrets` on a node",
                reason="secret-missing",
            )
        inventory = Inventory(before, nodes, find_holders(after, nodes, dict.fromkeys([*values, *new])))
        self._update = Update(context.connection, inventory, context.tell)
        for secret in inventory.holders:
            if secret not in values and not inventory.values(
                secret.base if secret.base in inventory.holders else secret
            ):
                hint = (
                    f"pass --secrets DIRECTORY, with the value in DIRECTORY/{secret.base.resource}/{secret.parameter}"
                )
                raise failed(f"secret {secret} is not stored on the nodes", hint, reason="secret-missing")
            value = values.get(secret) or inventory.choose_value(secret)
            self._compare(inventory, secret, value, is_new=secret in new)
            self._update.add(secret, value, inventory.reached(secret))
            for node in inventory.reached(secret):
                remove_ban(after, secret, node)

    def _compare(self, inventory: Inventory, secret: Secret, value: str, *, is_new: bool) -> None:
        copies = {node: inventory.copies[node][secret] for node in inventory.reached(secret)}
        wrong = {
            node: "missing" if copy.data is None else "differs" for node, copy in copies.items() if copy.value != value
        }
        for node in (node for node in inventory.holders[secret] if node in inventory.errors):
            message = f"cannot access secret {secret} on {node}: {inventory.errors[node]}"
            if wrong or is_new or not copies:
                raise failed(
                    message, "run as root, with all nodes up and reachable by ssh", reason="secret-inaccessible"
                )
            self._context.tell(
                Warned(
                    message=message,
                    hint="to check that node's copy of the secret, repeat the command when the node is back",
                )
            )
        if wrong:
            action = "create" if all(copy.data is None for copy in copies.values()) else "update"
            states = ", ".join(f"{state} on {node}" for node, state in wrong.items())
            self.changes.append(Change("/".join(secret), "secret", action, states, HIDDEN))
            require_readable_value(self._context, value)

    def deliver(self, commit: Callable[[], object]) -> None:
        """Write the secret files on the nodes, then call `commit`. If either fails, restore the former files."""
        if self._update is None or not self.changes:
            commit()
            return
        try:
            # A rollback record could not restore the files, and would hold a value that has just left the CIB.
            with self._context.cluster().without_record():
                self._update.apply(commit)
        except BaseException:
            self._update.roll_back()
            raise
        self._context.connection.count_change()


def commit_with_secrets(
    context: Context, before: Element, after: Element, values: Mapping[str, str], commit: Callable[[], object]
) -> None:
    """Store the secrets that a change of the live cluster adds, and call `commit`. Raises HashellError.

    `values` holds the secrets by parameter name.
    """
    source, existing = context.cluster().source, required_secrets(before)
    assert isinstance(source, LiveSource)
    added = (secret for secret in required_secrets(after) if secret not in existing)
    secrets = {secret: values[secret.parameter] for secret in added if secret.parameter in values}
    for value in values.values():
        validate_value(value)
    with ClusterSecrets(context.connection, source.settings, context.tell).lock():
        SecretSync(context, before, after, secrets).deliver(commit)
