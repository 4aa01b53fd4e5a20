"""A hashell node joins a Pacemaker DC, whose unannounced copy of the CIB can be overtaken by changes."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib import patchset
from hashell.model.cib.document import CallOption, Rc, empty_cib
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.model.text.xml_format import compact, parse
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import Network
from tests.stack.cib.peer_versions import Older, configured, version
from tests.stack.cib.transfers import CHANGES, STATE, STOP, change, having

STOPPED = CHANGES[0][2]
ALL_NODES = ["n1", "n2", "n3"]


class Unannounced(Older):
    """Pacemaker's CIB manager, which copies its CIB as soon as it processes a sync request."""

    repeats_host = False

    def peer_message(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        host = element.get("cib_host")
        if element.get("cib_op") == "cib_sync_one" and "cib_isreplyto" not in element.attrib:
            if sender == self.node or host not in (None, self.node):
                return []
            copy = messages.sync_copy(element, sender, self.document)
            if host and self.repeats_host:
                copy.set("cib_host", host)
            return [SendPeer(copy, sender)]
        if element.get("cib_op") == "cib_replace":
            element.set(messages.COPY_NUMBER, "none")  # it accepts any copy as it is
        return super().peer_message(sender, element, now)


class Pacemaker(Unannounced):
    """Pacemaker's manager, which also leaves the request's `cib_host` in a copy for one node."""

    repeats_host = True


def build_network(peer: type[CibCore] = Pacemaker) -> Network:
    """n1 runs hashell and has just started. n3 is the DC, and its copy for the join is in transit."""
    net = Network("n1", "n2", "n3", documents={"n1": empty_cib(), "n2": configured(), "n3": configured()})
    for name in ("n2", "n3"):
        net[name].core = peer(name, configured())
        net[name].run(net[name].core.peers(ALL_NODES, net.now))
    net["n3"].call(net["n3"].client("crmd"), "cib_master")
    net["n3"].run([SendPeer(messages.copy_for("n3", net["n3"].core.document), None)])
    return net


def adopt_overtaken_copy(net: Network) -> None:
    change(net, "status", STATE.format(7), first=True)
    net.step()
    net.step()
    assert version(net, "n1") < version(net, "n3") and having(net, CHANGES[1][2]) == ["n2", "n3"]


@pytest.fixture
def net() -> Network:
    net = build_network()
    adopt_overtaken_copy(net)
    return net


def build_patch(net: Network) -> str:
    """Return a patch that stops the resource, made from n1's CIB."""
    old = net["n1"].core.snapshot()
    new = perform(old, CibRequest("cib_modify", "resources", data=parse(STOP)), RequestContext()).document
    patch = patchset.create(old, new)
    assert patch is not None
    return compact(patch)


def send_patch(net: Network) -> str:
    user = net["n1"].client("user")
    net["n1"].ask(user, "cib_apply_diff", build_patch(net))
    return user


def list_queued(net: Network) -> list[str | None]:
    return [parse(text).get("cib_op") for _, text, _ in net.queue]


@pytest.mark.parametrize("peer", [Pacemaker, Unannounced])
def test_patch_after_an_overtaken_copy_applies_on_all_nodes(peer: type[CibCore]) -> None:
    net = build_network(peer)
    adopt_overtaken_copy(net)
    net.settle()
    send_patch(net)
    net.settle()
    assert having(net, STOPPED) == having(net, CHANGES[1][2]) == ALL_NODES and len(net.digests()) == 1


@pytest.mark.parametrize(("section", "data", "path"), CHANGES, ids=("configuration", "status"))
def test_change_that_overtakes_the_second_copy_is_replayed(net: Network, section: str, data: str, path: str) -> None:
    net.step()
    assert list_queued(net) == ["cib_replace"]
    change(net, "status", STATE.format(8), first=True)
    change(net, section, data, first=True)
    net.settle()
    assert having(net, path) == having(net, "status/node_state[@id='8']") == ALL_NODES and len(net.digests()) == 1


def test_patch_made_from_the_overtaken_copy_is_rejected_by_all_nodes(net: Network) -> None:
    send_patch(net)
    net.settle()
    assert int(net["n1"].replies[-1][2].get("cib_rc", "")) == Rc.OLD_DATA
    assert not having(net, STOPPED) and len(net.digests()) == 1


def test_replacement_made_from_the_overtaken_copy_is_rejected_by_all_nodes(net: Network) -> None:
    new = net["n1"].core.snapshot()
    etree.SubElement(next(new.iter("nodes")), "node", id="9", uname="n9")
    assert net["n1"].call(net["n1"].client("user"), "cib_replace", compact(new))[0] == Rc.OLD_DATA
    assert len(net.digests()) == 1


def test_patch_made_from_a_complete_copy_is_delayed_but_applies() -> None:
    net = build_network()
    net.step()
    send_patch(net)
    net.settle()
    assert having(net, STOPPED) == ALL_NODES and len(net.digests()) == 1


def test_only_the_client_with_a_delayed_patch_waits_and_keeps_its_order(net: Network) -> None:
    net.queue.clear()
    for client in (send_patch(net), net["n1"].client("crmd")):
        net["n1"].ask(client, "cib_modify", STATE.format(8), int(CallOption.CAN_CREATE), cib_section="status")
    assert list_queued(net) == ["cib_modify"]
    net["n1"].run(net["n1"].core.peers(["n1", "n2"], net.now))
    assert list_queued(net) == ["cib_modify", "cib_apply_diff", "cib_modify"]


def test_patch_is_sent_after_a_timeout_if_the_peer_does_not_answer(net: Network) -> None:
    net.queue.clear()
    send_patch(net)
    del net["n3"].timers["digest"]
    net.wait(11)
    assert "cib_apply_diff" in [parse(text).get("cib_op") for _, text, _ in net.sent]


def test_copy_is_requested_again_if_another_node_leaves(net: Network) -> None:
    net.step()
    change(net, "status", STATE.format(8), first=True)
    net["n1"].run(net["n1"].core.peers(ALL_NODES, net.now, fallen=[4]))
    send_patch(net)
    net.settle()
    assert not having(net, STOPPED) and len(net.digests()) == 1


def test_copy_that_changes_nothing_is_not_requested_again(net: Network) -> None:
    net.settle()
    net["n3"].run([SendPeer(messages.copy_for("n3", net["n3"].core.document), None)])
    net.step()
    assert not net.queue


def test_announced_copy_is_not_requested_again() -> None:
    net = Network("n1", "n2", documents={"n2": configured()})
    net["n2"].call(net["n2"].client("crmd"), "cib_sync")
    assert [parse(text).get("cib_op") for _, text, _ in net.sent] == ["noop", "cib_replace"]


def build_network_with_secondary_ahead(dc_id: str) -> Network:
    """n1 has the epoch of the others, but a status of its own with more updates. n3 is the primary."""
    net = build_network()
    net.settle()
    for name, node in net.nodes.items():
        cib = node.core.snapshot()
        etree.SubElement(next(cib.iter("nodes")), "node", id="33", uname="n3")
        cib.set("dc-uuid", dc_id)
        if name == "n1":
            cib.set("num_updates", "50")
            next(cib.iter("status")).append(parse(STATE.format(9)))
        node.core.document = cib
    return net


@pytest.mark.parametrize(("client", "dc_id"), [("pacemaker-controld", "0"), ("n1", "33")], ids=("join", "ping"))
@pytest.mark.parametrize("steps", range(4))
def test_secondary_with_more_status_updates_adopts_the_copy_of_the_dc(client: str, dc_id: str, steps: int) -> None:
    net = build_network_with_secondary_ahead(dc_id)
    copy = messages.copy_for("n1", net["n3"].core.document)
    copy.set("cib_clientname", client)
    net["n3"].run([SendPeer(copy, "n1")])
    for _ in range(steps):
        net.step()
    change(net, "status", STATE.format(8), first=True)
    net.settle()
    assert having(net, "status/node_state[@id='8']") == ALL_NODES and len(net.digests()) == 1
    assert not having(net, "status/node_state[@id='9']")


@pytest.mark.parametrize(("sender", "epochs_behind"), [("n2", 0), ("n3", 1)])
def test_secondary_keeps_its_cib_against_another_node_or_an_older_epoch(sender: str, epochs_behind: int) -> None:
    net = build_network_with_secondary_ahead("33")
    ahead = version(net, "n1")._replace(epoch=version(net, "n1").epoch + epochs_behind)
    net["n1"].core.document = messages.with_version(net["n1"].core.snapshot(), ahead)
    net[sender].run([SendPeer(messages.copy_for("n1", net[sender].core.document), "n1")])
    net.settle()
    assert version(net, "n1") == ahead and having(net, "status/node_state[@id='9']") == ["n1"]
