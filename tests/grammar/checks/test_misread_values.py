"""Values that the cluster reads only in part, wherever they are in the configuration."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.grammar.checks.exact_values import list_misread_values, rewrite_values
from hashell.grammar.editable_cib import Cib

RESOURCE = '<resources><primitive id="r" class="{}" provider="pacemaker" type="remote">{{}}</primitive></resources>'
OCF, DEVICE = RESOURCE.format("ocf"), RESOURCE.format("stonith")
OP = OCF.format('<operations><op id="o" name="monitor" {}</operations>')
RULE = '<constraints><rsc_location id="l" rsc="r"><rule id="u" score="1">{}</rule></rsc_location></constraints>'
NODE = '<nodes><node id="1" uname="n1">{}</node></nodes>'
DATE = RULE.format('<date_expression id="e" operation="lt" end="VALUE"/>')


def pairs(tag: str, name: str, value: str = "VALUE") -> str:
    return f'<{tag} id="s"><nvpair id="p" name="{name}" value="{value}"/></{tag}>'


def build_cib(section: str, value: str, status: str = "") -> etree._Element:
    configuration = section.replace("VALUE", value)
    return etree.fromstring(f"<cib><configuration>{configuration}</configuration><status>{status}</status></cib>")


def list_warnings(section: str, value: str, status: str = "") -> list[str]:
    """Return the warnings about the stored value."""
    return [each.text() for each in list_misread_values(build_cib(section, value, status))]


@pytest.mark.parametrize(
    ("section", "good", "bad"),
    [
        (OP.format('interval="VALUE"/>'), "90s", "1m30s"),
        (OP.format('interval="10" timeout="VALUE"/>'), "500ms", "0.5s"),
        (OP.format(f'interval="10">{pairs("meta_attributes", "interval-origin")}</op>'), "02:00", "02:00pm"),
        (OCF.format(pairs("meta_attributes", "failure-timeout")), "24h", "P1D"),
        (OCF.format(pairs("utilization", "memory")), "4096", "4G"),
        (OCF.format(pairs("instance_attributes", "reconnect_interval")), "90", "1.5min"),
        (DEVICE.format(pairs("instance_attributes", "pcmk_off_timeout")), "90", "1m30s"),
        (DEVICE.format(pairs("instance_attributes", "pcmk_off_retries")), "3", "3x"),
        (DEVICE.format(pairs("instance_attributes", "hashell_device_kind")), "Hypervisor", "hypervisr"),
        (DEVICE.format(pairs("instance_attributes", "pcmk_delay_base", "n1:5;n2:VALUE")), "1s", "500ms"),
        (f"<crm_config>{pairs('cluster_property_set', 'stonith-watchdog-timeout')}</crm_config>", "-1", "1m30s"),
        (f"<crm_config>{pairs('cluster_property_set', 'batch-limit')}</crm_config>", "1000", "1,000"),
        (f"<crm_config>{pairs('cluster_property_set', 'load-threshold')}</crm_config>", "80%", "0.8"),
        (DEVICE.format(pairs("instance_attributes", "pcmk_host_map")), "n1:1,2;n2:3", "n1:1,n2:2"),
        (DEVICE.format(pairs("instance_attributes", "pcmk_host_check")), "status", "static"),
        (NODE.format(pairs("utilization", "memory")), "2147483647", "17179869184"),
        (NODE.format(pairs("instance_attributes", "#health-disk")), "red", "purple"),
        (RULE.format('<date_expression id="e"><date_spec id="d" weekdays="VALUE"/></date_expression>'), "-5", "0-4"),
        (f"<op_defaults>{pairs('meta_attributes', 'timeout')}</op_defaults>", "90s", "1m30s"),
        (f"<rsc_defaults>{pairs('meta_attributes', 'failure-timeout')}</rsc_defaults>", "90m", "1h30m"),
        (f'<alerts><alert id="a" path="/a">{pairs("meta_attributes", "timeout")}</alert></alerts>', "5s", "long"),
        (NODE.format(pairs("utilization", "cpu")), "2", "1.5"),
        (NODE.format(pairs("instance_attributes", "standby")), "on", "enabled"),
        (DATE, "2027-03-06T22:00:00-08:00", "2027-03-06T22:00:00PST"),
        (DATE, "2027-03-06", "06.03.2027"),
        (RULE.format('<date_expression id="e"><duration id="d" hours="VALUE"/></date_expression>'), "2", "1.5"),
        (RULE.format('<date_expression id="e"><date_spec id="d" hours="VALUE"/></date_expression>'), "9-17", "9,17"),
        (RULE.format('<expression id="e" attribute="a" operation="gt" value="VALUE"/>'), "blue", "4G"),
        (RULE.format('<expression id="e" attribute="a" operation="eq" type="version" value="VALUE"/>'), "1.2", "v1"),
    ],
)
def test_misread_value_gives_one_warning(section: str, good: str, bad: str) -> None:
    assert list_warnings(section, good) == []
    assert len(list_warnings(section, bad)) == 1


@pytest.mark.parametrize(
    ("section", "written", "exact"),
    [
        (DEVICE.format(pairs("instance_attributes", "pcmk_delay_base")), "n1=5 n2:1m30s", "n1:5;n2:90s"),
        (DEVICE.format(pairs("instance_attributes", "pcmk_off_timeout")), "PT2M", "120s"),
        (DATE, "2027-03-06 22:00 UTC", "2027-03-06 22:00Z"),
    ],
)
def test_new_value_is_rewritten(section: str, written: str, exact: str) -> None:
    cib = Cib(build_cib(section, written))
    assert not rewrite_values(etree.Element("cib"), cib)
    assert etree.tostring(cib.root) == etree.tostring(build_cib(section, exact))


def node(name: str, attribute: str = "", value: str = "", flags: str = "") -> str:
    attributes = pairs("instance_attributes", attribute, value) if attribute else ""
    return f'<node_state uname="{name}" {flags}><transient_attributes>{attributes}</transient_attributes></node_state>'


@pytest.mark.parametrize(
    ("peer", "is_older"),
    [
        (node("peer", "#hashell-version", "1.4.1"), False),
        (node("peer", "#feature-set", "3.20.5"), False),
        (node("peer", flags='remote_node="true"'), False),
        (node("peer", "#feature-set", "3.20.0"), True),
        (node("peer", "#feature-set", "3.20.1"), True),
        (node("peer"), True),
    ],
    ids=["hashell", "pacemaker-3.0.2", "remote", "hashell-1.4.0", "pacemaker-3.0.1", "offline"],
)
def test_offset_without_a_space_gives_a_warning_while_an_older_node_can_become_dc(peer: str, is_older: bool) -> None:
    status = node("local", "#hashell-version", "1.4.1") + peer
    found = list_warnings(DATE, "2027-03-06T22:00:00-08:00", status)
    assert len(found) == is_older
    for portable in ("2027-03-06T22:00:00 -08:00", "2027-03-06T22:00:00Z", "2027-03-06"):
        assert list_warnings(DATE, portable, status) == []
