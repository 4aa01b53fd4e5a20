"""Detection of fail counts whose resource no longer exists."""

from __future__ import annotations

from lxml import etree

from hashell.model.scheduler_passes import find_orphan_failures

_PAIR = '<nvpair id="{0}" name="{1}" value="1"/>'
_CIB = """<cib><configuration><resources>
<clone id="c"><primitive id="web"/></clone><bundle id="box"><podman/><primitive id="db"/></bundle>
<primitive id="vm"><meta_attributes id="m"><nvpair id="n" name="remote-node" value="guest"/></meta_attributes>
</primitive>
</resources></configuration><status><node_state uname="n1"><transient_attributes id="1"><instance_attributes id="i">
{}</instance_attributes></transient_attributes><lrm><lrm_resources><lrm_resource id="orphan"/></lrm_resources></lrm>
</node_state></status></cib>"""


def test_what_is_configured_or_has_a_history_keeps_its_failures() -> None:
    kept = ["web", "web:1", "db", "box-0", "box-podman-1", "box-ip-10.0.0.1", "vm", "guest", "orphan"]
    names = [f"fail-count-{name}#start_0" for name in (*kept, "gone", "gone:1", "box-x")]
    names += ["last-failure-gone#start_0", "fail-count", "master-gone"]
    cib = etree.fromstring(_CIB.format("".join(_PAIR.format(*pair) for pair in enumerate(names))))
    assert list(find_orphan_failures(cib)) == [("n1", "gone"), ("n1", "gone:1"), ("n1", "box-x")]
    left = [pair.get("name") for pair in cib.iterfind("status//nvpair")]
    assert left == [*names[: len(kept)], "fail-count", "master-gone"]
