"""The text of a corosync.conf for a new cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

# Log to syslog: Corosync does not start if its log directory is missing, and that directory differs between
# distributions.
_LOGGING = (
    "# of Corosync; hashelld writes to /var/log/hashell/hashell.log",
    "to_logfile: no",
    "to_syslog: yes",
    "timestamp: on",
)


def generate_corosync_conf(
    name: str,
    nodes: Mapping[str, str],
    transport: str = "knet",
    port: int = 5405,
    *,
    totem: Sequence[str] = (),
    logging: Sequence[str] = _LOGGING,
) -> str:
    """Return a corosync.conf for `nodes` (name to address), numbered from 1, with encryption if using knet.

    `totem` has extra lines for the totem section.
    """
    listed = "".join(
        f"    node {{\n        ring0_addr: {address}\n        name: {node}\n        nodeid: {number}\n    }}\n"
        for number, (node, address) in enumerate(nodes.items(), start=1)
    )
    crypto = "    crypto_cipher: aes256\n    crypto_hash: sha256\n" if transport == "knet" else ""
    timing = "".join(f"    {line}\n" for line in totem)
    two = "    two_node: 1\n" if len(nodes) == 2 else ""
    logged = "".join(f"    {line}\n" for line in logging)
    return (
        f"totem {{\n    version: 2\n    cluster_name: {name}\n    transport: {transport}\n{crypto}{timing}"
        f"    interface {{\n        linknumber: 0\n        mcastport: {port}\n    }}\n}}\n\n"
        f"nodelist {{\n{listed}}}\n\nquorum {{\n    provider: corosync_votequorum\n{two}}}\n\n"
        f"logging {{\n{logged}}}\n"
    )
