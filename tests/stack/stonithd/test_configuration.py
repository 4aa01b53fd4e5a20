"""Fencing as the CIB configures it."""

from __future__ import annotations

import pytest

from hashell.model.text.xml_format import compact, parse
from hashell.model.values.fence_parameters import delay_base_seconds, parse_host_list, parse_host_map, seconds
from hashell.stack.stonithd.configuration import FencingConfiguration, concerns_fencing, read_configuration
from hashell.stack.stonithd.device_registry import DeviceSpec
from hashell.stack.stonithd.topology import LevelKey

CIB = """<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.0" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config>{config}</crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="a"><nvpair id="a1" name="rack" value="left"/>
</instance_attributes></node><node id="2" uname="N2"/></nodes>
<resources><primitive id="F" class="stonith" type="fence_x">
<meta_attributes id="fm">{meta}</meta_attributes>
<instance_attributes id="fa" score="5"><rule id="r" boolean-op="and">
<expression id="e" attribute="#uname" operation="eq" value="n1"/></rule><nvpair id="f1" name="ip" value="one"/>
</instance_attributes><instance_attributes id="fb"><nvpair id="f2" name="ip" value="other"/>
<nvpair id="f3" name="pcmk_host_list" value="n1 n2"/></instance_attributes></primitive>
<clone id="C"><primitive id="G" class="stonith" type="fence_y"/></clone>
<primitive id="D" class="ocf" provider="pacemaker" type="Dummy"/></resources>
<constraints>{constraints}</constraints>
<fencing-topology>
<fencing-level id="l1" index="1" target="n2" devices="F, G"/>
<fencing-level id="l2" index="2" target-pattern="n.*" devices="G"/>
<fencing-level id="l3" index="1" target-attribute="rack" target-value="left" devices="F"/>
<fencing-level id="l4" index="1" devices="F"/>
</fencing-topology></configuration>
<status><node_state id="1" uname="n1"/></status></cib>"""
BAN = '<rsc_location id="c" rsc="F" node="n1" score="-INFINITY"/>'


def read(local: str = "n1", config: str = "", meta: str = "", constraints: str = "") -> FencingConfiguration:
    cib = parse(CIB.format(config=config, meta=meta, constraints=constraints))
    before = compact(cib)
    found = read_configuration(cib, local, 1_700_000_000.0)
    assert compact(cib) == before
    return found


@pytest.mark.parametrize(("agent", "has_disk"), [("fence_sbd", True), ("external/sbd", True), ("fence_x", False)])
def test_sbd_disk_is_recognized_on_a_node_that_may_not_use_its_device(agent: str, has_disk: bool) -> None:
    cib = parse(CIB.format(config="", meta="", constraints=BAN).replace("fence_x", agent))
    assert read_configuration(cib, "n1", 1_700_000_000.0).has_sbd_disk == has_disk


def test_device_parameters_are_evaluated_for_the_local_node() -> None:
    f, g = read("n1").devices
    assert (f.id, f.agent, f.params) == ("F", "fence_x", {"ip": "one", "pcmk_host_list": "n1 n2"})
    assert (g.id, g.agent) == ("G", "fence_y")
    assert read("n2").devices[0].params["ip"] == "other"


@pytest.mark.parametrize(
    ("local", "options", "expected"),
    [
        ("n1", {"constraints": BAN}, ["G"]),
        ("n2", {"constraints": BAN}, ["F", "G"]),
        ("n1", {"constraints": BAN.replace("-INFINITY", "-1")}, ["G"]),
        ("n1", {"constraints": BAN.replace("-INFINITY", "0")}, ["F", "G"]),
        ("n1", {"constraints": BAN.replace('rsc="F"', 'rsc="C"')}, ["F"]),
        ("n1", {"meta": '<nvpair id="m" name="target-role" value="Stopped"/>'}, ["G"]),
        ("n1", {"meta": '<nvpair id="m" name="target-role" value="Started"/>'}, ["F", "G"]),
        ("n3", {}, []),
        (
            "n1",
            {
                "config": '<cluster_property_set id="p"><nvpair id="p1" name="symmetric-cluster" value="false"/>'
                "</cluster_property_set>",
                "constraints": BAN.replace("-INFINITY", "5"),
            },
            ["F"],
        ),
    ],
)
def test_device_is_usable_only_where_it_may_run(local: str, options: dict[str, str], expected: list[str]) -> None:
    assert [device.id for device in read(local, **options).devices] == expected


def test_templates_and_references_are_resolved() -> None:
    cib = parse("""<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes>
    <node id="1" uname="n1"><instance_attributes id="a"><nvpair id="r" name="rack" value="1"/></instance_attributes>
    </node><node id="2" uname="n2"><instance_attributes id-ref="a"/></node></nodes><resources>
    <template id="T" class="stonith" type="fence_x"><instance_attributes id="t">
    <nvpair id="h" name="pcmk_host_list" value="N2"/><nvpair id="o" name="action" value="off"/></instance_attributes>
    <meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes></template>
    <template id="W" class="stonith" type="fence_watchdog"/><primitive id="F" template="T"/>
    <primitive id="watchdog" template="W"><instance_attributes id="w"><nvpair id-ref="h"/></instance_attributes>
    </primitive></resources><constraints/></configuration><status/></cib>""")
    found = read_configuration(cib, "n1", 0.0)
    params = {"pcmk_host_list": "N2", "action": "off"}
    assert found.devices == [DeviceSpec("F", "fence_x", params, provides_unfencing=True)]
    assert (found.stay_off, found.self_fencing, found.attributes["n2"]) == ({"F"}, {"n2"}, {"rack": "1"})


@pytest.mark.parametrize(("local", "expected"), [("n1", ["F"]), ("n2", ["F", "H", "G"])])
def test_a_ban_of_a_group_covers_all_its_devices(local: str, expected: list[str]) -> None:
    text = CIB.format(config="", meta="", constraints=BAN.replace('rsc="F"', 'rsc="C"'))
    group = '<group id="C"><primitive id="H" class="stonith" type="fence_y"/>'
    cib = parse(text.replace('<clone id="C">', group).replace("</clone>", "</group>"))
    assert [device.id for device in read_configuration(cib, local, 0.0).devices] == expected


def test_a_watchdog_device_without_a_host_list_is_for_all_nodes() -> None:
    cib = parse(CIB.format(config="", meta="", constraints="").replace("fence_y", "fence_watchdog"))
    assert read_configuration(cib, "n1", 0.0).self_fencing is None


def test_levels_node_ids_and_attributes_are_read() -> None:
    found = read()
    assert found.levels == [
        (LevelKey("target", "n2"), 1, ["F", "G"]),
        (LevelKey("pattern", "n.*"), 2, ["G"]),
        (LevelKey("attribute", "rack=left"), 1, ["F"]),
    ]
    assert found.nodeids == {"n1": "1", "N2": "2"} and found.attributes["n1"] == {"rack": "left"}


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ('<change operation="modify" path="/cib/configuration/resources/primitive[@id=&apos;F&apos;]"/>', True),
        ('<change operation="create" path="/cib/configuration/constraints" position="0"/>', True),
        ('<change operation="move" path="/cib/configuration/resources/primitive" position="0"/>', False),
        ('<change operation="modify" path="/cib/status/node_state"/>', False),
        ('<change operation="modify" path="/cib"/>', False),
        ('<change operation="create" path="/cib" position="0"/>', True),
        ('<change operation="modify" path="/cib/configuration/op_defaults"/>', False),
    ],
)
def test_only_relevant_cib_changes_concern_fencing(change: str, expected: bool) -> None:
    assert concerns_fencing(parse(f"<notify><diff>{change}</diff></notify>")) is expected


def test_host_list_is_parsed() -> None:
    assert parse_host_list("n1 n2,n3;n4\tn5") == ["n1", "n2", "n3", "n4", "n5"]
    assert parse_host_list("n1,alias\\nn2:7\ninvalid line\nvariable x\non off n3!x") == ["n1", "alias", "n2", "n3"]
    assert parse_host_list("") == []


def test_host_map_is_parsed() -> None:
    assert parse_host_map("N1:1;n2=2,3 n3:x\\;y\tn4:") == {"n1": "1", "n2": "2,3", "n3": "x;y"}
    assert parse_host_map("no pair at all") == {}
    assert parse_host_map("a:b:c;\\ x:1") == {"a": "b:c", " x": "1"}


def test_durations_and_per_node_delays_are_parsed() -> None:
    assert [seconds(t) for t in ("5", "5s", "2min", "1500ms", "1h")] == [5, 5, 120, 1, 3600]
    assert [seconds(t) for t in ("x", "", None)] == [None] * 3
    assert delay_base_seconds("7s", "n1") == 7
    assert delay_base_seconds("n1:5;n2:10s", "N2") == 10
    assert delay_base_seconds("n1:5", "n9") == 0
