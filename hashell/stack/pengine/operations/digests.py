"""Digests of the parameters that an operation is run with (docs/protocols/scheduler-model.md 16)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.operation.digest import operation_digest, parameters_digest, select_digest_parameters
from hashell.model.values.rules import compare_versions
from hashell.stack.pengine.enums import DigestResult
from hashell.stack.pengine.operations.op_config import find_op, op_attributes, op_meta
from hashell.stack.pengine.operations.parameters import parameters

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_DEFAULT_SECRETS = " passwd password user "


class DigestData:
    """Hashes of an operation's parameters on one node, and whether they match those in its history entry."""

    __slots__ = ("result", "digest_all", "digest_restart", "digest_secure", "preset", "secure_only")

    def __init__(self) -> None:
        self.result = DigestResult.MATCH
        self.digest_all = ""
        self.digest_restart: str | None = None
        self.digest_secure: str | None = None
        self.preset = DigestResult.UNKNOWN
        self.secure_only = False  # only private parameters of a fence device differ


def uses_container_host_address(ws: WorkingSet, rsc: Resource) -> bool:
    """Return whether a resource is a bundle's remote connection with `addr="#uname"` (the container's host).

    The parameter is deliberately tested before the resource type. Evaluating parameters has a needed side effect: date
    rules in them set the time of the next scheduler run.
    """
    return parameters(ws, rsc, None).get("addr") == "#uname" and rsc.is_remote_connection


def bundle_address(rsc: Resource) -> str | None:
    """Return the address for a bundle's remote connection: the name of its container's host, or None.

    The node that the container is assigned to takes precedence over the one where it runs now.
    """
    launcher = rsc.launcher
    if launcher is None:
        return None
    if launcher.assigned_node is not None:
        return launcher.assigned_node.node.name
    return launcher.active_nodes[0].name if launcher.active_nodes else None


def operation_digests(
    ws: WorkingSet, rsc: Resource, task: str, interval: int, node: Node, recorded: _Element | None
) -> DigestData:
    """Return the digests (hashes) of an operation's parameters on a node. `interval` is in milliseconds.

    `recorded` is the operation's history entry, if it has one. The result is cached per node and operation, so
    `recorded` affects only the first call.
    """
    key = f"{rsc.id}_{task}_{interval}"
    data: DigestData | None = node.digest_cache.get(key)
    if data is None:
        data = node.digest_cache[key] = _calculate(ws, rsc, task, interval, node, recorded)
    return data


def _calculate(
    ws: WorkingSet, rsc: Resource, task: str, interval: int, node: Node, recorded: _Element | None
) -> DigestData:
    data = DigestData()
    params: dict[str, str] = {}
    if uses_container_host_address(ws, rsc) and rsc.is_bundled():
        address = bundle_address(rsc)
        if address is not None:
            params["addr"] = address
    instance = parameters(ws, rsc, node)
    for name, value in instance.items():
        params.setdefault(name, value)
    op = find_op(rsc, task, interval)
    if op is not None:
        extra = op_attributes(ws, op, node)
        if extra and interval == 0:
            data.preset = DigestResult.RESTART
        for name, value in extra.items():
            params.setdefault(name, value)
    if interval:
        params["CRM_meta_timeout"] = op_meta(ws, rsc, node, task, interval, op)["timeout"]
    everything = select_digest_parameters(params, recurring=interval != 0)
    data.digest_all = parameters_digest(everything)
    if ws.sanitized or rsc.fence_device:
        data.digest_secure = _secure_digest(ws, rsc, params, instance, recorded)
    if recorded is not None and recorded.get("op-restart-digest") is not None:
        listed = recorded.get("op-force-restart")
        restart = everything
        if listed is not None:
            restart = {name: value for name, value in everything.items() if f" {name} " in listed}
        data.digest_restart = parameters_digest(restart)
    return data


def _secure_digest(
    ws: WorkingSet, rsc: Resource, params: dict[str, str], instance: dict[str, str], recorded: _Element | None
) -> str:
    secrets = recorded.get("op-secure-params") if recorded is not None else _DEFAULT_SECRETS
    version = (recorded if recorded is not None else ws.cib).get("crm_feature_set")
    modern = version is not None and compare_versions(version, "3.16.0") >= 0
    chosen = dict(params if modern else instance)
    if secrets is not None:
        chosen = {name: value for name, value in chosen.items() if f" {name} " not in secrets}
    if not modern and rsc.fence_device:
        chosen = {name: value for name, value in chosen.items() if not name.startswith("pcmk_")}
    return operation_digest(chosen, recurring=False)


def fencing_digest(ws: WorkingSet, rsc: Resource, agent: str, node: Node) -> DigestData:
    """Compute a fence device's unfencing digests and compare them with those in the node's attributes."""
    data = operation_digests(ws, rsc, "stonith-on", 0, node, None)
    recorded = node.attrs.get("#digests-all")
    if recorded is None:
        data.result = DigestResult.UNKNOWN
        return data
    if f"{rsc.id}:{agent}:{data.digest_all}" in recorded:
        data.result = DigestResult.MATCH
        return data
    secure = node.attrs.get("#digests-secure")
    matches = secure is not None and f"{rsc.id}:{agent}:{data.digest_secure}" in secure
    data.secure_only = matches
    data.result = DigestResult.MATCH if matches else DigestResult.MISMATCH
    return data
