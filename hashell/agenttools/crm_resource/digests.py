"""`crm_resource --digests`, with which pcs changes the disks of a SCSI fence device without a restart."""

from __future__ import annotations

import argparse
import time

from lxml import etree

from hashell.agenttools.crm_resource.queries import require_resource
from hashell.agenttools.errors import ToolError
from hashell.agenttools.output import Output
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.document import nodes_matching
from hashell.model.exit_codes import ExitCode
from hashell.model.operation.digest import parameters_digest, select_digest_parameters
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer, integer_of
from hashell.stack.pengine import Variant, find_op, op_meta, parameters
from hashell.status.dashboard.board_builder import read_status

_LABELS = {"all": "all", "nonprivate": "non-private", "nonreloadable": "non-reloadable"}
_DEFAULT_PRIVATE = "passwd password user"


def show_digests(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    """Write the digests that a resource's operation would have with the parameters on the command line."""
    status = read_status(cib.root, time.time())
    resource, node = require_resource(status, given.resource), status.find_node(given.node)
    if resource.variant != Variant.PRIMITIVE or resource.is_bundled():
        raise ToolError("--digests needs a primitive outside bundles", ExitCode.UNIMPLEMENT_FEATURE)
    entry = _find_entry(cib, resource.id if resource.unique else base_name(resource.id), given.node)
    task = entry.get("operation", "start")
    interval = integer(given.assignments.get("CRM_meta_interval", entry.get("interval")))
    operation = find_op(resource, task, interval)
    params = {} if operation is None else dict(cib.query.attributes(operation, "instance_attributes"))
    params["CRM_meta_timeout"] = op_meta(status, resource, node, task, interval, operation)["timeout"]
    params |= parameters(status, resource, node) | given.assignments
    parent = out.add("digests", resource=resource.id, node=given.node, task=task, interval=f"{interval}ms")
    for kind, values in _select_parameters(params, entry, recurring=interval > 0).items():
        digest = parameters_digest(values)
        out.print(f"{digest} ({_LABELS[kind]} parameters)")
        etree.SubElement(etree.SubElement(parent, "digest", type=kind, hash=digest), "parameters", values)


def _find_entry(cib: Cib, resource: str, node: str) -> etree._Element:
    """Return the history entry that records a resource's parameters on a node, or a default one."""
    state = f"/cib/status/node_state[@uname={xpath_literal(node)}]"
    entries = nodes_matching(cib.root, f"{state}//lrm_resource[@id={xpath_literal(resource)}]/lrm_rsc_op")

    def rank(entry: etree._Element) -> tuple[bool, bool, bool, bool, int]:
        is_failure = entry.get("id", "").endswith("_last_failure_0")
        is_recurring = integer_of(entry, "interval") > 0
        applies = not is_recurring and entry.get("operation") in ("start", "monitor", "promote", "migrate_from")
        return (
            applies,
            not is_recurring,
            not is_failure,
            "op-restart-digest" in entry.attrib,
            integer_of(entry, "call-id"),
        )

    return max(entries, key=rank, default=etree.Element("lrm_rsc_op", {"op-secure-params": _DEFAULT_PRIVATE}))


def _select_parameters(params: dict[str, str], entry: etree._Element, *, recurring: bool) -> dict[str, dict[str, str]]:
    """Return the parameters that each kind of digest covers."""
    everything = select_digest_parameters(params, recurring=recurring)
    private = entry.get("op-secure-params", "").split()
    public = {name: value for name, value in params.items() if name not in private}
    kinds = {"all": everything, "nonprivate": select_digest_parameters(public, recurring=False)}
    if "op-restart-digest" in entry.attrib:
        fixed = entry.get("op-force-restart", " ".join(everything)).split()
        kinds["nonreloadable"] = {name: value for name, value in everything.items() if name in fixed}
    return kinds
