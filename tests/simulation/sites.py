"""What simulated clusters run: services that start cold, a web server on all nodes, or a replicated database."""

from __future__ import annotations

from dataclasses import dataclass, replace

REPLICATED = "replica"  #: the resource of the promotable clone
GUEST = "vm"  #: the resource that migrates live
REMOTE, JOB = "far", "job"  #: the remote node, and the resource that prefers it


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


def add_guest(site: Site) -> Site:
    """Return the site with a virtual machine that migrates live."""
    guest = _primitive(GUEST, "VirtualDomain", _meta(GUEST, allow_migrate="true"))
    return replace(site, resources=site.resources + guest, single=(*site.single, GUEST))


def add_remote_node(site: Site) -> Site:
    """Return the site with a remote node that runs only `JOB`."""
    connection = _primitive(REMOTE, "remote").replace("heartbeat", "pacemaker")
    constraints = (
        f'<rsc_location id="job-remote" rsc="{JOB}" node="{REMOTE}" score="INFINITY"/>'
        f'<rsc_location id="only-job" rsc-pattern="!^{JOB}$" node="{REMOTE}" score="-INFINITY"/>'
    )
    resources = site.resources + connection + _primitive(JOB)
    return replace(site, resources=resources, constraints=site.constraints + constraints)
