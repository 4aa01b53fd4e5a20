"""Keeps the records about data true while hosts join, leave or are rebuilt.

A new host has no replica and no CIB, but it has a vote. A node without quorum may have missed promotions, and its own
records do not show that. No procedure may therefore give such a node quorum.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection

from lxml import etree

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, last_line
from hashell.deploy.host_setup.system import run_accepting
from hashell.deploy.progress_events import ProgressCallback
from hashell.deploy.secrets.provisioning import fetch_cib
from hashell.deploy.setup_plan import Step
from hashell.model.cib.version import CibVersion
from hashell.model.hazards import Hazard
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated
from hashell.model.replica_list import PREFIX, SET_ID, SET_PATH, add_hosted_nodes, format_nodes, read_lists, split_nodes
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.membership.state_files import RingStorage

_QUORUM = "if command -v hashell >/dev/null; then hashell corosync status quorum; else corosync-quorumtool -s; fi"
_QUORATE = re.compile(rb"^quorate: +yes", re.MULTILINE | re.IGNORECASE)


def has_quorum(host: Host) -> bool:
    """Return whether a node's membership daemon reports quorum. A CIB's `have-quorum` may date from before a boot."""
    return _QUORATE.search(host.run(_QUORUM).stdout) is not None


def require_current_records(host: Host, cib: etree._Element) -> None:
    """Raise HashellError if a node has replicated resources but no quorum, so that its `cib` may be outdated."""
    query = CibQuery(cib)
    resources = [each.get("id", "") for each in list_replicated(query)]
    policy = (query.option("no-quorum-policy") or "stop").lower()
    if resources and policy != "ignore" and not has_quorum(host):
        raise failed(
            f"{host.name} has no quorum, so it may lack the latest writes of {', '.join(resources)}, "
            "and this change could get its replica promoted",
            "start the other nodes, and repeat the command. If they are off and their data is lost for good, accept "
            f"that on {host.name} first: `cluster unblock --confirm-down`",
            reason="no-quorum",
        )


def _remove_nodes(value: str, nodes: Collection[str]) -> str:
    """Return a list of current replicas without some nodes. The first node stays first, because PAF relies on that."""
    listed = split_nodes(value)
    return format_nodes(set(listed) - set(nodes), *listed[:1])


def describe_empty_list(resource: str, cause: str) -> Warned:
    """Return the warning that a list of current replicas no longer names any node."""
    return Warned(
        message=f"no replica of {resource} will be promoted, because {cause}",
        hint="once the nodes are running, choose the one with the newest data, and accept the loss of any later "
        f"writes: `resource force-promote {resource} NODE`",
    )


def plan_unlisting(contact: Host, cib: etree._Element, node: str) -> list[Step]:
    """Return the step that removes a joining node from the lists of current replicas, if they name its former host."""

    def shorten_lists(current: etree._Element) -> dict[str, str]:
        changed = {}
        for resource, value in read_lists(current).items():
            if dropped := add_hosted_nodes(current, resource, [node]).intersection(split_nodes(value)):
                changed[resource] = _remove_nodes(value, dropped)
        return changed

    def write_lists(progress: ProgressCallback) -> None:
        # A failover since the planning may have removed other nodes, which must not return.
        for resource, value in shorten_lists(fetch_cib(contact)).items():
            # -F, because an unrelated error in the configuration must not keep the node listed.
            command = ["hashell", "-F", "configure", "set", f"{SET_ID}.{PREFIX}{resource}", value]
            result = run_accepting(contact, shlex.join(command), Hazard.OUTDATED_REPLICA, Hazard.NO_QUORUM)
            if result.returncode:
                message = f"cannot remove {node} from the current replicas of {resource}: {last_line(result.stderr)}"
                raise failed(message, f"check on {contact.name}: status", reason="program-failed")
            if not split_nodes(value):
                progress(describe_empty_list(resource, f"only the former host of {node} had the current data"))

    changed = shorten_lists(cib)
    what = f"record that {node} no longer has the current data of {', '.join(changed)}"
    return [Step(what, write_lists)] if changed else []


def unlist_blank_nodes(cib: etree._Element, conf: CorosyncText, blank: Collection[int]) -> dict[str, str]:
    """Shorten the lists in a stopped cluster's newest CIB, and return the changed ones by resource.

    `blank` has the positions in the node list of the full nodes that have lost their CIB. If these could have had
    quorum without the others, they may have run last, and no replica is known to be current.
    """
    votes, names = conf.count_votes(), conf.names()
    keepers = [number for number, name in enumerate(names) if number not in blank and name not in conf.voters()]
    may_be_outdated = bool(blank) and votes.survives_loss(votes.of, keepers)
    nodes = {node.get("id"): node.get("uname", "") for node in cib.iterfind("configuration/nodes/node")}
    lost = [nodes.get(conf.nodes()[number].get("nodeid"), names[number]) for number in blank]
    changed = {}
    for pair in cib.iterfind(f"{SET_PATH.removeprefix('/cib/')}/nvpair"):
        resource, value = pair.get("name", "").removeprefix(PREFIX), pair.get("value", "")
        emptied = add_hosted_nodes(cib, resource, lost)
        dropped = [node for node in split_nodes(value) if may_be_outdated or node in emptied]
        if dropped and pair.get("name", "").startswith(PREFIX):
            changed[resource] = shortened = _remove_nodes(value, dropped)
            pair.set("value", shortened)
    return changed


def plan_first_term(here: Host, member: Host, cib: etree._Element, conf: CorosyncText) -> list[Step]:
    """Return the step that gives a joining voter the term of `member`'s CIB, or no term unless that has quorum.

    Without a term it abstains until it has met all nodes. A term from an earlier membership could be too low.
    """
    node_id = dict(zip(conf.names(), conf.nodes()))[here.name].get("nodeid", "")
    directory = here.settings.ring_dir

    def store_term(_progress: object) -> None:
        try:
            if is_current:
                RingStorage(directory, int(node_id)).store_witness_term(CibVersion.of(cib).admin_epoch)
            else:
                (directory / f"witness_{node_id}").unlink(missing_ok=True)
        except OSError as error:
            message = f"cannot write to {directory}: {error.strerror}"
            raise failed(message, "repair that directory", reason="cannot-write") from None

    is_current = has_quorum(member)
    return [Step("", store_term)] if node_id.isdigit() else []
