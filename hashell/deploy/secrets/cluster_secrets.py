"""Setting, removing and synchronizing secrets on a running cluster.

Every change keeps one invariant: a node either has the current value, or the CIB bans the resource from it. Files are
therefore written before the CIB refers to them, and removed after it has stopped doing so.
"""

from __future__ import annotations

import copy
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager

from lxml.etree import _Element as Element

from hashell.client.connection import Connection
from hashell.client.diagnostics import failed
from hashell.client.host import all_hosts, in_cluster
from hashell.client.secrets.files import Copy, write_copies
from hashell.client.secrets.inventory import Inventory
from hashell.client.secrets.node_discovery import Nodes
from hashell.client.secrets.updates import Update
from hashell.deploy.interrupts import all_or_nothing, uninterrupted
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.secrets.parameter import Parameter
from hashell.grammar.editable_cib import Cib
from hashell.model.cib import secret_references
from hashell.model.cib.secret_references import Secret
from hashell.model.diagnostics import HashellError
from hashell.model.query.fencing import find_fence_primitives
from hashell.model.secrets import PLACEHOLDER
from hashell.model.values.scalars import is_true
from hashell.settings import NodeSettings


class ClusterSecrets:
    """Sets, removes and synchronizes the secrets of a running cluster. Every method may raise HashellError.

    With `skip_unreachable`, a change proceeds without the nodes that are down. If `force` is set as well, nodes that
    are online but cannot be accessed are skipped too. `force` also allows changes in a partition without quorum.
    """

    def __init__(
        self,
        connection: Connection,
        settings: NodeSettings,
        progress: ProgressCallback,
        *,
        skip_unreachable: bool = False,
        force: bool = False,
    ) -> None:
        self._connection = connection
        self._settings = settings
        self._tell = progress
        self._skip = skip_unreachable
        self._force = force

    def inspect(self, cib: Element, secrets: Collection[Secret]) -> Inventory:
        """Inspect the files that store the given secret resource parameters, on every node that needs them."""
        return Inventory.take(cib, Nodes.find(cib, self._settings), secrets)

    def store(self, parameter: Parameter, value: str, seen: Element) -> Inventory:
        """Write a secret to files on the nodes, and set the parameter to the `lrm://` placeholder in the CIB.

        Return a snapshot of the nodes' secret files from before the change. `seen` is the CIB that the caller read
        earlier. The change is refused if another client has modified the parameter since then.
        """
        with self.lock():
            cib = self._read_cib()
            planned = Cib(copy.deepcopy(cib))
            parameter.assign(planned, PLACEHOLDER)
            secrets = parameter.find_secrets(planned.root)
            if not secrets:
                raise failed(
                    f"cannot keep {parameter} as a secret: secrets are stored per primitive, and no primitive "
                    "uses this parameter",
                    "name the primitive that needs the secret",
                    reason="not-a-primitive",
                )
            refuse_fencing_newline(planned, secrets, value)
            inventory = self.inspect(cib, secrets)
            self._require_reachable(inventory)
            self._require_safe_bans(inventory)
            update = Update(self._connection, inventory, self._tell)
            for secret in secrets:
                update.add(secret, value, inventory.reached(secret))

            def edit(current: Cib) -> None:
                is_unchanged = parameter.plain_values(current.root) == parameter.plain_values(seen)
                parameter.assign(current, PLACEHOLDER)
                if not is_unchanged or parameter.find_secrets(current.root) != secrets:
                    raise failed(
                        f"{parameter} was changed by another client meanwhile",
                        "repeat the command",
                        reason="concurrent-change",
                    )
                for secret, nodes in inventory.holders.items():
                    for node in nodes:
                        mark = secret_references.add_ban if node in inventory.errors else secret_references.remove_ban
                        mark(current.root, secret, node)

            self._apply(update, edit)
        return inventory

    def remove(self, parameter: Parameter, *, unstash: bool) -> None:
        """Delete a secret, or with `unstash` move its value back into the CIB."""
        with self.lock():
            cib = self._read_cib()
            in_cib = parameter.is_secret(cib)
            if in_cib:
                parameter.require_own(cib, "unstash" if unstash else "delete")
            inventory = self.inspect(cib, parameter.find_secrets(cib) or [parameter.secret])
            self._require_reachable(inventory)
            has_files = any(one != Copy() for copies in inventory.copies.values() for one in copies.values())
            if not in_cib and not has_files:
                raise failed(f"{parameter} is not a secret", parameter.secret.command("stash"), reason="not-a-secret")
            value = choose_shared_value(inventory) if unstash else None

            def edit(current: Cib) -> None:
                if value is not None:
                    parameter.assign(current, value)
                elif parameter.is_secret(current.root):
                    parameter.delete(current)
                    if parameter.is_secret(current.root):
                        raise failed(
                            f"cannot delete {parameter}: the resource would inherit another secret for that parameter",
                            f"set this secret to the inherited value instead: {parameter.secret.command('set')}",
                            reason="secret-inherited",
                        )
                secret_references.remove_obsolete_bans(current.root)

            with uninterrupted():
                self._change_cib(edit)
                self._delete_files(inventory)

    def sync(self, parameter: Parameter | None = None, source: str = "") -> None:
        """Copy one or all secrets to the nodes that lack the current value.

        The constraints that banned resources from those nodes for lack of the secret are removed. `source` optionally
        names the node whose value is copied. If some secrets cannot be copied, the others are still copied before
        HashellError is raised.
        """
        with self.lock():
            cib = self._read_cib()
            self._require_quorum(cib)
            secrets = (
                list(secret_references.required_secrets(cib)) if parameter is None else parameter.find_secrets(cib)
            )
            if parameter is not None and not secrets:
                raise failed(f"{parameter} is not a secret", parameter.secret.command("stash"), reason="not-a-secret")
            inventory = self.inspect(cib, secrets)
            if source:  # this replaces intact values, so an absent node could be left with the losing one
                self._require_reachable(inventory)
                self._require_safe_bans(inventory)
            hint = "repeat the command when the node is back"
            problems = (
                []
                if source
                else [failed(reason, hint, reason="secret-inaccessible") for reason in inventory.errors.values()]
            )
            update, repaired = Update(self._connection, inventory, self._tell), []
            for secret in secrets:
                try:
                    update.add(secret, inventory.choose_value(secret, source), inventory.reached(secret))
                    repaired.append(secret)
                except HashellError as error:
                    problems.append(error)

            def edit(current: Cib) -> None:
                for secret in repaired:
                    for node in inventory.holders[secret]:
                        if node not in inventory.errors:
                            secret_references.remove_ban(current.root, secret, node)
                        elif source:
                            secret_references.add_ban(current.root, secret, node)
                secret_references.remove_obsolete_bans(current.root)

            self._apply(update, edit)
        for node, copies in update.changes.items():
            note(self._tell, f"secrets copied to {node}: {', '.join(map(str, copies))}")
        if problems:
            raise HashellError(*(diagnostic for error in problems for diagnostic in error.diagnostics))
        if not update.changes:
            note(self._tell, "no secret had to be copied")

    def lock(self) -> AbstractContextManager[None]:
        """Return a cluster-wide lock that blocks other changes of secrets, and the addition of nodes.

        A joining node would miss a concurrent change.
        """
        if self._settings.embedded:
            path = self._settings.state_dir.parent.parent / "secrets.lock"
            return lock_node_list(self._tell, all_hosts(self._connection.environ()), str(path))
        if in_cluster(self._settings):
            return lock_node_list(self._tell, all_hosts(self._connection.environ()))
        return lock_node_list(self._tell, list(Nodes.find(self._read_cib(), self._settings).members.values()))

    def _read_cib(self) -> Element:
        return self._connection.run(self._connection.cluster().newest())

    def _change_cib(self, edit: Callable[[Cib], None]) -> None:
        """Commit a CIB edit for a secret, and warn if it bans a resource from a node that lacks the secret.

        The edit is not recorded for rollback. The record could expose the secret's value, and a rollback could not
        restore the secret files on the nodes.
        """
        with self._connection.cluster().without_record():
            before, after = self._connection.change(edit)
        former = {ban.get("id") for ban in secret_references.list_bans(before)}
        for ban in secret_references.list_bans(after.root):
            if ban.get("id") not in former:
                warn(
                    self._tell,
                    f"{ban.get('rsc')} is banned from {ban.get('node')} until that node has the secret",
                    "hashell copies the secret when the node returns; on Pacemaker, run: resource secret sync",
                )

    def _apply(self, update: Update, edit: Callable[[Cib], None]) -> None:
        with all_or_nothing(self._tell, update.roll_back):
            update.apply(lambda: self._change_cib(edit))

    def _require_reachable(self, inventory: Inventory) -> None:
        if inventory.errors and not (self._skip and inventory.copies):
            raise failed(
                f"{'; '.join(inventory.errors.values())}; nothing was changed",
                "run as root, with passwordless ssh and sudo; if a node is down, add --skip-unreachable",
                reason="secret-inaccessible",
            )

    def _require_safe_bans(self, inventory: Inventory) -> None:
        if inventory.errors:
            self._require_quorum(inventory.cib)
        online = [node for node in inventory.errors if secret_references.is_online(inventory.cib, node)]
        if online and not self._force:
            raise failed(
                f"{inventory.errors[online[0]]}; the node is online, so --skip-unreachable would ban the resource "
                "from that node and stop any instance running there",
                "restore access to the node, or use hashell -F to accept the ban",
                reason="secret-inaccessible",
            )

    def _require_quorum(self, cib: Element) -> None:
        """Raise HashellError if this partition has no quorum, unless the command is forced.

        Changes to secrets rely on the CIB to track which nodes lack the current value. Without quorum, the local CIB
        may be out of date, and changes to it may be overwritten when the partitions rejoin.
        """
        if not is_true(cib.get("have-quorum")) and not self._force:
            raise failed(
                "this partition has no quorum, so its CIB may be out of date; nothing was changed",
                "run the command in the partition with quorum; hashell -F proceeds anyway",
                reason="no-quorum",
            )

    def _delete_files(self, inventory: Inventory) -> None:
        """Delete the nodes' files for secrets that the CIB no longer uses.

        A failure is only a warning, because a leftover file is never read.
        """
        required = secret_references.required_secrets(self._read_cib())
        unused = [secret for secret in inventory.holders if secret not in required]
        errors = dict(inventory.errors)
        for node in inventory.copies:
            try:
                write_copies(inventory.hosts[node], dict.fromkeys(unused, Copy()))
            except HashellError as error:
                errors[node] = error.diagnostics[0].text()
        for node, reason in errors.items():
            for secret in unused:
                warn(
                    self._tell,
                    f"{node} may still have secret {secret}: {reason}",
                    f"when the node is accessible again, run: {secret.command('delete')}",
                )


def refuse_fencing_newline(cib: Cib, secrets: Collection[Secret], value: str) -> None:
    """Raise HashellError if a value with a line break would go to a fence device."""
    devices = {each.get("id") for each in find_fence_primitives(cib.query)}
    for secret in secrets:
        if secret.base.resource in devices and ("\n" in value or "\r" in value):
            raise failed(
                f"cannot store {secret}: the value has a line break, and fence agents read one line per parameter",
                "use a single-line value; pass a key or certificate by its file name",
                reason="invalid-secret",
            )


def choose_shared_value(inventory: Inventory) -> str:
    """Return the common value of a secret parameter that several primitives use.

    Raises HashellError if their stored values differ.
    """
    values = {inventory.choose_value(secret) for secret in inventory.holders}
    if len(values) > 1:
        raise failed(
            f"the secrets {', '.join(map(str, inventory.holders))} have different values",
            "run the command for one primitive at a time",
            reason="ambiguous-target",
        )
    return values.pop()
