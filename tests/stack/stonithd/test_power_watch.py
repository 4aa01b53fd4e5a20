"""The fencer watches silent nodes only in clusters where every recovery waits for a power fencing."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.stonithd.configuration import read_configuration

CIB = """<cib><configuration>
<crm_config><cluster_property_set id="options">{options}</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
<primitive id="power" class="stonith" type="fence_ipmilan"/>
<primitive id="other" class="stonith" type="{agent}"/>
<primitive id="db" class="ocf" provider="heartbeat" type="Dummy">
<meta_attributes id="m">{meta}</meta_attributes></primitive>
</resources><constraints/></configuration><status/></cib>"""


def format_pair(text):
    name, _, value = text.partition("=")
    return text and f'<nvpair id="{name}" name="{name}" value="{value}"/>'


def is_allowed(option="", agent="fence_redfish", meta=""):
    cib = etree.fromstring(CIB.format(options=format_pair(option), agent=agent, meta=format_pair(meta)))
    return read_configuration(cib, "n1", 0.0).allows_power_watch


def test_power_fencing_allows_the_watch():
    assert is_allowed() and is_allowed(meta="requires=fencing")


@pytest.mark.parametrize(
    "setting",
    [
        {"agent": "fence_sbd"},
        {"agent": "external/sbd"},
        {"agent": "fence_scsi"},
        {"option": "have-watchdog=true"},
        {"option": "stonith-watchdog-timeout=10s"},
        {"option": "stonith-enabled=false"},
        {"option": "startup-fencing=false"},
        {"meta": "requires=quorum"},
        {"meta": "requires=nothing"},
        {"meta": "requires=unfencing"},
    ],
    ids=str,
)
def test_a_setting_that_relies_on_the_timeouts_forbids_it_beside_a_power_device(setting):
    assert not is_allowed(**setting)
