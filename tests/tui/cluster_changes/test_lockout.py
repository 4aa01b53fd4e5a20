"""The way by which somebody works on a cluster."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.client.sources import LiveSource
from hashell.model.operation.digest import parameters_digest
from hashell.operations.actions import Action
from hashell.settings import NodeSettings
from hashell.tui.cluster_changes.lockout import Lockout, describe_lockout, fenced_local_node, predict_lockout
from tests.prediction.forecasts import predict
from tests.stack.pengine.cibs import cib, options, primitive, ran, state


def test_who_would_have_his_own_node_fenced_is_told_its_name() -> None:
    source = LiveSource(NodeSettings(name="node1"))
    assert fenced_local_node(predict(fenced=("node2", "node1")), source) == "node1"
    assert not fenced_local_node(predict(fenced=("node2",)), source)


@pytest.mark.parametrize(
    ("parameter", "written", "connected"),
    [
        ("ip", "192.0.2.9", "192.0.2.9"),
        ("ip", "2001:DB8::0009", "2001:db8::9"),
        ("ip", "192.0.2.9", "::ffff:192.0.2.9"),
        ("ipv6addr", "2001:db8::9/64", "2001:db8::9"),
    ],
)
@pytest.mark.parametrize("where", ["primitive", "template", "shared"])
def test_an_address_is_the_same_however_it_is_written(where: str, parameter: str, written: str, connected: str) -> None:
    pairs = f'<instance_attributes id="a"><nvpair id="b" name="{parameter}" value="{written}"/></instance_attributes>'
    template = f'<template id="t">{pairs}</template>'
    objects = {
        "template": f'{template}<primitive id="vip" template="t"/>',
        "shared": f'{template}<primitive id="vip"><instance_attributes id-ref="a"/></primitive>',
    }
    inside = objects.get(where, f'<primitive id="vip">{pairs}</primitive>')
    cib = etree.fromstring(f"<cib><configuration><resources>{inside}</resources></configuration></cib>")
    forecast, source = predict("Move vip"), LiveSource(NodeSettings())
    assert "vip provides" in describe_lockout(forecast, cib, source, connected)
    assert not describe_lockout(forecast, cib, source, "192.0.2.8")
    assert not describe_lockout(forecast, cib, source, "")


async def test_an_address_that_was_changed_while_nobody_managed_it_is_kept_until_then(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The way back has to bring that address: without it, nobody gets in however the cluster is managed."""
    pairs = '<instance_attributes id="a"><nvpair id="b" name="ip" value="192.0.2.8"/></instance_attributes>'
    vip = primitive("vip").replace("<operations>", f"{pairs}<operations>")
    started = ran("vip").replace(parameters_digest({}), parameters_digest({"ip": "192.0.2.9"}))
    before = etree.fromstring(cib(vip, config=options(maintenance_mode="true"), states=state(1, started) + state(2)))

    async def cut(address: str) -> Lockout | None:
        monkeypatch.setenv("SSH_CONNECTION", f"192.0.2.1 5000 {address} 22")
        managed = Action("maintenance-off", "")
        return await predict_lockout(managed.predict, before, LiveSource(NodeSettings(name="n1")))

    found = await cut("192.0.2.9")
    assert found is not None and found.words.endswith("192.0.2.9, which vip replaces with 192.0.2.8")
    values = [
        {pair.get("name"): pair.get("value") for pair in side.iterfind("configuration//nvpair")}
        for side in (found.before, found.after)
    ]
    assert [(each["ip"], each["maintenance-mode"]) for each in values] == [
        ("192.0.2.9", "false"),
        ("192.0.2.8", "false"),
    ]
    assert await cut("192.0.2.7") is None, "that is the address of the node"
