"""Management controllers that speak IPMI: OpenIPMI's simulator, one for each lab host, whose power is true.

The simulator is a program of Debian's package `openipmi`. It runs on a lab host of its own, and asks this machine to
read and to switch the power.
"""

from __future__ import annotations

import socketserver
import threading
from collections.abc import Sequence

from tests.lab.harness import extras, peerlab
from tests.lab.harness.fencing import add_controller_addresses
from tests.lab.harness.peerlab import NET, Host
from tests.lab.harness.redfish import PASSWORD, USER, Power

#: The lab host on which the controllers run.
_SHELF = Host(8)
_ANSWERS, _PORT = f"{NET}.253", 8098
_LAN = """name "node{number}"
set_working_mc 0x20
  startlan 1
    addr {address} 623
    priv_limit admin
    allowed_auths_admin none md2 md5 straight
    guid a123456789abcdefa123456789abcde{number}
  endlan
  chassis_control "/etc/bmc/chassis {number}"
  user 2 true "{user}" "{password}" admin 10 none md2 md5 straight
"""
_CONTROLLER = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr\nmc_enable 0x20\n"
#: Is called with the host's number, and `get power` or `set power 0`.
_CHASSIS = f"""#!/bin/bash
exec 3<>/dev/tcp/{_ANSWERS}/{_PORT}
echo "$*" >&3
cat <&3
"""


class Controllers:
    """One controller per address, for the hosts numbered from 1."""

    def __init__(self, addresses: Sequence[str], power: Power, password: str = PASSWORD) -> None:
        self.orders: list[str] = []  #: which host was switched "on" or "off", in turn
        add_controller_addresses(_ANSWERS)
        self._server = _serve(self.orders, power)
        peerlab.peerlab("host", str(_SHELF.number), f"{extras.ipmi_layer()}:{peerlab._image()}")
        _SHELF.write("/etc/bmc/chassis", _CHASSIS)
        _SHELF.write("/etc/bmc/controller", _CONTROLLER)
        _SHELF.run("chmod", "755", "/etc/bmc/chassis", check=True)
        for number, address in enumerate(addresses, 1):
            _SHELF.run("ip", "addr", "add", f"{address}/24", "dev", "eth0", check=True)
            lan = _LAN.format(number=number, address=address, user=USER, password=password)
            _SHELF.write(f"/etc/bmc/{number}.conf", lan)
            start = f"""mkdir -p /var/bmc/{number}
            setsid ipmi_sim -n -c /etc/bmc/{number}.conf -f /etc/bmc/controller -s /var/bmc/{number} \\
                >/var/log/bmc{number} 2>&1 </dev/null &"""
            _SHELF.run("sh", "-c", start, check=True)

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


def _serve(orders: list[str], power: Power) -> socketserver.TCPServer:
    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            number, verb, _, *value = self.rfile.readline().decode().split()
            if verb == "get":
                self.wfile.write(f"power:{int(power.is_on(int(number)))}\n".encode())
                return
            wanted = value == ["1"]
            if power.is_on(int(number)) is not wanted:
                orders.append(f"node{number} {'on' if wanted else 'off'}")
                (power.on if wanted else power.off)(int(number))

    server = socketserver.TCPServer((_ANSWERS, _PORT), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server
