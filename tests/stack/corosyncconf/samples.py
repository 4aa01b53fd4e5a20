"""A valid corosync.conf, and variations of it."""

from __future__ import annotations

GOOD = """# a comment
totem {
    version: 2
    cluster_name: lab
    transport: udpu
    token: 1000
    interface {
        linknumber: 0
        mcastport: 5410
    }
}
nodelist {
    node {
        ring0_addr: 10.0.0.1
        name: alpha
        nodeid: 1
    }
    node {
        ring0_addr: 10.0.0.2
        name: beta
        nodeid: 2
    }
    node {
        ring0_addr: 10.0.0.3
        name: gamma
        nodeid: 3
    }
}
quorum {
    provider: corosync_votequorum
}
logging {
    to_syslog: yes
    logger_subsys {
        subsys: TOTEM
        debug: on
    }
}
uidgid {
    uid: 1000
}
"""


def changed(old: str, new: str) -> str:
    assert old in GOOD
    return GOOD.replace(old, new, 1)
