"""Random configurations, and rewrites that change how a CIB is written but not what it means."""

from __future__ import annotations

from random import Random

from lxml import etree

Element = etree._Element
#: The id prefix of the templates that the rewrites add.
ADDED = "shared-"
_PARTS = ("instance_attributes", "meta_attributes", "operations")
_SPELLINGS = {"true": ("yes", "On", "Y", "1", "TRUE"), "false": ("no", "Off", "N", "0", "False")}


def generate_configuration(random: Random) -> str:
    """Return a configuration in the crm language; some have mistakes that the checks report."""

    def maybe(text: str, chance: float = 0.5) -> str:
        return text if random.random() < chance else ""

    def extras() -> str:
        meta = random.choice(["target-role=Stopped", "is-managed=false", "fencing-lease=no", "requires=fencing"])
        return f"{maybe(f'meta {meta}', 0.2)} {maybe('op monitor interval=20s timeout=90s', 0.8)}"

    lines = [
        f"property stonith-enabled={maybe('false', 0.15) or 'true'} maintenance-mode=false symmetric-cluster=true",
        *(
            f"primitive f{n} stonith:fence_ipmilan params {maybe(f'ip=192.0.2.{n}', 0.8)} pcmk_host_list=node{n} "
            + extras()
            for n in range(1, random.randint(2, 4))
        ),
        maybe("fencing_topology node1: f1"),
        f"primitive db ocf:pacemaker:Stateful meta fencing-lease=yes {maybe('op monitor interval=10s timeout=60s')}",
        f"clone dbs db meta promotable={maybe('true', 0.7) or 'false'} interleave=true",
        "primitive fs Filesystem params device=/dev/vdb directory=/srv fstype=ext4 " + extras(),
    ]
    for n in (1, 2):
        address = maybe(f"ip=198.51.100.{random.randint(1, 3)}", 0.9)
        lines += [
            f"primitive ip{n} IPaddr2 params {address} cidr_netmask={random.choice([24, 64])} {extras()}",
            f"primitive app{n} ocf:pacemaker:Dummy params state=/srv/app{n} {extras()}",
            f"group g{n} ip{n} app{n} meta ordered=true",
            f"location l{n} g{n} rule -inf: #uname eq node3",
        ]
    lines += [
        maybe("order after-db Mandatory: dbs g1", 0.7),
        maybe("order o1 Optional: ( g1 g2 ) fs\norder o2 Mandatory: ( g1 g2 ) fs", 0.3),
    ]
    return "\n".join(lines) + "\n"


def use_templates(cib: Element, random: Random) -> None:
    """Move the agent of each primitive, and most of its sets, into a template."""
    for primitive in list(cib.iter("primitive")):
        template = _add_template(cib, primitive)
        etree.strip_attributes(primitive, "class", "provider", "type")
        primitive.set("template", template.get("id"))
        template.extend([part for part in primitive.iterchildren(*_PARTS) if random.random() < 0.8])


def use_references(cib: Element, random: Random) -> None:
    """Replace sets, pairs, operations, rules and resource sets by references, wherever the scheduler follows them."""
    for primitive in cib.xpath("//primitive[not(ancestor::clone)]"):
        store = _add_template(cib, primitive)
        for part in list(primitive.iterchildren(*_PARTS)):
            if part.tag == "operations" or random.random() < 0.5:
                part.set("id", part.get("id", f"{primitive.get('id')}-operations"))
                store.append(_refer(part, part))
            else:
                holder = etree.SubElement(store, part.tag, id=ADDED + part.get("id"))
                holder.extend([_refer(pair, pair) for pair in list(part)])
    for first, second in (("l1", "l2"), ("o1", "o2")):
        originals, copies = (cib.xpath("//constraints/*[@id=$id]/*", id=id) for id in (first, second))
        for original, copy in zip(originals, copies, strict=True):
            _refer(copy, original)


def respell_booleans(cib: Element, random: Random) -> None:
    """Write each boolean in another way that Pacemaker accepts."""
    for pair in cib.iterfind("configuration//nvpair"):
        if pair.get("value") in _SPELLINGS:
            pair.set("value", random.choice(_SPELLINGS[pair.get("value")]))
    for each in cib.iterfind(".//resource_set[@sequential='false']"):
        each.set("sequential", "0")


def _add_template(cib: Element, primitive: Element) -> Element:
    template = etree.Element("template", {**primitive.attrib, "id": ADDED + primitive.get("id")})
    cib.find("configuration/resources").insert(0, template)
    return template


def _refer(element: Element, target: Element) -> Element:
    """Put a reference to `target` in the place of `element`, and return `element`."""
    element.getparent().replace(element, etree.Element(element.tag, {"id-ref": target.get("id")}))
    return element
