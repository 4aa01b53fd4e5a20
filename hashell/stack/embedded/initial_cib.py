"""The initial CIB of an embedded cluster: a fence device and minimal stickiness. No I/O.

Without a fence device, no resource would start and the user's first one would be rejected. One device covers all nodes,
including later ones, because it queries the node list. The IDs match those that `configure` generates, so equivalent
statements change nothing.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.text.xml_format import pretty

_RESOURCES = """\
<primitive id="fencing" class="stonith" type="fence_embedded"><operations>
<op name="monitor" interval="60s" timeout="20s" id="fencing-monitor-60s"/></operations></primitive>"""
_DEFAULTS = """\
<rsc_defaults><meta_attributes id="rsc-options">
<nvpair name="resource-stickiness" value="1" id="rsc-options-resource-stickiness"/></meta_attributes></rsc_defaults>"""


def first_cib() -> str:
    """Return the cib.xml with which a new embedded cluster starts.

    Its epoch is 1, so that it takes precedence over an empty CIB.
    """
    cib = empty_cib()
    cib.set("epoch", "1")
    configuration, resources = cib.find("configuration"), cib.find("configuration/resources")
    assert configuration is not None and resources is not None
    resources.append(_element(_RESOURCES))
    configuration.append(_element(_DEFAULTS))
    return pretty(cib)


def _element(text: str) -> etree._Element:
    return etree.fromstring(text, etree.XMLParser(remove_blank_text=True))
