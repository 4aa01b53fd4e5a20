"""Preparation of the nodes for nginx."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from hashell.deploy.preparation.site import (
    Preparation,
    check_service_port,
    check_virtual_ip,
    list_addresses_beside,
    problem,
    read_disk,
)
from hashell.deploy.preparation.tasks import Command, Stage, Task
from hashell.model.diagnostics import Diagnostic

_CONFIGURATION = "/etc/nginx/nginx.conf"


class Nginx(Preparation):
    """Installs nginx, and leaves its start to the cluster. A shared disk must have its file system already."""

    page = "docs/recipes/web.md"
    service_agents = ("nginx",)

    def inspect(self) -> None:
        self.needs_fencing = bool(self.values["device"])

    def list_packages(self) -> list[str]:
        return ["nginx", "resource-agents"]

    def check(self) -> Iterator[Diagnostic]:
        site, values = self.site, self.values
        yield from check_virtual_ip(site, values["ip"])
        yield from check_service_port(site, list_addresses_beside(site, values["ip"]), 80, "nginx")
        if values["statusurl"] or values["configfile"] != _CONFIGURATION:
            message = f"with prepare=yes, systemd runs nginx with {_CONFIGURATION}"
            yield problem(message, "leave out configfile and statusurl", reason="conflicting-arguments")
        if device := values["device"]:
            for name, disk in site.map_nodes(lambda node: read_disk(node.host, device)).items():
                if values["fstype"] not in disk.list_values("signature"):
                    message = f"{name}: {device} has no {values['fstype']} file system"
                    hint = "name a shared disk that has a file system, and its type with fstype="
                    yield problem(message, hint, reason="invalid-value")
                elif users := disk.list_values("user"):
                    message = f"{name}: {device} is in use: {', '.join(users)}"
                    yield problem(message, "unmount it, and remove it from /etc/fstab", reason="disk-in-use")

    def list_stages(self) -> list[Stage]:
        tasks: list[Task] = [Command("leave the start of nginx to the cluster", "systemctl disable --now nginx")]
        if self.values["device"]:
            directory = shlex.quote(self.values["directory"])
            tasks.append(Command(f"create {directory}", f"mkdir -p {directory}", f"test -d {directory}"))
        return [self.site.on_all(*tasks)]
