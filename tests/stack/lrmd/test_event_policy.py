"""The settings that keep events from bringing a monitor forward."""

from __future__ import annotations

import pytest

from hashell.model.text.xml_format import parse
from hashell.stack.lrmd.failure_watch import EventPolicy

CONFIGURATION = """<configuration>
<crm_config><cluster_property_set id="options">{cluster}</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="n1-set">{node}</instance_attributes></node>
<node id="2" uname="n2"><instance_attributes id="n2-set">{peer}</instance_attributes></node></nodes>
<resources><clone id="c"><meta_attributes id="c-set">{clone}</meta_attributes>
<primitive id="web" class="ocf" provider="heartbeat" type="nginx">
<meta_attributes id="web-set">{primitive}</meta_attributes></primitive></clone>
<bundle id="box"><meta_attributes id="box-set">{bundle}</meta_attributes></bundle></resources>
<rsc_defaults><meta_attributes id="defaults">{defaults}</meta_attributes></rsc_defaults></configuration>"""


def objects(resource: str = "web", **settings: str) -> bool:
    pairs = dict.fromkeys(("cluster", "node", "peer", "clone", "primitive", "bundle", "defaults"), "")
    for place, setting in settings.items():
        name, value = setting.split("=")
        pairs[place] = f'<nvpair id="{place}-pair" name="{name}" value="{value}"/>'
    return bool(EventPolicy(parse(CONFIGURATION.format(**pairs))).find_objection(resource, "n1"))


@pytest.mark.parametrize("place", ["primitive", "clone", "defaults"])
@pytest.mark.parametrize("setting", ["monitor-on-event=false", "is-managed=false", "maintenance=true"])
def test_own_and_inherited_meta_attributes_object(place: str, setting: str) -> None:
    assert objects(**{place: setting}) and objects("web:1", **{place: setting})


def test_maintenance_of_the_cluster_or_this_node_objects() -> None:
    assert objects(cluster="maintenance-mode=true") and objects(node="maintenance=on")
    assert not objects(peer="maintenance=on")


def test_resource_overrides_the_defaults() -> None:
    assert not objects()
    assert not objects(primitive="monitor-on-event=true", defaults="monitor-on-event=false")


def test_container_follows_its_bundle_and_an_orphan_is_refused() -> None:
    assert not objects("box-podman-0")
    assert objects("box-podman-0", bundle="is-managed=false")
    assert objects("deleted")
