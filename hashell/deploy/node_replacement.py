"""`cluster replace`: make this reinstalled host the node of the same name again.

It is a join that leaves the node's entry in corosync.conf and its configuration in the CIB as they are.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import last_line, local_hostname
from hashell.deploy import cluster_join
from hashell.deploy.cluster_join import JoinTarget
from hashell.deploy.host_setup.system import run_accepting
from hashell.deploy.inventory import Inventory, Kind
from hashell.deploy.node_control import is_cluster_running
from hashell.deploy.peer_cib import fetch_peer_cib
from hashell.deploy.progress_events import ProgressCallback, warn
from hashell.deploy.secrets.provisioning import fetch_cib
from hashell.deploy.setup_options import Options
from hashell.lightclass import replace
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, UNPROVED, read_proofs
from hashell.model.hazards import Hazard
from hashell.model.query import CibQuery
from hashell.settings import NodeSettings

#: A join brings the other kinds.
_COPIED = (Kind.PEER_KEYS, Kind.TOKENS, Kind.SETTINGS, Kind.AGENTS)


def inspect(
    progress: ProgressCallback, options: Options, read_state: Callable[[etree._Element, str], str]
) -> JoinTarget:
    """Inspect the cluster and this host. Raises HashellError if the host cannot take the node's place.

    `read_state` returns the state of a node in a CIB, as `status` displays it.
    """
    settings, name = NodeSettings(), local_hostname()
    target = cluster_join.inspect_target(progress, replace(options, replaces=True))
    # The other nodes know the former host's ssh keys, even those to which a login happens to work.
    target = replace(target, apart=True)
    if is_cluster_running(settings):  # an interrupted replacement has started the node
        return target
    peer = fetch_peer_cib([target.contact])
    if peer is None:
        raise failed(
            f"cannot read the cluster's status on {target.contact.name}",
            "name a node on which `hashell status` works: -c HOST",
            reason="cluster-not-running",
        )
    if target.voter:
        return target
    check_node_down(name, read_state(peer.cib, name))
    return replace(target, files=Inventory(settings, target.text, peer.cib).collect(target.contact, _COPIED))


def forget_fencing_proof(progress: ProgressCallback, target: JoinTarget) -> None:
    """Void the record of the node's last drill, which tested the former host. Raises HashellError.

    The next drill then evacuates the node first, in case its fence device does not control the new host.
    """
    name = local_hostname()
    if is_cluster_running(NodeSettings()) or not read_proofs(CibQuery(fetch_cib(target.contact))).get(name):
        return
    own = shlex.join(["hashell", "node", "attribute", name, "set", PROOF_ATTRIBUTE, UNPROVED])
    other = shlex.join(["crm_attribute", "--node", name, "--name", PROOF_ATTRIBUTE, "--update", UNPROVED])
    has_hashell = target.contact.run("command -v hashell").returncode == 0
    result = run_accepting(target.contact, own if has_hashell else other, Hazard.NO_QUORUM)
    if result.returncode:
        warn(
            progress,
            f"cannot void the record that the former host's fencing was proved: {last_line(result.stderr)}",
            f"before the next drill, run: {own}",
        )


def check_node_down(name: str, state: str) -> None:
    """Raise HashellError unless the cluster knows that the node's former host runs nothing."""
    if state == "UNCLEAN":
        raise failed(
            f"{name} is lost and was not fenced: its resources may still run on the former host",
            f"power that host off, then run on another node: node clearstate {name}",
            reason="node-unclean",
        )
    if state not in ("offline", ""):
        raise failed(
            f"{name} is still a member of the cluster",
            f"on another node: cluster stop {name}; then switch the former host off",
            reason="node-active",
        )
