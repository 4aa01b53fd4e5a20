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
PAIRED_NODES = ("n1", "n2")  #: where the replicas of pgsql and DRBD are
DRBD_RESOURCE = "r0"
REDIS = "redis"  #: the asynchronous replication, which has a replica on every node
ELECTING = "postgresql"  #: hashell's own agent, which has a replica on every node and elects its primary
TICKET, TICKETED = "site-a", "ticketed"  #: the ticket, and the resource that needs it


#: The groups and clones, each with the primitives that it or its constraints connect. Each needs those before it.
_SERVICES = {
    "site": ("vip", "web"),
    "store": ("data", "data-ip"),
    "servers": ("server", "front"),
    "database": (REPLICATED, "b"),
    REMOTE: (REMOTE, JOB),
}


def list_related(name: str) -> tuple[str, ...]:
    """Return the primitives of the service to which a primitive, group or clone belongs."""
    return next((members for parent, members in _SERVICES.items() if name in (parent, *members)), (name,))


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
    is_paired: bool = False  #: only `PAIRED_NODES` have replicas

    def list_hosts(self, resource: str, nodes: Collection[str]) -> list[str]:
        """Return those of the nodes on which the initial configuration lets a resource run."""
        is_paired = self.is_paired and REPLICATED in list_related(resource)
        return [name for name in nodes if not is_paired or name in PAIRED_NODES]

    def list_top_ids(self) -> list[str]:
        """Return the ids of the groups and clones, and of the primitives outside them."""
        return etree.fromstring(f"<resources>{self.resources}</resources>").xpath("*/@id")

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
        f"{_primitive(REPLICATED, 'redis', more=_PRIMARY)}</clone>",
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


def use_replication(site: Site, kind: str) -> Site:
    """Return the site with two replicas of `pgsql` or `drbd`, which have timeouts like those of their recipes."""
    root = etree.fromstring(f"<resources>{site.resources}</resources>")
    primitive = root.find(f"clone/primitive[@id='{REPLICATED}']")
    if primitive is None:
        return site
    etree.SubElement(primitive.getprevious(), "nvpair", id="database-meta-clone-max", name="clone-max", value="2")
    operations = primitive.find("operations")
    for monitor, interval in zip(operations, ("4s", "5s") if kind == "pgsql" else ("10s", "9s")):
        monitor.attrib.update({"interval": interval, "timeout": "60s"})
    for name in ("start", "stop", "promote", "demote", "notify"):
        etree.SubElement(operations, "op", id=f"{REPLICATED}-{name}", name=name, interval="0s", timeout="120s")
    primitive.set("type", kind)
    if kind == "drbd":
        primitive.set("provider", "linbit")
        parameters = etree.SubElement(primitive, "instance_attributes", id="drbd")
        etree.SubElement(parameters, "nvpair", id="drbd-resource", name="drbd_resource", value=DRBD_RESOURCE)
    tests = "".join(f'<expression id="not-{n}" attribute="#uname" operation="ne" value="{n}"/>' for n in PAIRED_NODES)
    rule = f'<rule id="without-disk" score="-INFINITY">{tests}</rule>'
    constraints = f'{site.constraints}<rsc_location id="paired" rsc="database">{rule}</rsc_location>'
    resources = "".join(etree.tostring(child, encoding="unicode") for child in root)
    return replace(site, resources=resources, constraints=constraints, is_paired=True)


def use_elections(site: Site) -> Site:
    """Return the site with ocf:hashell:postgresql, and the timeouts that it advises."""
    root = etree.fromstring(f"<resources>{site.resources}</resources>")
    primitive = root.find(f"clone/primitive[@id='{REPLICATED}']")
    if primitive is None:
        return site
    primitive.attrib.update({"provider": "hashell", "type": ELECTING})
    meta = primitive.getprevious()
    meta.remove(meta.find("nvpair[@name='notify']"))
    operations = primitive.find("operations")
    operations[1].set("interval", "5s")
    for name, timeout in (("start", "60s"), ("stop", "120s"), ("promote", "120s"), ("demote", "120s")):
        etree.SubElement(operations, "op", id=f"{REPLICATED}-{name}", name=name, interval="0s", timeout=timeout)
    paths = pairs("paths", bindir="/usr/lib/postgresql/17/bin", datadir="/srv/postgresql")
    primitive.append(etree.fromstring(f'<instance_attributes id="paths">{paths}</instance_attributes>'))
    resources = "".join(etree.tostring(child, encoding="unicode") for child in root)
    return replace(site, resources=resources, covered=site.covered | {REPLICATED, "b"})


def use_libvirt(site: Site) -> Site:
    """Return the site with the recipe's timeout for the guest's `migrate_to`."""
    monitor = f'<op id="{GUEST}-monitor"'
    migration = f'<op id="{GUEST}-migrate" name="migrate_to" interval="0s" timeout="600s"/>'
    return replace(site, resources=site.resources.replace(monitor, migration + monitor))


def tune_resource(site: Site, name: str, options: Mapping[str, str]) -> Site:
    """Return the site with the `meta.` options set on one primitive, and the `op.` options on its monitors."""
    root = etree.fromstring(f"<resources>{site.resources}</resources>")
    for clone in root.iterfind("clone[@id='database']") if "meta.track-replicas" in options else ():
        clone.insert(0, etree.fromstring(_meta("untracked", **{"track-replicas": options["meta.track-replicas"]})))
    for primitive in root.iterfind(f".//primitive[@id='{name}']"):
        for option, value in options.items():
            kind, _, key = option.partition(".")
            if kind == "meta" and key != "track-replicas":
                primitive.insert(0, etree.fromstring(_meta(f"{name}-{key}", **{key: value})))
            for monitor in primitive.iterfind(".//op[@name='monitor']") if kind == "op" else ():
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
