"""CIB managers that have just met: changes applied to a stale copy must not make it look newer."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib import patchset
from hashell.model.cib.document import Rc, empty_cib
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.model.text.xml_format import compact, parse
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import Network
from tests.stack.cib.peer_versions import ALL, NAMES, PAIR, SET, WEB, Older, configured, knowing, version


def again(net: Network) -> None:
    """Set options that the cluster already has. Each is a change for a node that was absent."""
    script = net["n2"].client("script")
    for name in NAMES:
        net["n2"].ask(script, "cib_modify", SET.format(PAIR.format(name)), cib_section="crm_config")


@pytest.fixture
def net() -> Network:
    """n1 was away when n2 and n3 were configured; n3 has the DC."""
    net = Network("n1", "n2", "n3", documents={"n2": configured(), "n3": configured()})
    net["n3"].call(net["n3"].client("crmd"), "cib_master")
    return net


def test_stale_node_does_not_overtake_and_adopts_the_newer_cib(net: Network) -> None:
    again(net)
    net.settle()
    assert version(net, "n1") == (0, 0, 3) and version(net, "n3") == (0, 1, 0)
    net["n3"].call("crmd@n3", "cib_sync")
    assert knowing(net) == ["n1", "n2", "n3"] and len(net.digests()) == 1
    net["n1"].call(net["n1"].client("user"), "cib_bump")
    assert {version(net, name) for name in net.nodes} == {(0, 2, 1)}, "it counts as before"


def test_digest_check_before_the_dcs_sync_spreads_the_newer_cib(net: Network) -> None:
    again(net)
    net.settle()
    net.wait(20)
    assert knowing(net) == ["n1", "n2", "n3"]


def test_changes_that_arrive_before_the_greetings_do_not_advance_a_stale_epoch(net: Network) -> None:
    n1 = net["n1"]
    n1.ask(n1.client("monitor"), "cib_notify", cib_notify_type="cib_diff_notify", cib_notify_activate="1")
    for name, node in net.nodes.items():
        node.run(node.core.peers(["n1"] if name == "n1" else ["n2", "n3"], net.now))
    again(net)
    net.members()
    while "ping" not in net.queue[0][1]:
        net.step()
    held = n1.core.snapshot()
    assert CibVersion.of(held) > version(net, "n3")
    n1.notes.clear()
    net.settle()
    assert version(net, "n1") < version(net, "n3")
    patches = [next(note.iter("diff")) for _, note in n1.notes]
    assert [patchset.apply(held, patch) for patch in patches] == [Rc.DIFF_RESYNC], "who keeps a copy reads it anew"
    net["n3"].call("crmd@n3", "cib_sync")
    assert knowing(net) == ["n1", "n2", "n3"]


def test_stale_node_increments_its_epoch_again_once_newer_peers_have_left(net: Network) -> None:
    n1 = net["n1"]
    n1.run(n1.core.peers(["n1"], net.now))
    n1.run(n1.core.peer_message("n1", parse('<x cib_op="cib_bump"/>'), net.now))
    assert version(net, "n1") == (0, 1, 1)


def test_equal_copies_all_increment_the_epoch() -> None:
    """All nodes of a new cluster have the same CIB, and a configuration comes while they still greet each other."""
    net = Network("n1", "n2")
    net.members()
    user = net["n1"].client("user")
    net["n1"].ask(user, "cib_replace", WEB, cib_section="configuration")
    net.settle()
    assert {version(net, name) for name in net.nodes} == {(0, 1, 0)}


def test_node_that_lacks_only_status_updates_still_increments_the_epoch() -> None:
    """Its configuration is the same, and a change that comes while two parts of a cluster meet outweighs updates."""
    net = Network("n1", "n2", documents={"n2": messages.with_version(empty_cib(), CibVersion(0, 0, 9))})
    net["n1"].call(net["n1"].client("user"), "cib_modify", ALL, cib_section="crm_config")
    assert version(net, "n1") == (0, 1, 0)


def test_patch_that_fits_only_a_stale_copy_is_rejected_with_resync(net: Network) -> None:
    n1 = net["n1"]
    new = perform(
        n1.core.snapshot(), CibRequest("cib_modify", "crm_config", data=parse(ALL)), RequestContext()
    ).document
    patch = compact(patchset.create(n1.core.snapshot(), new))
    user = n1.client("user")
    assert n1.call(user, "cib_apply_diff", patch)[0] == Rc.DIFF_RESYNC
    assert knowing(net) == ["n1", "n2", "n3"], "and it has asked for the newer CIB"


def test_bump_erase_and_upgrade_do_not_advance_a_stale_epoch() -> None:
    old = empty_cib()
    for op in ("cib_bump", "cib_erase", "cib_upgrade"):
        outcome = perform(old, CibRequest(op), RequestContext(behind=True))
        assert CibVersion.of(outcome.document)[:2] == (0, 0), op


def come(net: Network, document: etree._Element) -> None:
    """Rejoin n1 with Pacemaker and this CIB, stopping before its answer to the greeting is delivered."""
    net["n1"].core = Older("n1", document)
    for name in ("n2", "n3"):
        net[name].run(net[name].core.peers(["n2", "n3"], net.now))
    net.members()
    while "ping_response" not in net.queue[0][1]:
        net.step()


def test_stale_pacemaker_node_is_sent_the_newer_cib_at_once(net: Network) -> None:
    come(net, empty_cib())
    net.settle()
    assert knowing(net) == ["n1", "n2", "n3"] and version(net, "n1") == (0, 1, 0)


def test_pacemaker_node_whose_version_has_overtaken_still_gets_the_newer_cib(net: Network) -> None:
    come(net, empty_cib())
    again(net)
    net["n2"].ask(net["n2"].client("crmd"), "cib_modify", '<cib have-quorum="1"/>', cib_section="cib")
    net.settle()
    assert knowing(net) == ["n1", "n2", "n3"] and len(net.digests()) == 1
    assert version(net, "n1") > (0, 3, 0)


def test_pacemaker_node_with_a_newer_cib_is_not_overwritten(net: Network) -> None:
    come(net, messages.with_version(configured(), CibVersion(0, 4, 0)))
    net.settle()
    assert version(net, "n1") == (0, 4, 0)
    net["n3"].call("crmd@n3", "cib_bump")
    assert version(net, "n1") == (0, 5, 1) and version(net, "n3") == (0, 1, 0), "it waits for the newer one"


@pytest.mark.parametrize(("stored", "is_stale"), [(0, True), (2, False)])
def test_changes_before_the_answers_of_running_pacemaker_nodes_do_not_hide_a_stale_cib(net, stored, is_stale):
    net["n1"].core = CibCore("n1", messages.with_version(empty_cib(), CibVersion(0, stored, 0)))
    for name in ("n2", "n3"):
        net[name].core = Older(name, configured())
    again(net)
    net.members()
    net.settle()
    assert (version(net, "n1") < version(net, "n3")) == is_stale
