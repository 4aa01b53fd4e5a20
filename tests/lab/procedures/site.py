"""Three hosts with Pacemaker and hashell's packages, a shared ext4 file system, and a client that writes to it."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import pairwise

from tests.lab.harness import admin, extras, packaged, peerlab
from tests.lab.harness.fencing import add_controller_addresses
from tests.lab.harness.peerlab import HOME, NET, REPO, Host, wait_for
from tests.lab.harness.web_service import FENCE_AGENT, Power, Ring
from tests.writecheck.client import Client
from tests.writecheck.ext4 import Ext4Store
from tests.writecheck.verdict import find_violations

AGENT_PATH = "/usr/lib/ocf/resource.d/site/volume"
_PORT = 7000
#: Long enough for a machine that runs other tests too.
_TOKEN_MS = 20000
#: A longer time without an acknowledged write is an interruption, even if no write was refused.
_SILENCE_SECONDS = 10.0
_COMMAND_SECONDS = 600
_CONFIGURATION = """\
property stonith-enabled=true load-threshold=1000%
rsc_defaults resource-stickiness=100
op_defaults timeout=120s
primitive power stonith:fence_lab params pcmk_host_list="node1 node2"
primitive power3 stonith:fence_lab params pcmk_host_list=node3
location power3-elsewhere power3 -inf: node3
primitive volume ocf:site:volume params password=sesame op monitor interval=30s
location volume-prefers volume 50: node3
"""
#: No package provides this agent, and it needs its secret, so a node runs the service only if it has both.
_AGENT = """#!/bin/sh
case $1 in
meta-data) cat <<'END'
<resource-agent name="volume" version="1"><version>1.1</version><longdesc lang="en">Volume</longdesc>
<shortdesc lang="en">Volume</shortdesc><parameters><parameter name="password"><longdesc lang="en">Password</longdesc>
<shortdesc lang="en">Password</shortdesc><content type="string"/></parameter></parameters><actions>
<action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="30s"/><action name="meta-data" timeout="5s"/></actions></resource-agent>
END
;;
start) [ "$OCF_RESKEY_password" = sesame ] && { mountpoint -q /srv/data || mount /dev/shared /srv/data; } || exit 1 ;;
stop) while mountpoint -q /srv/data; do umount /srv/data || sleep 0.1; done ;;
monitor) mountpoint -q /srv/data || exit 7 ;;
esac
"""
#: Runs a command over ssh, and then kills the caller if the command contains the pattern $KILL_AFTER.
KILLING_SSH = """#!/bin/sh
case "$*" in *$KILL_AFTER*) /usr/bin/ssh "$@"; kill -9 $PPID; exit ;; esac
exec /usr/bin/ssh "$@"
"""


class Site:
    """The hosts, and the record of what the client and the fence device have seen."""

    def __init__(self, device: str, store: Ext4Store, power: Power) -> None:
        self.hosts = [Host(number) for number in (1, 2, 3)]
        self._device, self._store, self._power = device, store, power
        self._image = _build_image()
        self.client = Client(store, [host.name for host in self.hosts])
        self._printed = ""
        self._checked = 0.0

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Site]:
        """Yield the site while Pacemaker runs the service, and check all writes at the end."""
        image = HOME / "procedures.img"
        image.write_bytes(b"")
        os.truncate(image, 256 << 20)
        store = Ext4Store(image, lambda node: socket.create_connection((f"{NET}.{node[-1]}", _PORT), timeout=30))
        store.format()
        add_controller_addresses(f"{NET}.254")
        device = subprocess.check_output(["losetup", "-f", "--show", image], text=True).strip()
        try:
            with closing(Power()) as power, closing(store):
                site = cls(device, store, power)
                site._start_pacemaker()
                with site.client:
                    site._checked = site._wait_for_write()
                    yield site
                site.run(site.hosts[0], "-w", "resource", "stop", "volume")
                violations = find_violations(site.client.history, [], store.read_all(), store.find_damage())
                assert not violations, "\n".join(map(str, violations))
                print(f"{sum(one.acknowledged for one in site.client.history)} writes were acknowledged and kept")
        finally:
            subprocess.run(["losetup", "-d", device], check=False)

    def _start_pacemaker(self) -> None:
        conf, key = Ring(token=_TOKEN_MS).conf(len(self.hosts)), os.urandom(256)
        for host in self.hosts:
            self._boot(host)
            host.write(AGENT_PATH, _AGENT)
            host.write("/usr/sbin/fence_lab", FENCE_AGENT)
            host.write("/etc/corosync/corosync.conf", conf)
            host.place("/etc/corosync/authkey").write_bytes(key)
            self.shell(host, f"chmod 755 {AGENT_PATH} /usr/sbin/fence_lab; chmod 400 /etc/corosync/authkey")
        admin.exchange_keys(self.hosts)
        for host in self.hosts:
            self.shell(host, "systemctl enable -q corosync pacemaker && systemctl start --no-block corosync pacemaker")
        first = self.hosts[0]
        wait_for("Pacemaker", lambda: "Online: [ node1 node2 node3 ]" in first.run("crm_mon", "-1").stdout, 240, 2)
        first.write("/root/site.crm", _CONFIGURATION)
        self.run(first, "-F", "configure", "load", "update", "/root/site.crm")
        self.run(first, "resource", "secret", "volume", "stash", "password")
        self.run(first, "cluster", "wait_for_startup", "240")

    def _boot(self, host: Host) -> None:
        admin.switch_on(host, self._image)
        number = os.stat(self._device).st_rdev
        host.write("/usr/local/lib/fileserver.py", (REPO / "tests/writecheck/fileserver.py").read_text())
        host.write("/opt/killing/ssh", KILLING_SSH)
        # As on a real host. Otherwise a sandboxed service, such as logind, keeps its copy of the volume's mount.
        self.shell(host, "mount --make-rshared /")
        # The image's policy would keep package scripts from stopping services, which they do on a real host.
        self.shell(host, "rm -f /usr/sbin/policy-rc.d")
        self.shell(
            host,
            f"mknod /dev/shared b {os.major(number)} {os.minor(number)} && mkdir /srv/data "
            f"&& chmod 755 /opt/killing/ssh "
            f"&& setsid -f python3 /usr/local/lib/fileserver.py 0.0.0.0 {_PORT} /srv/data >/dev/null 2>&1",
        )

    def reinstall(self, host: Host, peer: Host) -> None:
        """Replace a stopped host with a new one, which has new ssh keys and may log in to `peer` only."""
        peerlab.peerlab("down", str(host.number))
        self._boot(host)
        self.shell(
            host, "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; rm /etc/ssh/ssh_host_*; ssh-keygen -A"
        )
        host.start_unit("ssh")
        keys = "/root/.ssh/authorized_keys"
        peer.write(keys, peer.read(keys) + host.read("/root/.ssh/id_ed25519.pub"))

    def shell(self, host: Host, command: str) -> str:
        """Run a shell command that must succeed, and return its output."""
        return host.run("sh", "-c", command, timeout=_COMMAND_SECONDS, check=True).stdout

    def _call(self, host: Host, *words: str, environment: str = "") -> subprocess.CompletedProcess[str]:
        print(f"{time.strftime('%X')} {host.name}# {environment} hashell {' '.join(words)}", flush=True)
        script = f'umask 077; {environment} hashell "$@"; exit $?'
        result = host.run("sh", "-c", script, "sh", *words, timeout=_COMMAND_SECONDS)
        print(result.stdout + result.stderr, flush=True)
        self._printed += f"{' '.join(words)}\n{result.stdout}{result.stderr}"
        return result

    def run(self, host: Host, *words: str) -> str:
        """Run hashell under a restrictive umask, require success, and return its standard output."""
        result = self._call(host, *words)
        assert result.returncode == 0
        return result.stdout

    def fail(self, host: Host, *words: str) -> set[str]:
        """Run hashell, require a failure, and return the reasons of its errors."""
        result = self._call(host, "--output-as=json", *words)
        assert result.returncode
        diagnostics = [json.loads(line) for line in result.stderr.splitlines() if line.startswith("{")]
        return {one["reason"] for one in diagnostics if one["severity"] == "error"}

    def kill(self, host: Host, after: str, *words: str) -> None:
        """Run hashell, and kill it once it has run a command over ssh that contains the text `after`."""
        result = self._call(host, *words, environment=f"PATH=/opt/killing:$PATH KILL_AFTER='{after}'")
        assert result.returncode == 137

    @contextmanager
    def unreachable(self, host: Host) -> Iterator[None]:
        """Refuse ssh logins on a host, whose node keeps running."""
        self.shell(host, "systemctl stop ssh")
        yield
        self.shell(host, "systemctl reset-failed")
        host.start_unit("ssh")

    def _wait_for_write(self) -> float:
        now = time.monotonic()
        return wait_for(
            "an acknowledged write",
            lambda: next((one.answered for one in self.client.history if one.acknowledged and one.sent > now), 0.0),
            240,
            0.5,
        )

    def check(self, announcements: tuple[str, ...] = ()) -> None:
        """Check that nothing was fenced, and that the client was interrupted only as announced since the last check.

        Each interruption needs one of the texts in the commands or their output. `{}` stands for the writing node.
        """
        since, self._checked = self._checked, self._wait_for_write()
        history = sorted((one for one in self.client.history if one.answered >= since), key=lambda one: one.answered)
        refusals = [one for one in history if not one.acknowledged]
        for before, after in pairwise(one for one in history if one.acknowledged):
            seconds = after.answered - before.answered
            was_refused = any(one.node == before.node and before.sent < one.sent < after.sent for one in refusals)
            if was_refused or before.node != after.node or seconds > _SILENCE_SECONDS:
                print(f"interruption of {seconds:.1f} s from {before.node} to {after.node}", flush=True)
                assert any(text.format(before.node) in self._printed for text in announcements)
        assert not self._power.asked
        self._printed = ""


def _build_image() -> str:
    """Return the lower directories of a host with both Pacemaker and the packages of this source tree."""
    source, base = packaged.repository(""), f"{extras.packages_layer()}:{peerlab._image()}"
    files = [next(source.glob(f"pool/*/{name}_*.deb")) for name in ("hashell", "hashelld")]
    layer = extras.rebuild_layer(
        "procedures", tuple(f"/{one.relative_to(source)}" for one in files), f"{source}:{base}"
    )
    return f"{layer}:{base}"
