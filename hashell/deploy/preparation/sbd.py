"""Preparation of the nodes for fencing with SBD."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from hashell.deploy.preparation.base import Preparation
from hashell.deploy.preparation.site import Node, check_unused_disk, problem, read_disk
from hashell.deploy.preparation.tasks import Command, Stage
from hashell.deploy.sbd import host_operations
from hashell.deploy.sbd.settings import parse_devices
from hashell.model.diagnostics import Diagnostic, HashellError


class Sbd(Preparation):
    """Installs sbd, and leaves the disks, the watchdog and the timeouts to `cluster init sbd`."""

    page = "docs/operate/fencing.md"
    provides_fencing = True

    def inspect(self) -> None:
        self._devices = list(parse_devices(self.values["devices"].split(",")))

    def lacks_service(self, node: Node) -> bool:
        return False  # a node with SBD cannot join without it

    def list_packages(self, node: Node) -> list[str]:
        return ["sbd", "fence-agents" if node.is_debian_12 else "fence-agents-sbd", "pacemaker-common"]

    def check(self) -> Iterator[Diagnostic]:
        for problems in self.targets.map_nodes(lambda node: list(self._check_node(node))).values():
            yield from problems

    def _check_node(self, node: Node) -> Iterator[Diagnostic]:
        for path in self._devices:
            # `cluster init sbd` keeps the header of a disk that other clusters use.
            if node.host.run(f"head -c 8 {shlex.quote(path)}").stdout != b"SBD_SBD_":
                yield from check_unused_disk(node.name, path, read_disk(node.host, path), self._erased)
        watchdog = self.values["watchdog"]
        device, driver = (watchdog, "") if watchdog.startswith("/") else (host_operations.WATCHDOG, watchdog)
        try:
            host_operations.check_watchdog(node.host, device, driver)
        except HashellError as error:
            yield problem(error.diagnostics[0].text(), "name a device or driver with watchdog=", reason="no-watchdog")

    def list_stages(self) -> list[Stage]:
        if self.is_repeated:  # the join sets up the rest
            return []
        erased = [shlex.quote(path) for path in self._devices if path in self._erased]
        return [{self.site.nodes[0].name: [Command(f"erase {path}", f"wipefs --all {path}") for path in erased]}]

    def list_command(self) -> list[str]:
        watchdog = ["-w", self.values["watchdog"]] if self.values["watchdog"] else []
        return ["cluster", "init", "sbd", *(word for path in self._devices for word in ("-s", path)), *watchdog]
