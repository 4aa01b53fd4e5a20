"""The steps of a join that keep the records about data true: a new host has no replica, and a new voter has no term."""

from __future__ import annotations

import shlex

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.setup_plan import Step
from hashell.model.cib.version import CibVersion
from hashell.model.replica_list import PREFIX, SET_ID, format_nodes, read_lists, split_nodes
from hashell.model.values.scalars import is_true
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.membership.state_files import RingStorage


def plan_unlisting(contact: Host, cib: etree._Element, node: str) -> list[Step]:
    """Return the step that removes a joining node from the lists of current replicas, if they name its former host."""
    lists = {resource: split_nodes(value) for resource, value in read_lists(cib).items()}
    changed = {resource: format_nodes(set(nodes) - {node}) for resource, nodes in lists.items() if node in nodes}

    def write_lists(_progress: object) -> None:
        for resource, value in changed.items():
            # -F, because an unrelated error in the configuration must not keep the node listed.
            command = ["hashell", "-F", "configure", "set", f"{SET_ID}.{PREFIX}{resource}", value]
            if (result := contact.run(shlex.join(command))).returncode:
                message = f"cannot remove {node} from the current replicas of {resource}: {last_line(result.stderr)}"
                raise failed(message, f"check on {contact.name}: status", reason="program-failed")

    what = f"record that {node} no longer has the current data of {', '.join(changed)}"
    return [Step(what, write_lists)] if changed else []


def plan_first_term(here: Host, cib: etree._Element, conf: CorosyncText) -> list[Step]:
    """Return the step that gives a joining voter the term of a quorate cluster.

    Without a term it would abstain until it has met all nodes, and a node whose peer is down would lose quorum.
    """
    node_id = dict(zip(conf.names(), conf.nodes()))[here.name].get("nodeid", "")

    def store_term(_progress: object) -> None:
        try:
            RingStorage(here.settings.ring_dir, int(node_id)).store_witness_term(CibVersion.of(cib).admin_epoch)
        except OSError as error:
            message = f"cannot write to {here.settings.ring_dir}: {error.strerror}"
            raise failed(message, "repair that directory", reason="cannot-write") from None

    return [Step("", store_term)] if node_id.isdigit() and is_true(cib.get("have-quorum")) else []
