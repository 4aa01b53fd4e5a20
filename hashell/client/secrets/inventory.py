"""Reads each node's copy of secret resource parameters, to find missing, damaged or conflicting values."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.client.secrets.files import Copy, read_copies
from hashell.client.secrets.node_discovery import Nodes
from hashell.model.cib.secret_references import Secret, find_ban, remote_nodes_needing
from hashell.model.diagnostics import HashellError

OK = "ok"


def find_holders(cib: etree._Element, nodes: Nodes, secrets: Collection[Secret]) -> dict[Secret, list[str]]:
    """Map each secret parameter to the nodes that must store its value.

    These are the cluster members, plus the remote nodes that need that secret.
    """
    return {secret: [*nodes.members, *remote_nodes_needing(cib, secret)] for secret in secrets}


def find_users(cib: etree._Element, nodes: Nodes, secrets: Collection[Secret]) -> dict[Secret, list[str]]:
    """Map each secret parameter to those of its holders from which its resource is not banned for lack of it."""
    holders = find_holders(cib, nodes, secrets)
    return {secret: [n for n in names if find_ban(cib, secret, n) is None] for secret, names in holders.items()}


class Inventory:
    """A snapshot of the secret files on the nodes that need them, read in parallel.

    A node that cannot be read is listed in `errors` instead of `copies`.
    """

    def __init__(self, cib: etree._Element, nodes: Nodes, holders: Mapping[Secret, Sequence[str]]) -> None:
        self.cib = cib
        self.holders = holders
        self.hosts: dict[str, Host] = {}
        self.copies: dict[str, dict[Secret, Copy]] = {}
        self.errors: dict[str, str] = {}

        def read(node: str) -> dict[Secret, Copy]:
            self.hosts[node] = nodes.locate(node)
            return read_copies(self.hosts[node], list(holders))

        names = dict.fromkeys(node for listed in holders.values() for node in listed)
        with ThreadPoolExecutor(max_workers=16) as pool:
            for node, answer in {node: pool.submit(read, node) for node in names}.items():
                try:
                    self.copies[node] = answer.result()
                except HashellError as error:
                    self.errors[node] = error.diagnostics[0].text()

    @classmethod
    def take(cls, cib: etree._Element, nodes: Nodes, secrets: Collection[Secret]) -> Inventory:
        """Read the files of the given secret parameters from every node that needs them, and return the inventory."""
        return cls(cib, nodes, find_holders(cib, nodes, secrets))

    def reached(self, secret: Secret) -> list[str]:
        """Return the nodes that should have a secret and whose files could be read."""
        return [node for node in self.holders[secret] if node in self.copies]

    def values(self, secret: Secret) -> dict[str, str]:
        """Return a secret's value on each node, omitting missing or damaged copies and those known to be stale."""
        found = {node: self.copies[node][secret].value for node in self.reached(secret)}
        return {node: v for node, v in found.items() if v is not None and find_ban(self.cib, secret, node) is None}

    def choose_value(self, secret: Secret, source: str = "") -> str:
        """Return a secret's value from the chosen source node or, by default, the value that all nodes agree on.

        Raises HashellError if the copies differ or there is none. A majority is not enough, because the one differing
        node may have the new password.
        """
        values = {value for node, value in self.values(secret).items() if source in ("", node)}
        if len(values) > 1:
            raise failed(
                f"secret {secret} differs between the nodes",
                f"name the node with the right value: {secret.command('sync')} --from NODE",
                reason="secret-differs",
            )
        if values:
            return values.pop()
        if secret.base != secret and secret.base in self.holders:
            return self.choose_value(secret.base, source)
        where = f"{source} has no" if source else f"no node{' that answers' if self.errors else ''} has a"
        raise failed(
            "; ".join([f"{where} current copy of secret {secret}", *self.errors.values()]),
            secret.command("set"),
            reason="secret-missing",
        )

    def states(self, secret: Secret) -> dict[str, str]:
        """Map each node that should have a secret to the state of its copy: OK, or a description of the problem."""
        values = self.values(secret)
        return {node: self._state(secret, node, values) for node in self.holders[secret]}

    def _state(self, secret: Secret, node: str, values: Mapping[str, str]) -> str:
        if node in self.errors:
            return f"unknown ({self.errors[node]})"
        if find_ban(self.cib, secret, node) is not None:
            return "out of date"
        if node not in values:
            return "missing" if self.copies[node][secret].data is None else "does not match its checksum"
        others = [other for other, value in values.items() if value != values[node]]
        return f"differs from {' '.join(others)}" if others else OK
