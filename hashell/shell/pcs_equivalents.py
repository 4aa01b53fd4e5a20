"""Maps pcs commands to their hashell equivalents, for suggestions in error messages.

A similarly spelled command often does something else: `cluster disable` is no substitute for `resource disable`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

#: Patterns for the first words of a pcs command, and hashell's command. The first match wins.
EQUIVALENTS = {
    "(resource|stonith) (disable|safe-disable)": "resource stop RESOURCE",
    "(resource|stonith) enable": "resource start RESOURCE",
    "(resource|stonith) debug-start": "maintenance action RESOURCE start",
    "(resource|stonith) debug-stop": "maintenance action RESOURCE stop",
    "(resource|stonith) debug-monitor": "maintenance action RESOURCE monitor",
    "resource debug-promote": "maintenance action RESOURCE promote",
    "resource debug-demote": "maintenance action RESOURCE demote",
    "(resource|stonith) (delete|remove)": "resource delete RESOURCE",
    "(resource|stonith) (update|update-scsi-devices)": "resource param RESOURCE set NAME VALUE",
    "resource config|stonith (config|show)": "configure show",
    "(resource|stonith) describe": "ra info AGENT",
    "(resource|stonith) defaults": "configure rsc_defaults NAME=VALUE",
    "(resource|stonith) op defaults": "configure op_defaults NAME=VALUE",
    "(resource|stonith) op (add|delete|remove)": "configure edit RESOURCE",
    "resource create": "configure primitive NAME AGENT params NAME=VALUE",
    "resource (agents|providers)": "ra list ocf",
    "resource standards": "ra classes",
    "resource group list": "configure show type:group",
    "resource group (delete|remove)": "configure modgroup GROUP remove RESOURCE",
    "resource group": "configure group NAME RESOURCE…",
    "resource ungroup": "configure delete GROUP",
    "resource clone": "configure clone NAME RESOURCE",
    "resource (promotable|master)": "configure clone NAME RESOURCE meta promotable=true",
    "resource unclone": "configure delete CLONE",
    "resource bundle": "help configure bundle",
    "resource move-with-constraint": "resource move RESOURCE NODE --keep",
    "resource relocate (show|dry-run)": "resource scores",
    "resource relocate clear": "resource clear RESOURCE",
    "resource relocate": "resource move RESOURCE NODE",
    "(resource|stonith) failcount reset": "resource cleanup RESOURCE",
    "resource failcount show": "status failcounts",
    "resource meta \\S+ \\S+=\\S*": "resource meta RESOURCE set NAME VALUE",
    "resource utilization \\S+ \\S+=\\S*": "resource utilization RESOURCE set NAME VALUE",
    "node attribute \\S+ \\S+=\\S*": "node attribute NODE set NAME VALUE",
    "node utilization \\S+ \\S+=\\S*": "node utilization NODE set NAME VALUE",
    "resource relations": "resource constraints RESOURCE",
    "stonith create": "configure primitive NAME stonith:AGENT params NAME=VALUE",
    "stonith list": "ra list stonith",
    "stonith fence": "node fence NODE",
    "stonith confirm": "node clearstate NODE",
    "stonith history": "status --fence-history=3",
    "stonith cleanup": "resource cleanup RESOURCE",
    "stonith refresh": "resource refresh RESOURCE",
    "stonith meta": "resource meta RESOURCE set NAME VALUE",
    "stonith failcount": "status failcounts",
    "stonith level (add|delete|remove|clear)": "help configure fencing_topology",
    "stonith level": "configure show type:fencing_topology",
    "stonith sbd (enable|device setup)": "cluster init sbd -s DEVICE",
    "stonith sbd disable": "sbd purge",
    "stonith sbd config": "sbd configure show",
    "stonith sbd": "sbd status",
    "stonith": "resource status",
    "(node|cluster) unstandby": "node online NODE",
    "node unmaintenance": "node ready NODE",
    "cluster standby": "node standby NODE",
    "cluster setup": "cluster init -n NAME -N HOST",
    "(cluster|host) auth": "cluster init ssh -N HOST",
    "cluster node add": "help cluster join",
    "cluster node (remove|delete)": "cluster remove NODE",
    "cluster node add-remote": "cluster add-remote HOST",
    "cluster node (remove|delete)-remote": "cluster remove-remote NODE",
    "cluster node add-guest": "resource meta RESOURCE set remote-node NAME",
    "cluster node (remove|delete)-guest": "resource meta RESOURCE delete remote-node",
    "cluster node clear": "node delete NODE",
    "cluster cib": "configure save xml -",
    "cluster cib-push": "configure load xml replace FILE",
    "cluster cib-upgrade": "configure upgrade force",
    "cluster edit": "configure edit",
    "cluster sync": "corosync push",
    "cluster reload": "corosync reload",
    "cluster config update|quorum (device )?update": "corosync set PATH VALUE",
    "cluster (config|corosync)|quorum config": "corosync show",
    "cluster link": "help corosync link",
    "cluster verify": "verify",
    "cluster report": "report",
    "constraint( \\w+)? (delete|remove)": "configure delete ID",
    "constraint( (location|colocation|order|ticket))?( config| show| list| --full|$)": "configure show",
    "constraint location \\S+ avoids": "configure location ID RESOURCE -inf: NODE",
    "constraint location": "configure location ID RESOURCE SCORE: NODE",
    "constraint colocation": "configure colocation ID SCORE: RESOURCE OTHER",
    "constraint order": "configure order ID FIRST THEN",
    "constraint ticket": "configure rsc_ticket ID TICKET: RESOURCE",
    "constraint( ref)?": "resource constraints RESOURCE",
    "property set": "configure property NAME=VALUE",
    "property unset": "configure edit type:property",
    "property (config|show|list)": "configure show type:property",
    "property (defaults|describe)": "ra info cluster",
    "quorum device add": "cluster init qdevice --qnetd-hostname HOST",
    "quorum device (remove|delete)": "cluster remove --qdevice",
    "quorum device": "corosync status qdevice",
    "quorum expected-votes": "help Quorum",
    "quorum unblock": "cluster unblock",
    "(status )?quorum": "corosync status quorum",
    "qdevice status|status qdevice": "corosync status qnetd",
    "status (resources|groups)": "resource status",
    "status nodes": "node show",
    "status cluster": "cluster status",
    "status corosync": "corosync status",
    "status --full": "status full",
    "status wait": "cluster wait_for_startup",
    "config(ure)? backup": "configure save FILE",
    "config(ure)? restore": "configure load replace FILE",
    "config(ure)? checkpoint": "configure rollback list",
    "acl": "help configure role",
    "alert (create|recipient|update)": "help configure alert",
    "alert (config|show)": "configure show type:alert",
    "tag create": "configure tag ID RESOURCE…",
    "tag (config|list)": "configure show type:tag",
    "(alert|tag) (delete|remove)": "configure delete ID",
    "booth ticket": "help site ticket",
    "booth": "help cluster geo_init",
}
_PLACEHOLDER = r"\b[A-Z]{2,}\b"


def find_equivalent(words: Sequence[str]) -> str:
    """Return the hashell command that is equivalent to a pcs command, or "" if none is known.

    If the pcs command's only argument is a resource or node name, that name is inserted into the result.
    """
    line = " ".join(words).removeprefix("pcs ")
    for pattern, command in EQUIVALENTS.items():
        if match := re.match(rf"(?:{pattern})(?: |$)", line, re.IGNORECASE):
            name = line[match.end() :]
            if re.findall(_PLACEHOLDER, command) in (["RESOURCE"], ["NODE"]) and re.fullmatch(r"\w[\w.-]*", name):
                return re.sub(_PLACEHOLDER, name, command)
            return command
    return ""
