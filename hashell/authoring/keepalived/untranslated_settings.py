"""Warnings about the untranslated parts of keepalived.conf, so that no setting is dropped silently."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from hashell.authoring.keepalived.reader import Item
from hashell.client.diagnostics import Warned

_ELECTION = "no action needed: cluster membership and location scores replace the VRRP election"
_HINTS = (
    ("state|advert_int|authentication|version|router_id|unicast_.*|mcast_src_ip|.*bfd.*", _ELECTION),
    ("notif.*|smtp_.*", "for notifications: configure alert ID PROGRAM; make a dependent service a resource"),
    ("global_defs", "it configures the keepalived daemon; for mail: configure alert ID PROGRAM"),
    ("virtual_server.*|lvs_.*", "run a load balancer such as haproxy as a clone, and colocate the address with it"),
    ("static_.*", "move it to the host's network configuration"),
    ("track_interface", "monitor the interface with a resource: `ra info ocf:heartbeat:ethmonitor`"),
    (".*track_file", "set a node attribute instead, and add a location rule for it"),
    (".*track_process", "if the host does not need the process, make it a resource and colocate the address with it"),
    ("virtual_routes", "add a resource for each route: `ra info ocf:heartbeat:Route`"),
    ("virtual_rules", "set them from your own resource agent: docs/operate/agents.md"),
    ("preempt_delay", "an address returns as soon as its node is healthy; resource-stickiness prevents that"),
    ("use_vmac|vmac_.*|use_ipvlan", "the address uses each node's own MAC address, announced by gratuitous ARP"),
    ("weight", "the address requires the service, whatever the weight; delete the colocation and order if not"),
    ("fall|rise", "the cluster restarts a failed service; see the migration-threshold meta attribute"),
    ("vrrp_script", "no translated track_script entry uses it"),
    ("[~$].*", "write out the lines that it generates"),
)


def report_leftovers(items: Sequence[Item]) -> Iterator[Warned]:
    """Yield a warning for each line or word of keepalived.conf that was not translated.

    A warning about a whole block covers its contents.
    """
    for item in items:
        if item.unused is None:
            yield _warn(item, " ".join([item.name, *item.words]))
            continue
        if item.unused:
            yield _warn(item, f"{' '.join(item.unused)} of {item.name}")
        yield from report_leftovers(item.inside)


def _warn(item: Item, subject: str) -> Warned:
    hints = (hint for pattern, hint in _HINTS if re.fullmatch(pattern, item.name))
    hint = item.hint or next(hints, "the importer knows no equivalent; check whether you need it")
    redacted = re.sub(r"(?<=auth_pass) .*", "", subject)
    return Warned(
        message=f"{redacted} is not translated, so the generated cluster configuration omits this keepalived setting",
        hint=hint,
        place=item.place,
    )
