"""Transactions where nodes of older releases are in the cluster."""

from __future__ import annotations

import pytest

from hashell.model.cib.document import CallOption, Rc
from hashell.model.text.xml_format import parse
from tests.stack.cib.network import Network

PAIR = (
    '<cib_command t="cib" cib_op="cib_modify" cib_section="crm_config" cib_callid="1" cib_callopt="1032"><cib_calldata>'
    '<crm_config><cluster_property_set id="s"><nvpair id="{0}" name="{0}" value="1"/></cluster_property_set>'
    "</crm_config></cib_calldata></cib_command>"
)
BOTH = f"<cib_transaction>{PAIR.format('a')}{PAIR.format('b')}</cib_transaction>"
XPATH = int(CallOption.XPATH | CallOption.SYNC_CALL)
ATTRIBUTES = ["//nvpair[@id='a']/@value", "//nvpair/@*", "//nvpair/attribute::value ", "//nvpair/@absent"]


@pytest.fixture
def net() -> Network:
    found = Network("n1", "n2", "n3")
    for name in ("n1", "n2", "n3"):
        found[name].core.document.set("crm_feature_set", "3.16.1")
    return found


def test_transaction_is_sent_as_single_commands_and_answered_once(net: Network) -> None:
    client = net["n1"].client()
    assert net["n1"].call(client, "cib_commit_transact", BOTH) == (0, None)
    assert [text.count("cib_transaction") for _sender, text, _to in net.sent_besides_pings()] == [0, 0]
    found = net["n3"].core.document.xpath("configuration/crm_config//nvpair/@id")
    assert found == ["a", "b"] and len(net.digests()) == 1


@pytest.mark.parametrize("privileged", [True, False])
@pytest.mark.parametrize("order", ["{good}{bad}", "{bad}{good}"])
def test_one_failing_command_rejects_all(net: Network, privileged: bool, order: str) -> None:
    bad = (
        '<cib_command t="cib" cib_op="cib_modify" cib_section="resources" cib_callopt="1024">'
        '<cib_calldata><primitive id="missing"/></cib_calldata></cib_command>'
    )
    data = f"<cib_transaction>{order.format(good=PAIR.format('a'), bad=bad)}</cib_transaction>"
    before = net.digests()
    assert net["n1"].call(net["n1"].client(privileged=privileged), "cib_commit_transact", data)[0] == Rc.ENXIO
    assert net.digests() == before


def test_a_dry_run_changes_nothing(net: Network) -> None:
    before, options = net.digests(), CallOption.SYNC_CALL | CallOption.DRYRUN
    assert net["n1"].call(net["n1"].client(), "cib_commit_transact", BOTH, options=options) == (0, None)
    assert net.digests() == before


def test_empty_transaction_succeeds_without_sending(net: Network) -> None:
    client = net["n1"].client()
    assert net["n1"].call(client, "cib_commit_transact", "<cib_transaction/>") == (0, None)
    assert not net.sent


def test_commands_outside_the_validated_transaction_are_not_sent(net: Network) -> None:
    hidden = '<cib_transaction><cib_command t="cib" cib_op="cib_slave"/></cib_transaction>'
    request = f'<x cib_op="cib_commit_transact"><cib_calldata><cib_transaction/>{hidden}</cib_calldata></x>'
    node = net["n1"]
    node.run(node.core.client_request(node.client(user="eve", privileged=False), 2, parse(request), net.now))
    assert not net.queue


def test_upgrade_stops_at_the_newest_schema_that_all_nodes_know(net: Network) -> None:
    for name in ("n1", "n2", "n3"):
        net[name].core.document.set("validate-with", "pacemaker-3.8")
    net["n1"].core.primary = True
    client = net["n1"].client()
    assert net["n1"].call(client, "cib_upgrade") == (0, None)
    assert net["n2"].core.document.get("validate-with") == "pacemaker-3.9"
    assert net["n1"].call(client, "cib_upgrade")[0] == Rc.SCHEMA_UNCHANGED


@pytest.mark.parametrize("feature_set", ["3.16.1", "3.20.0"])
@pytest.mark.parametrize("op", ["cib_delete", "cib_replace"])
@pytest.mark.parametrize("path", [*ATTRIBUTES, "//@value[1]", "(//nvpair/@id)[2]", "//@value | //tags", "//@value/."])
def test_change_of_an_xpath_attribute_is_not_sent_to_peers(net: Network, feature_set: str, op: str, path: str) -> None:
    node, client = net["n1"], net["n1"].client()
    node.call(client, "cib_commit_transact", BOTH)
    node.core.document.set("crm_feature_set", feature_set)
    net.sent.clear()
    part = f'<cib_command cib_op="{op}" cib_section="{path}" cib_callopt="1026"/>'

    assert node.call(client, op, '<nvpair id="c" name="c"/>', cib_section=path, options=XPATH)[0] == Rc.EINVAL
    assert node.call(client, "cib_commit_transact", f"<cib_transaction>{part}</cib_transaction>")[0] == Rc.EINVAL
    assert not net.sent_besides_pings()


@pytest.mark.parametrize("path", ["//nvpair[@id='a']", "//nvpair[@value]", "//nvpair/@value/.."])
def test_xpath_that_only_mentions_an_attribute_deletes_the_element(net: Network, path: str) -> None:
    node, client = net["n1"], net["n1"].client()
    node.call(client, "cib_commit_transact", BOTH)
    assert node.call(client, "cib_delete", cib_section=path, options=XPATH)[0] == Rc.OK
    assert net["n3"].core.document.xpath("//nvpair/@id") == ["b"]


@pytest.mark.parametrize("path", ["/", "/cib", "cib", "//*[@epoch]", "//configuration/.."])
def test_replacing_the_root_by_xpath_is_not_sent_to_peers(net: Network, path: str) -> None:
    node, client = net["n1"], net["n1"].client()
    whole = '<cib admin_epoch="99" epoch="1" num_updates="0"><configuration/><status/></cib>'
    part = f'<cib_command cib_op="cib_replace" cib_section="{path}" cib_callopt="1026"/>'
    net.sent.clear()

    assert node.call(client, "cib_replace", whole, cib_section=path, options=XPATH)[0] == Rc.EINVAL
    assert node.call(client, "cib_commit_transact", f"<cib_transaction>{part}</cib_transaction>")[0] == Rc.EINVAL
    assert not net.sent_besides_pings()
