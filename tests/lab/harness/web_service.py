"""A web service with a virtual IP on lab hosts, a client that polls it every 10 ms, and a power switch.

Both stacks run it with the same configuration, ring and fence agent, so that they can be compared.
"""

from __future__ import annotations

import contextlib
import http.server
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Self

from tests.lab.harness import peerlab
from tests.lab.harness.fencing import add_controller_addresses, is_on, mon
from tests.lab.harness.peerlab import HOME, NET, PREFIX, Host, wait_for

ADDRESS = f"{NET}.100"
_CONTROLLER, _PORT = f"{NET}.254", 8099
_VISITOR = 90  #: the number of the visitor's place on the network
VISITOR_ADDRESS = f"{NET}.{_VISITOR}"
_BACK = 120.0
_RECENT, _FEW = 256 * 1024, 256  #: bytes of the visitor's notes
_PATIENCE = 0.5  #: seconds without an answer that a visitor minds

NGINX = """user root; worker_processes 1; pid /run/nginx.pid; error_log /dev/null;
events { worker_connections 512; }
http { access_log off; server { listen 80; location / { return 200 "%s\\n"; } } }
"""
_COMMON = f"""property stonith-enabled=true
rsc_defaults resource-stickiness=100
primitive power stonith:fence_lab params pcmk_host_list="%s" op monitor interval=0
primitive ip ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s
primitive web ocf:heartbeat:nginx op monitor interval=10s
"""
#: The web server runs everywhere and only its address moves, or both are started one after the other.
WARM = "clone webs web\ncolocation beside inf: ip webs\norder after webs ip\n"
COLD = "group g ip web\n"


#: Corosync does not start when the time for the answer to a ping is below 200 ms, and takes half the token for it.
_LEAST_KNET = 400
_PINGS = "        linknumber: 0\n        knet_ping_interval: 100\n        knet_ping_timeout: 200\n"


@dataclass(frozen=True)
class Ring:
    """The settings of corosync.conf. knet is encrypted, as it is in new clusters."""

    transport: str = "knet"
    token: int = 300
    totem: tuple[str, ...] = ()  #: further lines of the totem section
    coefficient: int = 0  #: `token_coefficient`, in milliseconds

    def conf(self, count: int, voters: tuple[int, ...] = ()) -> str:
        crypto = "yes" if self.transport == "knet" else "no"
        text = peerlab.peerlab("conf", str(count), self.transport, str(self.token), crypto)
        more = "".join(f"    {line}\n" for line in (f"token_coefficient: {self.coefficient}", *self.totem))
        text = text.replace(f"    token: {self.token}\n", f"    token: {self.token}\n{more}")
        if self.transport == "knet" and self.token < _LEAST_KNET:
            text = text.replace("nodelist {", f"totem {{\n    interface {{\n{_PINGS}    }}\n}}\nnodelist {{")
        for number in voters:
            text = text.replace(f"name: node{number}\n", f"name: node{number}\n        only_ring: yes\n")
        return text


@dataclass(frozen=True)
class Response:
    """A response that the client received, with times from `time.monotonic`."""

    asked: float
    answered: float
    host: str


#: How often a visitor asks who notices everything, or only who answers, and how long it waits for an answer.
CLOSE, NOW_AND_THEN = (0.01, 0.15), (0.1, 2.0)
_NONE = Response(0.0, 0.0, "")


@dataclass(frozen=True)
class Takeover:
    """A failover as the client saw it: the gap between responses, and the time from the loss to the next one."""

    lost: str
    by: str
    gap: float
    since_loss: float
    load: float


def load() -> float:
    return os.getloadavg()[0]


def find_longest_gap(visits: Iterable[Response], since: float) -> float:
    """Return the longest time without an answer from `since` until the last of the visits."""
    times = sorted([since, *(visit.answered for visit in visits if visit.answered > since)])
    return max(later - earlier for earlier, later in pairwise(times))


def drop_out(hosts: Sequence[Host], seconds: float) -> float:
    """Isolate the hosts from each other, but not from the client. Return how long the dropout really lasted."""
    _set_isolation(hosts, "on")
    began = time.monotonic()
    time.sleep(seconds)
    _set_isolation(hosts, "off")
    return time.monotonic() - began


def _set_isolation(hosts: Iterable[Host], state: str) -> None:
    batch = "".join(f"link set dev {PREFIX}v{host.number} isolated {state}\n" for host in hosts)
    subprocess.run(["bridge", "-batch", "-"], input=batch, text=True, check=True)


class Power:
    """Powers hosts off for a fence agent, after `takes` seconds. With `lies`, it only reports success."""

    def __init__(self) -> None:
        self.lies = False
        self.takes = 0.0
        self.reports_state = True  #: if False, the agent's `status` action fails
        self.status_takes = 0.0  #: seconds until the power state is reported
        self.prompt: set[str] = set()  #: for these it takes no time
        self._enough = threading.Event()
        self.before_lie: Callable[[Host], None] = lambda _host: None
        self.asked: list[str] = []
        self.switch = threading.Lock()  #: held while a host is switched on or off
        power = self

        class Answers(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                _, action, name = self.path.split("/")
                number = int(name.removeprefix("node"))
                if action == "status":
                    self._report_state(number)
                else:
                    self._switch_off(name, number)

            def _report_state(self, number: int) -> None:
                time.sleep(power.status_takes)
                with contextlib.suppress(ConnectionError):  # the fencer kills a query that takes too long
                    self.send_response(200 if power.reports_state else 501)
                    self.end_headers()
                    self.wfile.write(b"on" if is_on(number) else b"off")

            def _switch_off(self, name: str, number: int) -> None:
                power.asked.append(name)
                power._enough.wait(0.0 if name in power.prompt else power.takes)
                if power.lies and is_on(number):
                    power.before_lie(Host(number))
                elif not power.lies:
                    with power.switch:
                        if is_on(number):
                            Host(number).kill()
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_args: object) -> None:
                pass

        self._server = http.server.ThreadingHTTPServer((_CONTROLLER, _PORT), Answers)
        self._thread = threading.Thread(target=self._server.serve_forever, daemon=True)
        self._thread.start()

    def answer(self) -> None:
        """Complete all pending power requests now."""
        self._enough.set()
        self._enough = threading.Event()

    def close(self) -> None:
        self.answer()
        self._server.shutdown()
        self._server.server_close()
        self._thread.join()


class WebServiceLab:
    """Hosts 1 to `count` with the service.

    The `voters` run only hashell's membership daemon. With `real`, the others run Corosync and Pacemaker.
    """

    def __init__(self, ring: Ring, service: str, *, real: bool, count: int, voters: tuple[int, ...]) -> None:
        self.ring, self.real, self.voters = ring, real, voters
        self.hosts = [Host(number) for number in range(1, count + 1)]
        self.nodes = [host for host in self.hosts if host.number not in voters]
        self._service = _COMMON % " ".join(host.name for host in self.nodes) + service
        self._notes = HOME / "visits"
        self.patience = CLOSE[1]  #: how long the visitor waits for an answer, in seconds
        self.power = Power()
        self.layer: Path | None = None  #: further packages for all hosts

    @classmethod
    @contextlib.contextmanager
    def up(
        cls,
        ring: Ring,
        service: str = WARM,
        *,
        real: bool = False,
        count: int = 3,
        voters: tuple[int, ...] = (),
        visits: tuple[float, float] = CLOSE,
        layer: Path | None = None,
    ) -> Iterator[Self]:
        """Yield the lab once the service answers. `visits` gives the client's polling interval and timeout."""
        peerlab.down()
        add_controller_addresses(_CONTROLLER)
        key = HOME / "authkey"
        key.write_bytes(os.urandom(256))
        lab = cls(ring, service, real=real, count=count, voters=voters)
        lab.patience, lab.layer = visits[1], layer
        try:
            for host in lab.hosts:
                lab.boot(host)
            lab.wait_online()
            lab._configure()
            with run_client_host(lab._notes, *visits):
                lab.wait_served()
                yield lab
        finally:
            lab.power.close()
            peerlab.down()

    # --- what is done

    def boot(self, host: Host) -> None:
        """Switch a host on and start its stack."""
        with self.power.switch:
            self._boot(host)

    def _boot(self, host: Host) -> None:
        conf = self.ring.conf(len(self.hosts), self.voters)
        lower = ":".join(str(path) for path in (self.layer, HOME / "image-trixie") if path)
        real = self.real and host in self.nodes
        peerlab.peerlab("host", str(host.number), lower if real else f"{peerlab.library_layer()}:{lower}")
        host.write("/etc/nginx/nginx.conf", NGINX % host.name)
        host.write("/usr/sbin/fence_lab", FENCE_AGENT)
        host.place("/usr/sbin/fence_lab").chmod(0o755)
        if real:
            (HOME / "web-service.conf").write_text(conf)
            peerlab.peerlab("start", str(host.number), str(HOME / "web-service.conf"))
            return
        host.write("/etc/corosync/corosync.conf", conf)
        host.place("/etc/corosync/authkey").write_bytes((HOME / "authkey").read_bytes())
        peerlab.start_ours(host)

    def _configure(self) -> None:
        host, path = self.nodes[0], "/root/service.crm"
        host.write(path, self._service)
        shell = "crm" if self.real else "hashell"
        host.run(shell, "-F", "configure", "load", "update", path, timeout=120, check=True)

    def lose(self, host: Host) -> Takeover:
        """Power off the active host and return the failover that the client saw. The host stays off."""
        busy, lost = load(), time.monotonic()
        host.kill()
        first = wait_for(
            f"an answer of another host than {host.name}",
            lambda: next((one for one in self.visits() if one.answered > lost and one.host != host.name), None),
            60,
            0.05,
        )
        last = [one for one in self.visits() if one.host == host.name][-1]
        return Takeover(host.name, first.host, first.answered - last.answered, first.answered - lost, busy)

    def move(self, host: Host) -> None:
        """Move the service to this host, and leave no constraint behind."""
        if self.active() is host:
            return
        resource = "ip" if "clone" in self._service else "g"
        self.alive().run("crm_resource", "--move", "-r", resource, "-N", host.name, check=True)
        wait_for(f"the service on {host.name}", lambda: self.active() is host, 60)
        self.alive().run("crm_resource", "--clear", "-r", resource, check=True)

    def restore(self) -> None:
        """Power on the hosts that are off, and wait until the cluster is idle.

        A late fencing may power off a host that has already returned, so that host is powered on again.
        """

        def all_back() -> bool:
            for host in self.hosts:
                if not is_on(host.number):
                    self.boot(host)
            return self._is_whole()

        wait_for("all nodes online", all_back, _BACK)
        self.wait_served()
        self.wait_idle()

    # --- states

    def alive(self) -> Host:
        return next(host for host in self.nodes if is_on(host.number))

    def wait_online(self) -> None:
        wait_for("all nodes online", self._is_whole, _BACK)

    def _is_whole(self) -> bool:
        return f"Online: [ {' '.join(host.name for host in self.nodes)} ]" in mon(self.alive())

    def wait_served(self) -> None:
        asked = time.monotonic()
        wait_for("an answer", lambda: self._latest().answered > asked, _BACK)

    def wait_idle(self) -> None:
        wait_for("nothing to do", lambda: "S_IDLE" in self.alive().run("crmadmin", "-S", self.dc().name).stdout, _BACK)

    def dc(self) -> Host:
        def found() -> Host | None:
            text = self.alive().run("crmadmin", "-D").stdout
            return next((host for host in self.nodes if host.name in text), None)

        return wait_for("a DC", found)

    def active(self) -> Host:
        """Return the host that answered last."""
        last = self._latest().host
        return next(host for host in self.nodes if host.name == last)

    def _latest(self) -> Response:
        """Return the latest response, reading only the end of the log, because a busy host reads slowly."""
        return (self.visits(_FEW) or [_NONE])[-1]

    def visits(self, size: int = _RECENT) -> list[Response]:
        """Return the responses in the last `size` bytes of the log, which by default cover at least a minute."""
        return read_responses(self._notes, size)

    def failures(self) -> list[Response]:
        """Return the failed requests, with the reason in place of the host.

        A timeout does not count if the client's limit is short, because the client itself may be late on a busy host.
        """
        whole = Path(f"{self._notes}.failed").read_text().rpartition("\n")[0]
        short = self.patience < _PATIENCE
        return [one for one in _parse_responses(whole.splitlines()) if not (short and one.host == "TimeoutError")]


def have_leases(cluster: WebServiceLab) -> bool:
    return all("held" in host.run("corosync-cmapctl", "-g", "runtime.lease.state").stdout for host in cluster.nodes)


def read_responses(notes: Path, size: int = _RECENT) -> list[Response]:
    """Return the answers in the last `size` bytes of a client's log."""
    with notes.open("rb") as file:
        end = file.seek(0, os.SEEK_END)
        file.seek(max(0, end - size))
        whole = file.read().decode().rpartition("\n")[0]
    return _parse_responses(whole.splitlines()[end > size :])


def _parse_responses(lines: Iterable[str]) -> list[Response]:
    return [Response(float(asked), float(answered), host) for asked, answered, host in map(str.split, lines)]


@contextlib.contextmanager
def run_client_host(notes: Path, every: float, patience: float) -> Iterator[None]:
    """Run the client in its own network namespace on the hosts' network."""
    with create_client_host(), run_client(ADDRESS, notes, every, patience):
        yield


@contextlib.contextmanager
def create_client_host() -> Iterator[None]:
    """Provide the network namespace for `run_client`."""
    space, card = f"{PREFIX}{_VISITOR}", f"{PREFIX}v{_VISITOR}"
    # A run that was killed leaves them, and the card outlives its machine for a moment.
    for words in (f"link del {card}", f"netns del {space}"):
        subprocess.run(["ip", *words.split()], capture_output=True, check=False)
    for words in (
        f"netns add {space}",
        f"link add {card} type veth peer name eth0 netns {space}",
        f"link set {card} master {peerlab.BRIDGE} up",
        f"-n {space} addr add {VISITOR_ADDRESS}/24 dev eth0",
        f"-n {space} link set eth0 up",
    ):
        subprocess.run(["ip", *words.split()], check=True)
    try:
        yield
    finally:
        subprocess.run(["ip", "netns", "del", space], check=True)


@contextlib.contextmanager
def run_client(server: str, notes: Path, every: float, timeout: float) -> Iterator[None]:
    """Poll `server`, given as ADDRESS[:PORT], from the client host of a running lab, and log the answers in `notes`."""
    notes.write_text("")
    program = [sys.executable, str(Path(__file__).with_name("polling_client.py")), server, str(notes)]
    client = subprocess.Popen(["ip", "netns", "exec", f"{PREFIX}{_VISITOR}", *program, str(every), str(timeout)])
    try:
        yield
    finally:
        client.kill()
        client.wait()


FENCE_AGENT = f"""#!/bin/sh
# fence_lab: has the lab's power controller switch a host off, or report its power state.
while read -r line; do
    case "$line" in action=*) A=${{line#*=}};; port=*|plug=*) P=${{line#*=}};; nodename=*) N=${{line#*=}};; esac
done
case "$A" in
metadata) cat <<'END'
<?xml version="1.0" ?>
<resource-agent name="fence_lab" shortdesc="Power of the lab"><longdesc>Power of the lab</longdesc><vendor-url/>
<parameters>
<parameter name="action" unique="0" required="1"><getopt mixed="-o"/><content type="string" default="reboot"/>
<shortdesc lang="en">Action</shortdesc></parameter>
<parameter name="port" unique="0" required="0"><getopt mixed="-n"/><content type="string"/>
<shortdesc lang="en">Host</shortdesc></parameter>
<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>
</parameters>
<actions><action name="on" automatic="0"/><action name="off"/><action name="reboot"/><action name="status"/>
<action name="monitor"/><action name="metadata"/><action name="list"/></actions></resource-agent>
END
exit 0;;
monitor|on|list) exit 0;;
status) case $(curl -sf -m 20 "http://{_CONTROLLER}:{_PORT}/status/${{P:-$N}}") in on) exit 0;; off) exit 2;; esac;;
off|reboot) exec curl -sf -m 20 "http://{_CONTROLLER}:{_PORT}/off/${{P:-$N}}";;
esac
exit 1
"""
