"""CIBs with stopped resources, lost nodes and pending starts."""

from __future__ import annotations

import time

from lxml import etree

from hashell.model.text.xml_format import parse
from tests.stack.pengine.cibs import group, ran


def agent(name: str, kind: str, parameter: str, value: str) -> str:
    pair = f'<nvpair id="{name}-p" name="{parameter}" value="{value}"/>'
    return (
        f'<primitive id="{name}" class="ocf" provider="heartbeat" type="{kind}">'
        f'<instance_attributes id="{name}-i">{pair}</instance_attributes></primitive>'
    )


def site(*, together: bool, number: int = 1) -> str:
    address = f"192.0.2.{number}"
    ip, server = (
        agent(f"ip{number}", "IPaddr2", "ip", address),
        agent(f"web{number}", "webserver", "listenaddress", address),
    )
    return group(f"site{number}", ip, server) if together else ip + server


def without(cib: etree._Element, *names: str) -> etree._Element:
    """Return the CIB without any history of the named resources, or of all resources if none is named."""
    for lrm in list(cib.iter("lrm_resource")):
        if not names or lrm.get("id") in names:
            lrm.getparent().remove(lrm)
    return cib


def dead(cib: etree._Element, name: str) -> etree._Element:
    """Return the CIB with the named node lost and awaiting fencing."""
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    lost = {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "member"}
    cib.find(f"status/node_state[@uname='{name}']").attrib.update(lost)
    return cib


def with_meta(cib: etree._Element, resource: str, name: str, value: str) -> etree._Element:
    block = etree.SubElement(cib.find(f".//*[@id='{resource}']"), "meta_attributes", id=f"{resource}-m")
    etree.SubElement(block, "nvpair", id=f"{resource}-{name}", name=name, value=value)
    return cib


NOW = 1_700_000_000.0


def committed(text: str, ago: float = 1.0) -> etree._Element:
    """Return a probed cluster whose configuration was changed `ago` seconds ago."""
    root = parse(text)
    for histories in root.iterfind("status//lrm_resources"):
        known = [each.get("id") for each in histories]
        for each in root.iterfind("configuration//primitive"):
            if (name := each.get("id")) not in known:
                histories.append(parse(ran(name, "monitor", rc=7)))
    root.set("cib-last-written", time.strftime("%a %b %d %H:%M:%S %Y", time.localtime(NOW - ago)))
    return root
