"""From keepalived to statements: addresses, who prefers them, and the services that they are tied to.

What has no counterpart is told with its place and what to do instead. What the ring does by itself, such as the
election, its password and its timing, is left out without a word.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from hashell.authoring.keepalived.reader import Item
from hashell.client.diagnostics import Warned
from hashell.grammar.quoting import quote
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Diagnostic, Place
from hashell.model.ids import sanitize_id

#: What keepalived checks is a process in most cases, and that is a service for the cluster.
_PROCESS = re.compile(
    r"(?:\S*/)?(?:killall5? +-0|pidof|pgrep|systemctl +(?:-\S+ +)*(?:is-active|status))(?: +-\S+)*"
    r" +([\w@.-]+?)(?:\.service)?\s*(?:>.*)?"
)
_PREFERENCE = "100"  #: keepalived's own priority where none is given
_STAY = "1000"  #: more than any priority
_ALERT = "to be told of it: configure alert ID PROGRAM; to have something run beside the address, make it a resource"
_BALANCER = "have a balancer run on every node, such as haproxy as a clone, and the address beside it"
#: What to do for words that have no counterpart. The rest of a vrrp_instance is the ring's own affair.
_INSTEAD = {
    "track_interface": "a node watches a card with ocf:heartbeat:ethmonitor: `ra info ocf:heartbeat:ethmonitor`",
    "track_file": "set an attribute of the node instead, and write a location with a rule: node attribute",
    "track_process": "make the process a resource, and the address runs beside it",
    "track_bfd": "the ring itself notices a lost node in a third of a second",
    "virtual_routes": "each is a resource: `ra info ocf:heartbeat:Route`",
    "virtual_rules": "have a resource of your own set them: docs/operate/agents.md",
    "virtual_ipaddress_excluded": "move these addresses into virtual_ipaddress: there is no limit on their number",
    "lvs_sync_daemon_interface": _BALANCER,
    "preempt_delay": "an address goes back as soon as its node is well; with nopreempt it stays",
    "smtp_alert": _ALERT,
    "notify": _ALERT,
    "notify_master": _ALERT,
    "notify_backup": _ALERT,
    "notify_fault": _ALERT,
    "notify_stop": _ALERT,
    "notify_deleted": _ALERT,
    "notify_master_rx_lower_pri": _ALERT,
}
_TOP = {
    "virtual_server": _BALANCER,
    "virtual_server_group": _BALANCER,
    "include": "translate that file, too: name it beside this one",
    "static_ipaddress": "an address that never moves belongs into the machine's own network settings",
    "static_routes": "a route that never moves belongs into the machine's own network settings",
    "static_rules": "a rule that never moves belongs into the machine's own network settings",
    "vrrp_track_process": "make the process a resource, and the address runs beside it",
    "vrrp_track_file": "set an attribute of the node instead, and write a location with a rule: node attribute",
    "bfd_instance": "the ring itself notices a lost node in a third of a second",
}


@dataclass
class _Instance:
    """Addresses that move together, as all files have them."""

    name: str
    addresses: list[str] = field(default_factory=list)  #: parameters of IPaddr2
    priorities: dict[str, str] = field(default_factory=dict)  #: by node
    stays: bool = False
    services: list[str] = field(default_factory=list)


class Translation:
    """files: the tree of each node's file, by the node's name, or by the file's own where it is not known."""

    def __init__(self, files: Mapping[str, Sequence[Item]], *, named: bool) -> None:
        self.remarks: list[Diagnostic] = []
        self._named = named
        self._instances: dict[str, _Instance] = {}
        self._together: dict[str, list[str]] = {}
        self._services: dict[str, str] = {}  #: how often each is monitored, in seconds
        for node, items in files.items():
            checks = {item.words[0]: item for item in items if item.name == "vrrp_script" and item.words}
            for item in items:
                self._top(node, item, checks)

    # -- reading ---------------------------------------------------------------------------------------------------

    def _remark(self, place: Place, what: str, hint: str) -> None:
        """Once, though several files say the same."""
        if not any(isinstance(one, Warned) and one.message == what for one in self.remarks):
            self.remarks.append(Warned(message=what, hint=hint, place=place))

    def _top(self, node: str, item: Item, checks: Mapping[str, Item]) -> None:
        if item.name == "vrrp_instance":
            self._instance(node, item, checks)
        elif item.name == "vrrp_sync_group":
            members = [one.name for group in item.inside if group.name == "group" for one in group.inside]
            self._together[(item.words or ["together"])[0]] = members
            self._tell_rest(item)
        elif item.name == "global_defs":
            mail = item.find("notification_email")
            if mail is not None:
                self._remark(mail.place, "hashell sends no mail by itself", _ALERT)
        elif item.name != "vrrp_script":
            hint = _TOP.get(item.name, "hashell knows no counterpart: leave it out, or ask what it was for")
            self._remark(item.place, f"{' '.join([item.name, *item.words])} is not translated", hint)

    def _tell_rest(self, item: Item) -> None:
        for one in item.inside:
            if one.name in _INSTEAD:
                self._remark(one.place, f"{' '.join([one.name, *one.words])} is not translated", _INSTEAD[one.name])

    def _instance(self, node: str, item: Item, checks: Mapping[str, Item]) -> None:
        name = sanitize_id((item.words or ["address"])[0])
        found = self._instances.setdefault(name, _Instance(name))
        found.priorities[node] = item.value("priority", _PREFERENCE)
        found.stays = found.stays or item.find("nopreempt") is not None
        listed = item.find("virtual_ipaddress")
        for address in listed.inside if listed is not None else []:
            parameters = self._address(address, item.value("interface"))
            if parameters not in found.addresses:
                found.addresses.append(parameters)
        tracked = item.find("track_script")
        for one in tracked.inside if tracked is not None else []:
            service = self._service(one, checks.get(one.name))
            if service and service not in found.services:
                found.services.append(service)
        self._tell_rest(item)

    def _address(self, item: Item, card: str) -> str:
        """`192.0.2.100/24 dev eth0 label eth0:1` as parameters of IPaddr2."""
        address, _, mask = item.name.partition("/")
        options = dict(zip(item.words[::2], item.words[1::2]))
        unknown = [word for word in options if word not in ("dev", "label", "brd", "scope")]
        if unknown or len(item.words) % 2:
            words = " ".join(unknown or item.words[-1:])
            self._remark(item.place, f"{words} of {address} is not translated", "`ra info IPaddr2` lists what there is")
        label = options.get("label", "").rpartition(":")[2]
        values = {
            "ip": address,
            "cidr_netmask": mask,
            "nic": options.get("dev", card),
            "broadcast": options.get("brd", "").strip("+-"),
            "iflabel": label,
        }
        return " ".join(f"{name}={quote(value)}" for name, value in values.items() if value)

    def _service(self, tracked: Item, check: Item | None) -> str:
        """The service that a check looks at; "" for one that is not known."""
        if check is None:
            self._remark(tracked.place, f"there is no vrrp_script {tracked.name}", "name the file that has it, too")
            return ""
        script = next((item for item in check.inside if item.name == "script"), check)
        command = " ".join(script.words)
        found = _PROCESS.fullmatch(command.strip())
        if found is None:
            self._remark(
                script.place,
                f"{tracked.name} runs {command}, which the cluster does not",
                "an agent watches the service itself: `ra list ocf`, or your own that calls it: docs/operate/agents.md",
            )
            return ""
        service = found[1]
        self._services.setdefault(service, check.value("interval", "10"))
        self._remark(
            script.place,
            f"{service} becomes a service of the cluster",
            f"it must not start by itself any more, on each node: systemctl disable {service}",
        )
        return service

    # -- writing ---------------------------------------------------------------------------------------------------

    def statements(self) -> str:
        """The script, for `configure load update`."""
        lines: list[str] = []
        for service, seconds in self._services.items():
            lines += [
                f"primitive {service} systemd:{service} op monitor interval={seconds}s timeout=100s",
                f"clone {service}-everywhere {service} meta interleave=true",
            ]
        grouped = {name for members in self._together.values() for name in map(sanitize_id, members)}
        for name, members in self._together.items():
            together = [self._instances[one] for one in map(sanitize_id, members) if one in self._instances]
            if together:
                lines += self._unit(sanitize_id(name), together)
        for name, instance in self._instances.items():
            if name not in grouped:
                lines += self._unit(name, [instance])
        return "".join(f"{line}\n" for line in lines)

    def _unit(self, name: str, instances: Sequence[_Instance]) -> list[str]:
        """What moves together: one address, or a group of them; who prefers it, and what it needs beside it."""
        addresses = [address for instance in instances for address in instance.addresses]
        names = [name] if len(addresses) == 1 else [f"{name}-{number}" for number in range(1, len(addresses) + 1)]
        stays = any(instance.stays for instance in instances)
        meta = f" meta resource-stickiness={_STAY}" if stays else ""
        alone = meta if len(addresses) == 1 else ""
        lines = [
            f"primitive {one} ocf:heartbeat:IPaddr2 params {address} op monitor interval=10s{alone}"
            for one, address in zip(names, addresses)
        ]
        if not lines:
            return []
        if len(addresses) > 1:
            lines.append(f"group {name} {' '.join(names)}{meta}")
        if self._named:
            for node, priority in instances[0].priorities.items():
                lines.append(f"location {name}-on-{node} {name} {priority}: {node}")
        for service in dict.fromkeys(service for instance in instances for service in instance.services):
            lines += [
                f"colocation {name}-beside-{service} inf: {name} {service}-everywhere",
                f"order {service}-before-{name} {service}-everywhere {name}",
            ]
        return lines
