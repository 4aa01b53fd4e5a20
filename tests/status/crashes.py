"""A CIB with a resource that has crashed repeatedly."""

from __future__ import annotations

from lxml import etree

from tests.stack.pengine.cibs import cib, entry, primitive, ran, state


def crashed(count: int, when: int, klass: str = "ocf", params: str = "", reason: str = "") -> etree._Element:
    """Return a cluster in which web has failed `count` times, most recently at `when`."""
    failure = entry("web", "monitor", rc=7, interval=10000).replace('"0:7;1:1:7:', '"0:7;1:1:0:')
    failure = failure.replace("1:1:7:", "1:1:0:").replace("web_monitor_10000", "web_last_failure_0", 1)
    failure = failure.replace("call-id", f'exit-reason="{reason}" last-rc-change="{when}" call-id', 1)
    history = ran("web", more=failure if count else "")
    attrs = {"fail-count-web#monitor_10000": str(count)} if count else {}
    root = etree.fromstring(cib(primitive("web"), states=state(1, history, attrs=attrs) + state(2)))
    web = root.find("configuration//primitive")
    if klass != "ocf":
        web.attrib.pop("provider")
        web.attrib.update({"class": klass, "type": "nginx"})
    for name, value in (pair.split("=") for pair in params.split()):
        block = etree.SubElement(web, "instance_attributes", id="i")
        etree.SubElement(block, "nvpair", id=name, name=name, value=value)
    return root
