"""Common incidents, each with the cause that must be named and the repair. All shell commands run on node2."""

from __future__ import annotations

from dataclasses import dataclass

DISK = "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4"
_CIB = "/var/lib/pacemaker/cib"
_CONF, KEY = "/etc/corosync/corosync.conf", "/etc/corosync/authkey"
_SNIPPET = "/etc/nginx/conf.d/shop.conf"
_DROP_IN = "/etc/systemd/system/nginx.service.d/shop.conf"
_RELOAD = "systemctl daemon-reload"
_RESTART = "systemctl reset-failed hashelld; systemctl restart hashelld"
_COMMIT = "hashell -F configure property cluster-recheck-interval=$((600 + $$))s"


@dataclass(frozen=True)
class Incident:
    """`cause` is a regular expression. `remedy` is a command that hashell must advise; it runs after `repair`."""

    name: str
    fault: str
    cause: str
    repair: str = "true"
    remedy: str = ""
    subject: str = "web-server"  #: the argument of `why`
    is_latent: bool = False  #: no operation fails, so `cluster health` has to inspect the other host
    seconds: float = 45  #: the time within which the cause must be named


def _hide(path: str) -> tuple[str, str]:
    return f"mv {path} /root/hidden", f"mv /root/hidden {path}"


def _edit(path: str, command: str) -> tuple[str, str]:
    return f"cp -p {path} /root/saved; {command} {path}", f"cp -p /root/saved {path}"


def _configure(text: str) -> tuple[str, str]:
    return f"echo '{text}' > {_SNIPPET}", f"rm {_SNIPPET}"


def _override(text: str) -> tuple[str, str]:
    return f"printf '{text}\\n' > {_DROP_IN}; {_RELOAD}", f"rm {_DROP_IN}; {_RELOAD}"


def _break_nginx(name: str, cause: str, fault: str, repair: str) -> Incident:
    """Return an incident in which nginx dies and cannot start again."""
    return Incident(name, f"{fault}; systemctl kill -s KILL nginx", cause, repair, "resource cleanup web-server")


def _break_mount(name: str, cause: str, fault: str, repair: str) -> Incident:
    """Return an incident in which the file system is unmounted and cannot be mounted again."""
    return Incident(name, f"{fault}; umount /srv/data", cause, repair, "resource cleanup data", "data")


def _break_join(name: str, cause: str, fault: str, repair: str) -> Incident:
    """Return an incident in which node2 does not rejoin after a restart."""
    restart = f"systemctl stop hashelld; {fault}; systemctl start --no-block hashelld"
    return Incident(name, restart, cause, f"systemctl stop hashelld; {repair}; {_RESTART}", subject="node2")


def _misconfigure(name: str, cause: str, statement: str) -> Incident:
    repair = f"hashell -F configure delete {statement.split()[1]}"
    return Incident(name, f"hashell -F configure {statement}", cause, repair, subject="web")


INCIDENTS = (
    _break_nginx("config-typo", "unknown directive", *_configure("servre_tokens off;")),
    _break_nginx("missing-binary", "/usr/sbin/nginx.*No such file", *_hide("/usr/sbin/nginx")),
    _break_nginx("port-taken", "Address already in use", *_configure("server { listen 22; }")),
    _break_nginx("not-executable", "Permission denied", "chmod -x /usr/sbin/nginx", "chmod +x /usr/sbin/nginx"),
    _break_nginx("unresolved-upstream", "host not found", *_configure("upstream shop { server shop.invalid; }")),
    _break_nginx(
        "missing-certificate",
        "cannot load certificate",
        *_configure("server { listen 443 ssl; ssl_certificate /shop.pem; ssl_certificate_key /shop.key; }"),
    ),
    _break_nginx("missing-user", "(?i)user", *_override("[Service]\\nUser=shop")),
    _break_nginx("masked-unit", "masked", "systemctl mask nginx", "systemctl unmask nginx"),
    _break_nginx(
        "read-only-logs", "Read-only file system", "mount -t tmpfs -o ro none /var/log/nginx", "umount /var/log/nginx"
    ),
    _break_mount("missing-disk", f"(?i)find device.*{DISK}", *_hide(DISK)),
    Incident(
        "wrong-fstype",
        "hashell -F resource param data set fstype ext2",
        "wrong fs type|support for ext2",
        "hashell -F resource param data set fstype ext4",
        "resource cleanup data",
        "data",
    ),
    Incident(
        "missing-interface",
        "hashell -F configure primitive admin-ip IPaddr2 params ip=192.0.2.101 cidr_netmask=24 nic=eth7 "
        "op stop on-fail=ignore",
        "eth7",
        "hashell -F resource param admin-ip set nic eth0; hashell resource cleanup admin-ip",
        subject="admin-ip",
    ),
    Incident(
        "missing-replica",
        f"mv /etc/systemd/system/docs.service /root/hidden; systemctl stop docs; {_RELOAD}",
        "(?i)docs.*node2.*not (installed|found)",
        f"mv /root/hidden /etc/systemd/system/docs.service; {_RELOAD}",
        "resource cleanup docs",
        "docs",
    ),
    Incident("leftover-ban", "hashell -F resource ban web node2", "banned from node2", remedy="resource clear web"),
    Incident("standby", "hashell -F node standby node2", "node2 is in standby", remedy="node online node2"),
    Incident("maintenance", "hashell -F maintenance on", "in maintenance", remedy="maintenance off"),
    _misconfigure("unmet-rule", "needs-ssd.*ssd is not set", "location needs-ssd web rule -inf: not_defined ssd"),
    _misconfigure("anti-colocation", "apart", "colocation apart -inf: web all-docs"),
    Incident(
        "fence-password",
        "hashell -F resource param power-node2 set password wrong",
        "(?s)power-node2.*(?i:credentials|password|login)",
        "hashell -F resource param power-node2 set password secret",
        "resource cleanup power-node2",
        "power-node2",
    ),
    Incident(
        "fence-device-stopped",
        "hashell -F resource stop power-node2",
        "power-node2 is stopped",
        remedy="resource start power-node2",
    ),
    Incident(
        "full-disk",
        f"mount -t tmpfs -o size=64k none {_CIB}; head -c 1M /dev/zero > {_CIB}/fill; {_COMMIT}",
        "node2.*No space left",
        f"umount -l {_CIB}; {_COMMIT}",
    ),
    Incident(
        "cib-permissions",
        f"chown root {_CIB}; {_COMMIT}",
        "node2.*Permission denied",
        f"chown hacluster {_CIB}; {_COMMIT}",
    ),
    _break_join("wrong-authkey", "node2.*authkey", *_edit(KEY, "head -c 256 /dev/urandom >")),
    _break_join(
        "firewall",
        "node2.*firewall",
        "ip rule add ipproto udp dport 5405 blackhole",
        "ip rule del ipproto udp dport 5405 blackhole",
    ),
    _break_join("different-cipher", "node2.*crypto", *_edit(_CONF, "sed -i s/aes256/aes128/")),
    _break_join("missing-authkey", "node2.*authkey", *_hide(KEY)),
    Incident(
        "stop-timeout",
        _override("[Service]\\nExecStop=/bin/sleep 100\\nTimeoutStopSec=200")[0] + "; hashell -F resource stop web",
        "(?i)stop.*web-server.*time|web-server.*stop.*time",
        f"rm {_DROP_IN}; {_RELOAD}",
        "resource start web",
        "node2",
    ),
    # Hosts of the lab share the kernel's clock, so only the program that reports it is skewed.
    Incident(
        "clock-skew",
        """printf '#!/bin/sh\\nexec /bin/date -d +1hour "$@"\\n' > /usr/local/bin/date; chmod +x /usr/local/bin/date""",
        "clock of node2.*ahead",
        "rm /usr/local/bin/date",
        subject="node2",
        is_latent=True,
    ),
    Incident(
        "fence-network",
        "ip route add prohibit 192.0.2.201",
        "power-node1.*192.0.2.201",
        "ip route del prohibit 192.0.2.201; hashell resource cleanup power-node1",
        subject="power-node1",
        seconds=100,  # the device is monitored once a minute
    ),
    _break_nginx(
        "missing-environment", "/etc/shop.env: No such", *_override("[Service]\\nEnvironmentFile=/etc/shop.env")
    ),
    _break_nginx(
        "failed-dependency",
        "requires vault.service.*vault.token",
        *_override("[Unit]\\nRequires=vault.service\\nAfter=vault.service"),
    ),
    Incident(
        "read-only-data",
        "mount -o remount,ro /srv/data",
        "/srv/data.*read-only on node2",
        remedy="resource restart data",
        subject="data",
        is_latent=True,
    ),
    Incident(
        "full-data",
        "fallocate -l 1G /srv/data/fill",
        "/srv/data.*full on node2",
        "rm /srv/data/fill",
        subject="data",
        is_latent=True,
    ),
)
