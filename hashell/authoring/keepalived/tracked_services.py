"""Recognizes keepalived `track_script` commands that check a service which could become a resource."""

from __future__ import annotations

import re

_PROCESS_CHECK = re.compile(
    r"(?:\S*/)?(?:(?:killall5?|pkill) +-0|pidof|pgrep|systemctl +(?:-\S+ +)*(?:is-active|status))(?: +-\S+)*"
    r" +(\w[\w@.-]*?)(?:\.service)?(?:\s*[&12]?>\s*(?:/dev/null|&[12]))*"
)
#: The cluster stops its services on a node that is in standby or has no quorum. No list of the services that a host
#: needs (SSH, DNS, VPNs, container runtimes) could be complete, so this lists those known to serve only clients.
_CLIENT_FACING = re.compile(
    "apache2|caddy|dovecot|envoy|haproxy|httpd|kamailio|lighttpd|maxscale|nginx|openresty|opensips|pgbouncer|pound"
    "|proftpd|proxysql|squid|tomcat[0-9]*|traefik|varnish|vsftpd"
)


def find_checked_service(command: str) -> str:
    """Return the name of the service that a keepalived check command, such as `pidof nginx`, looks for.

    Return "" if the command does anything other than test whether a service is running.
    """
    found = _PROCESS_CHECK.fullmatch(command.strip())
    return found[1] if found else ""


def is_safe_to_manage(service: str) -> bool:
    return _CLIENT_FACING.fullmatch(service.partition("@")[0]) is not None
