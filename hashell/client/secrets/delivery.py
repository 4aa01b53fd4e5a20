"""Copies secret parameter values to the nodes that will need them, before a CIB change is committed.

Each node stores the values in files named after the primitive. New files can therefore be needed when a change renames
a resource, uses a template, adds a group member or remote node, or removes a ban.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from lxml.etree import _Element as Element

from hashell.client.connection import Connection
from hashell.client.diagnostics import Warned, failed
from hashell.client.secrets.inventory import OK, Inventory, find_users
from hashell.client.secrets.node_discovery import Nodes
from hashell.client.secrets.updates import Update
from hashell.client.sources import LiveSource
from hashell.lightclass import replace
from hashell.model.cib.secret_references import Secret, add_ban, find_owner, is_online, required_secrets
from hashell.model.diagnostics import Diagnostic


class SecretDelivery:
    """Copies secret files to the nodes that will need them after a CIB change.

    A secret that cannot be copied normally blocks the commit. With `force`, it only causes a warning. If the node that
    missed the secret is down, the resource is then also banned from that node.
    """

    def __init__(
        self, connection: Connection, old: Element, new: Element, tell: Callable[[Diagnostic], object], *, force: bool
    ) -> None:
        source = connection.cluster().source
        assert isinstance(source, LiveSource)
        self._connection, self._old, self._new, self._tell, self._force = connection, old, new, tell, force
        known = Nodes.find(old, source.settings)
        self._known = {*known.members, *known.remotes}
        self._nodes = replace(known, remotes={**known.remotes, **Nodes.find(new, source.settings).remotes})
        self._before, self._after = required_secrets(old), required_secrets(new)

    def commit(self, draft: Element, commit: Callable[[], object]) -> None:
        """Copy secret parameters to the nodes that need them after a CIB change, then call `commit` to apply it.

        If a node cannot receive a secret, a constraint that bans the resource from it is added to `draft`, the new CIB.
        If copying or committing fails, the nodes' previous secret files are restored.
        """
        self._check_reused_names()
        had = find_users(self._old, self._nodes, self._before)
        needs = find_users(self._new, self._nodes, self._after)
        lacking = {secret: [n for n in nodes if n not in had.get(secret, ())] for secret, nodes in needs.items()}
        origins = {secret: self._find_origins(secret) for secret, nodes in lacking.items() if nodes}
        sources = {origin: had[origin] for found in origins.values() for origin in found}
        holders = sources | {secret: [*had.get(secret, ()), *lacking[secret]] for secret in origins}
        inventory = Inventory(self._old, self._nodes, holders)
        update = Update(self._connection, inventory, self._tell)
        for secret, found in origins.items():
            values = {v for origin in found for node, v in inventory.values(origin).items() if node in had[origin]}
            if len(values) == 1:
                update.add(secret, values.pop(), (node for node in lacking[secret] if node in inventory.copies))
                self._skip_unreachable(draft, secret, lacking[secret], inventory.errors)
            elif problems := [f"{n}: {state}" for n, state in inventory.states(secret).items() if state != OK]:
                # The secret of a new resource can only be set after the commit.
                is_new = not found and find_owner(self._old, secret.base.resource) is None
                self._refuse_or_warn(
                    f"secret {secret} is not on all nodes: {'; '.join(problems)}", secret, allow=is_new
                )
        try:
            update.apply(commit)
        except BaseException:
            update.roll_back()
            raise

    def _check_reused_names(self) -> None:
        """Refuse a CIB change after which a resource would silently read the wrong value for a secret.

        Secret files are named after the primitive's id. A primitive that is renamed to another primitive's former id
        would read that primitive's files. Likewise, a primitive that starts to inherit a secret from its template would
        still read its own old files.
        """
        former = {pair: secret for secret, pair in self._before.items()}
        for secret, pair in self._after.items():
            if self._before.get(secret, pair) != pair and pair in former:
                both = (secret, former[pair])
                inventory = Inventory.take(self._old, self._nodes, both)
                if len({value for one in both for value in inventory.values(one).values()}) != 1:
                    message = f"secret {secret} would keep its stored value instead of taking {former[pair]}"
                    self._refuse_or_warn(message, secret, allow=False)

    def _find_origins(self, secret: Secret) -> list[Secret]:
        """Return the secret parameters of the old CIB that can supply the value for `secret` in the new CIB.

        This lets a renamed resource keep its secrets. They are matched by nvpair id, which a rename preserves.
        """
        if secret in self._before:
            return [secret]
        related = [old for old, pair in self._before.items() if pair == self._after[secret]]
        return [old for old in related if old not in self._after] or related

    def _skip_unreachable(
        self, draft: Element, secret: Secret, nodes: Sequence[str], errors: Mapping[str, str]
    ) -> None:
        for node in (node for node in nodes if node in errors):
            message = f"cannot copy secret {secret} to {node}: {errors[node]}"
            if self._force and node in self._known and not is_online(self._old, node):
                add_ban(draft, secret, node)
                message += f"; {secret.base.resource} is banned there until it has the value"
            # A new guest node can only be reached after the commit has started it.
            self._refuse_or_warn(message, secret, "sync", allow=node not in self._known)

    def _refuse_or_warn(self, message: str, secret: Secret, remedy: str = "set", *, allow: bool) -> None:
        """Refuse a commit, by raising HashellError, because a secret parameter is not stored properly on the nodes.

        Only warn if `allow` is set or the commit is forced.
        """
        if not (allow or self._force):
            raise failed(
                f"{message}; nothing was committed",
                f"store the secret on the nodes: {secret.command(remedy)}; or, to commit anyway: commit force",
                reason="secret-missing",
            )
        self._tell(Warned(message=message, hint=secret.command(remedy)))
