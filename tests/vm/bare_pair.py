"""Two hosts with Redfish controllers, a sudo account and no root login, on which a site script builds the cluster."""

from __future__ import annotations

import shlex
import subprocess
from contextlib import ExitStack
from pathlib import Path

from tests.lab.harness.redfish import PASSWORD, Controller, Power, make_authority
from tests.vm.lab import ADMIN_NET, REPO, Lab
from tests.vm.pair import CLIENT, FENCING, NODES, Pair, find_peer, run_concurrently
from tests.vm.workloads import NFS

#: The example, with the addresses of this lab's controllers.
SCRIPT = (REPO / "examples/site-nfs.crm").read_text().replace("192.0.2.20", f"{ADMIN_NET}.20")
# Only vmlab's own `run` may still log in as root.
_ADD_ACCOUNT = f"""
useradd --create-home --password '*' admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
cp -r /root/.ssh /home/admin/
chown -R admin: /home/admin/.ssh
rm /root/.ssh/id_* /root/.ssh/known_hosts
printf 'PermitRootLogin no\\nMatch LocalAddress {ADMIN_NET}.0/24\\nPermitRootLogin yes\\n' >>/etc/ssh/sshd_config
systemctl reload ssh
"""
_INSTALL = "apt-get update -q; DEBIAN_FRONTEND=noninteractive apt-get install -y -q /root/packages/*"
_LIST_FILES = """
find /etc /usr/local /var/lib/dpkg /var/lib/pacemaker/cib -type f 2>/dev/null | sort | xargs md5sum
cat /proc/sys/kernel/random/boot_id
"""


class BarePair(Pair):
    OFFERED = ("resource-agents", "drbd-utils", "nfs-kernel-server", "fence-agents-redfish", "logrotate", "sbd",
               "fence-agents-sbd", "pacemaker-common")  # fmt: skip

    def __init__(self, lab: Lab, logs: Path) -> None:
        super().__init__(lab, NFS, logs)
        self._controllers = ExitStack()
        self._dead: set[int] = set()  # the guests that do not start when their controller switches them on

    def boot(self) -> None:
        super().boot()
        run_concurrently(lambda node: self.run(_ADD_ACCOUNT, node), NODES)
        self.run(f"{_INSTALL}; umask 077; echo {PASSWORD} >/root/bmc-password", "node1")
        authority = make_authority(self.lab.home / "redfish").read_text()
        self.run(f"echo {shlex.quote(authority)} >/root/bmc-ca.pem", "node1")
        power = Power(
            is_on=lambda number: self.lab.call("status", number).strip() == "on",
            off=lambda number: self.lab.call("kill", number),
            on=lambda number: None if number in self._dead else self.lab.call("on", number),
        )
        for number in NODES.values():
            controller = self.lab.run_inside(lambda number=number: self._create_controller(number, power))
            controller.start()
            self._controllers.callback(controller.close)

    def _create_controller(self, number: int, power: Power) -> Controller:
        address = f"{ADMIN_NET}.20{number}"
        subprocess.run(["ip", "address", "add", f"{address}/24", "dev", "vmbr0a"], check=True)
        return Controller(address, (number,), power, self.lab.home / "redfish", port=443)

    def close(self) -> None:
        self._controllers.close()
        super().close()

    def run_script(self, text: str = SCRIPT, options: str = "") -> tuple[int, str]:
        """Run a script as the sudo account of node1, and return the exit code and the output."""
        command = f"cat >/run/site.crm; runuser -u admin -- sudo hashell {options} -f /run/site.crm 2>&1 </dev/null"
        output, _, code = self.run(f"set +e; {command}; echo $?", "node1", text).rstrip().rpartition("\n")
        print(output)
        return int(code), output

    def list_files(self) -> dict[str, str]:
        """Return, by node, the boot id and the digests of the configuration files and the package database."""
        return {node: self.lab.run(number, _LIST_FILES) for node, number in NODES.items()}

    def build_site(self, text: str = SCRIPT) -> None:
        """Run a script that ends with a drill, which reboots node2."""
        code, output = self.run_script(text)
        assert code == 0, output
        self.expect_reset("node2")
        self.power_on("node2")

    def reinstall(self, node: str) -> None:
        """Let a node die, and once the cluster has fenced it, give it new disks that have only the sudo account."""
        self._dead.add(NODES[node])
        self.power_off(node)
        self.wait_for(f"hashell status | grep -qi 'offline:.*{node}'", find_peer(node))
        self.lab.call("down", NODES[node])
        self._dead.clear()
        self._victims.discard(node)  # its links are gone too
        self.power_on(node)
        self.customize(node)
        self.run(_ADD_ACCOUNT, node)

    def hand_over_to_trial(self) -> None:
        """Switch to the lab's fence device, which counts the fencings and leaves a node off, and mount the export."""
        self.run("hashell configure load update -", stdin=FENCING)
        self.run("hashell -y configure delete --force power-node1 power-node2")
        self.wait_until_redundant()
        self.run(self.workload.mount, CLIENT)
