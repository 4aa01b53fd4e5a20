"""Preparation of the nodes for Prometheus."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.client.diagnostics import Note
from hashell.deploy.host_setup.system import EXPORTER_UNIT
from hashell.deploy.preparation.base import Preparation
from hashell.deploy.preparation.site import Node, problem
from hashell.deploy.preparation.tasks import Command, Stage
from hashell.model.diagnostics import Diagnostic

_PORT = 9664
_RULES = "/usr/share/hashell/prometheus-rules.yml"
_IS_RUNNING = f"systemctl is-enabled --quiet {EXPORTER_UNIT} && systemctl is-active --quiet {EXPORTER_UNIT}"
_START = f"""
systemctl enable --now {EXPORTER_UNIT}
for second in $(seq 60); do
    ss -Hltnp | grep -q "pid=$(systemctl show --value -p MainPID {EXPORTER_UNIT})," && exit
    sleep 1
done
echo "it does not listen; see journalctl -u {EXPORTER_UNIT}"
exit 1
"""


class Exporter(Preparation):
    """Starts the exporter's unit at boot. It is no resource, because it must also report a stopped node."""

    page = "docs/operate/monitoring.md"

    def lacks_service(self, node: Node) -> bool:
        return node.host.run(_IS_RUNNING).returncode != 0

    def list_packages(self, node: Node) -> list[str]:
        return []

    def check(self) -> Iterator[Diagnostic]:
        lacking = f"command -v hashell >/dev/null && ! systemctl cat {EXPORTER_UNIT} >/dev/null 2>&1"
        for node in (node for node in self.targets.nodes if not node.host.run(lacking).returncode):
            message = f"{node.name} has no unit {EXPORTER_UNIT}"
            hint = "upgrade hashell there; with pip, then run `cluster enable --all`"
            yield problem(message, hint, reason="not-installed")

    def list_stages(self) -> list[Stage]:
        shown = _START.split("\n")[1]
        return [self.targets.on_all(Command(f"start {EXPORTER_UNIT}", _START, shown=shown))]

    def list_advice(self, promoted: str) -> Iterator[Diagnostic]:
        targets = " ".join(f"{name}:{_PORT}" for name in self.site.hosts)
        yield Note(message=f"let Prometheus scrape {targets}, and give it the rules in {_RULES}")
