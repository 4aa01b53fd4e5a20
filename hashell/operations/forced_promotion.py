"""The edit of `resource force-promote`, which declares a replica current although it may lack writes."""

from __future__ import annotations

import os

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import detach
from hashell.model import election
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.data_records import RecordReader, find_electing, find_holders, list_outdated, list_pairs
from hashell.model.replica_list import has_one_primary, read_hosts
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.model.workloads.holds import PRIMARY_SCORE, find_last_primary, has_lost_election, is_held
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board


def force_promotion(cib: Cib, resource: str, node: str) -> None:
    """Make the records of a clone name only `node` as current. Raises HashellError if that is impossible or needless.

    These are the list of current replicas, the record of an election, `pgsql`'s data status, PAF's score, and the bans
    of DRBD's handler.
    """
    clone = Cib.top_of(cib.resource(resource))
    name = clone.get("id", "")
    if not (cib.query.is_promotable(clone) or has_one_primary(cib.query, clone)):
        raise failed(f"{resource} is not a promotable clone", "see `status`", reason="not-promotable")
    if cib.remote_node(node) is None:
        node = cib.node(node).get("uname", "")
    require_visible(cib.root, f"the state of {name}")
    board = build_board(cib.root)
    primitives = [each.get("id", "") for each in clone.iter("primitive")]
    hosts = read_hosts(cib.root, primitives[0])
    node = next((each for each, host in hosts.items() if host == node and each in board.places(name)), node)
    on_hosts = cib.query.meta(cib.resource(primitives[0])).get("container-attribute-target") == "host"
    owner = hosts.get(node, node) if on_hosts else node  # of the agent's attributes
    # After a refused promotion, the instance counts as promoted until it has been recovered.
    failing = (view for view in board.resources if view.failed and base_name(view.id) in primitives)
    refused = {each for view in failing for each in view.nodes if has_lost_election(cib.root, primitives[0], each)}
    if primaries := [each for each in board.primaries(name) if each not in refused]:
        message = f"{name} is already promoted on {' '.join(primaries)}"
        raise failed(message, f"see `why {name} {node}`", reason="resource-running")
    members = [each.name for each in board.nodes if each.state != "offline"]
    held = [each for each in members if is_held(cib.root, primitives[0], each)]
    if board.maintenance or any(not view.managed for view in board.resources if view.id == name):
        raise failed(f"{name} is not managed, so it cannot be promoted", f"see `why {name}`", reason="not-promotable")
    if electing := find_electing(cib.query, name):
        _override_election(cib, board, name, electing, node)
        return
    records = [each for each in RecordReader(cib.root).read(cib.root).values() if each.resource in primitives]
    listed = {word for record in records if record.is_replica_list for word in record.value.split()}
    listed = listed or {holder for record in records for holder in find_holders(cib.root, record.resource)}
    if held:  # the other standbys may lack its commits
        listed = {find_last_primary(cib.root, primitives[0])}
    has_holds = profile_of(cib.query.agent(cib.resource(primitives[0]))).holds_crashed_instances
    outdated = (each for each in list_outdated(cib.root) if each.resource in primitives)
    disowned = {each.key.node for each in outdated if has_holds or each.key.name.endswith("-data-status")}
    disowned |= {each for each in listed if has_holds and has_lost_election(cib.root, primitives[0], each)}
    if running := sorted(listed.intersection(board.places(name)) - disowned - {node}):
        message = f"{running[0]} has the current data of {name} and is running it, so no write needs to be lost"
        remedy = f"see `why {name} {running[0]}`; if its data is unusable, first run: node standby {running[0]}"
        raise failed(message, remedy, reason="resource-running")
    instances = (view for view in board.resources if base_name(view.id) in primitives and node in view.nodes)
    if node not in held and not any(view.serves for view in instances):  # a pending start may still find no data
        raise failed(f"{name} is not running on {node}", f"see `why {name} {node}`", reason="resource-not-running")
    if has_holds:  # the scheduler then keeps the other standbys out of PAF's election
        set_node_attribute(cib, owner, f"master-{primitives[0]}", PRIMARY_SCORE)
    for record in records:
        if record.is_replica_list:
            record.element.set("value", node)
        elif record.key.name.endswith("-data-status"):
            record.element.set("value", "LATEST" if record.key.node == owner else "DISCONNECT")
        elif record.key.kind == "ban":
            detach(record.element)


def _override_election(cib: Cib, board: Board, clone: str, primitive: str, node: str) -> None:
    """Replace or create the record of an electing agent. A stopped clone is accepted, for use after a restore."""
    running = board.places(clone)
    # The agent has a score exactly while it would win an election.
    scores = (key.node for key, _ in list_pairs(cib.root, transient=True) if key.name == f"master-{primitive}")
    if eligible := sorted(set(scores).intersection(running)):
        winner = node if node in eligible else eligible[0]
        message = f"{winner} can be elected with all commits of {clone}, so no write needs to be lost"
        remedy = f"see `why {clone} {winner}`; to replace the data, first run: resource stop {clone}"
        raise failed(message, remedy, reason="resource-running")
    if running and node not in running:
        raise failed(f"{clone} is not running on {node}", f"see `why {clone} {node}`", reason="resource-not-running")
    former = election.read_record(cib.root, primitive)
    present = {each.name for each in board.nodes if each.state not in ("offline", "UNCLEAN")}.intersection(running)
    if former and former.is_decisive(present) and not former.is_decisive({node}):
        holder = min((former.members & present) - {node})
        message = f"{holder} may have the last commits of {clone} and is running it, so no write needs to be lost"
        remedy = (
            f"`status` shows whether it is still starting; if its data is unusable, first run: node standby {holder}"
        )
        raise failed(message, remedy, reason="resource-running")
    record = election.override_record(former, node, os.urandom(6).hex())
    pair = election.find_pair(cib.root, primitive)
    if pair is None:
        options, name = cib.section("crm_config"), election.PREFIX + primitive
        block = options.find(f"*[@id='{election.SET_ID}']")
        if block is None:
            block = etree.SubElement(options, "cluster_property_set", id=election.SET_ID)
        pair = etree.SubElement(block, "nvpair", id=f"{election.SET_ID}-{name}", name=name)
    pair.set("value", record.format())
