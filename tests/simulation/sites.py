"""What simulated clusters run: services that start cold, a web server on all nodes, a replicated database, or a
combination of workloads.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from lxml import etree

REPLICATED = "replica"  #: the resource of the promotable clone
GUEST = "vm"  #: the resource that migrates live
REMOTE, JOB = "far", "job"  #: the remote node, and the resource that prefers it
TICKET, TICKETED = "site-a", "ticketed"  #: the ticket, and the resource that needs it


def pairs(prefix: str, **values: str) -> str:
    return "".join(f'<nvpair id="{prefix}-{n}" name="{n.replace("_", "-")}" value="{v}"/>' for n, v in values.items())


def _meta(id: str, **values: str) -> str:
    return f'<meta_attributes id="{id}-meta">{pairs(f"{id}-meta", **values)}</meta_attributes>'


def _primitive(name: str, kind: str = "Dummy", meta: str = "", more: str = "") -> str:
    monitor = f'<operations><op id="{name}-monitor" name="monitor" interval="10s"/>{more}</operations>'
    return f'<primitive id="{name}" class="ocf" provider="heartbeat" type="{kind}">{meta}{monitor}</primitive>'


@dataclass(frozen=True)
class Site:
    """The contents of the CIB's `resources` and `constraints` sections, without the fence device."""

    resources: str
    constraints: str
    single: tuple[str, ...]  #: what runs on one node
    cloned: tuple[str, ...]  #: what runs on all
    covered: frozenset[str]  #: may start on the lease alone

    def list_ids(self) -> list[str]:
        """Return the ids of all primitives, groups and clones."""
        return etree.fromstring(f"<resources>{self.resources}</resources>").xpath("(*|*/primitive)/@id")


#: All have a service, an address that has to wait for the device, and one that has not.
_WAITING = _primitive("a") + _primitive("b", "IPaddr2", _meta("b", requires="fencing"))
_VIP = _primitive("vip", "IPaddr2")
_PRIMARY = f'<op id="{REPLICATED}-primary" name="monitor" interval="9s" role="Promoted"/>'

COLD = Site(
    f'{_WAITING}<group id="site">{_VIP}{_primitive("web", "nginx")}</group>',
    "",
    ("a", "b", "vip", "web"),
    (),
    frozenset({"vip", "web"}),
)
WARM = Site(
    f'{_WAITING}{_VIP}<clone id="servers">{_primitive("server", "nginx")}</clone>',
    '<rsc_colocation id="beside" rsc="vip" with-rsc="servers" score="INFINITY"/>'
    '<rsc_order id="after" first="servers" then="vip"/>',
    ("a", "b", "vip"),
    ("server",),
    frozenset({"vip"}),
)
DATABASE = Site(
    f'{_WAITING}{_VIP}<clone id="database">{_meta("database", promotable="true")}'
    f"{_primitive(REPLICATED, 'pgsql', more=_PRIMARY)}</clone>",
    '<rsc_colocation id="beside" rsc="b" with-rsc="database" with-rsc-role="Promoted" score="INFINITY"/>'
    '<rsc_order id="after" first="database" first-action="promote" then="b" then-action="start"/>',
    ("a", "b", "vip"),
    (REPLICATED,),
    frozenset({"vip"}),
)
SITES = {"cold": COLD, "warm": WARM, "database": DATABASE}


_GUEST = Site(_primitive(GUEST, "VirtualDomain", _meta(GUEST, allow_migrate="true")), "", (GUEST,), (), frozenset())
_SERVICE = Site(_primitive("a"), "", ("a",), (), frozenset())
#: What a combined site can run besides the service `a`.
WORKLOADS = {
    "free_ip": Site(
        f'<group id="site">{_VIP}{_primitive("web", "nginx")}</group>', "", ("vip", "web"), (), COLD.covered
    ),
    "tied_ip": Site(
        f'<group id="store">{_primitive("data", "Inventory")}{_primitive("data-ip", "IPaddr2")}</group>',
        "",
        ("data", "data-ip"),
        (),
        frozenset(),
    ),
    "clone": Site(
        f'{_primitive("front", "IPaddr2")}<clone id="servers">{_meta("servers", interleave="true")}'
        f"{_primitive('server', 'nginx')}</clone>",
        '<rsc_colocation id="front-beside" rsc="front" with-rsc="servers" score="INFINITY"/>'
        '<rsc_order id="front-after" first="servers" then="front"/>',
        ("front",),
        ("server",),
        frozenset({"front"}),
    ),
    "database": Site(
        f'{_primitive("b", "IPaddr2")}<clone id="database">'
        f"{_meta('database', promotable='true', notify='true', priority='10')}"
        f"{_primitive(REPLICATED, 'pgsql', more=_PRIMARY)}</clone>",
        DATABASE.constraints,
        ("b",),
        (REPLICATED,),
        frozenset(),
    ),
    "guest": _GUEST,
    "ticket": Site(
        _primitive(TICKETED),
        f'<rsc_ticket id="needs-ticket" rsc="{TICKETED}" ticket="{TICKET}" loss-policy="stop"/>',
        (TICKETED,),
        (),
        frozenset(),
    ),
}


def _merge(site: Site, other: Site) -> Site:
    return Site(
        site.resources + other.resources,
        site.constraints + other.constraints,
        site.single + other.single,
        site.cloned + other.cloned,
        site.covered | other.covered,
    )


def add_guest(site: Site) -> Site:
    """Return the site with a virtual machine that migrates live."""
    return _merge(site, _GUEST)


def combine_workloads(names: Collection[str]) -> Site:
    """Return a site with the service `a` and these `WORKLOADS`."""
    site = _SERVICE
    for name in names:
        site = _merge(site, WORKLOADS[name])
    return site


def tune_resource(site: Site, name: str, options: Mapping[str, str]) -> Site:
    """Return the site with the `meta.` options set on one primitive, and the `op.` options on its monitors."""
    root = etree.fromstring(f"<resources>{site.resources}</resources>")
    for primitive in root.iterfind(f".//primitive[@id='{name}']"):
        for option, value in options.items():
            kind, _, key = option.partition(".")
            if kind == "meta":
                primitive.insert(0, etree.fromstring(_meta(f"{name}-{key}", **{key: value})))
            for monitor in primitive.iter("op") if kind == "op" else ():
                if value != "demote" or monitor.get("role") == "Promoted":
                    monitor.set(key, value)
    may_move_early = name == "data" and (options.get("meta.fencing-lease") == "yes" or "meta.requires" in options)
    return replace(
        site,
        resources="".join(etree.tostring(child, encoding="unicode") for child in root),
        covered=site.covered | {"data", "data-ip"} if may_move_early else site.covered,
    )


def add_remote_node(site: Site) -> Site:
    """Return the site with a remote node that runs only `JOB`."""
    connection = _primitive(REMOTE, "remote").replace("heartbeat", "pacemaker")
    constraints = (
        f'<rsc_location id="job-remote" rsc="{JOB}" node="{REMOTE}" score="INFINITY"/>'
        f'<rsc_location id="only-job" rsc-pattern="!^{JOB}$" node="{REMOTE}" score="-INFINITY"/>'
    )
    resources = site.resources + connection + _primitive(JOB)
    return replace(site, resources=resources, constraints=site.constraints + constraints)
