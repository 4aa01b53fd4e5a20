"""The permissions reference, generated from the IPC access table."""

from __future__ import annotations

from hashell.stack.wire.access.permission_rules import AccessEntry, AllowedUsers
from hashell.stack.wire.access.permission_table import TABLE
from tools.pages.markdown import GENERATED

_INTRODUCTION = f"""# Permissions

{GENERATED}

Every daemon checks each request against this table and refuses requests that it does not list. To grant access, see
[hardening](../operate/hardening.md#local-users-and-acls).

- **hacluster** is the daemons' user.
- **haclient** is a member of that group who is not restricted by ACLs.
- **Read-only** is a member whose ACLs allow reading everything and writing nothing.
- **Others** cannot connect.
- **Pacemaker** shows what Corosync 3.1.9 and Pacemaker 3.0.0 allow a read-only member, if different,
  and hashell's reason.

"by ACL" requires write access to the affected part of the CIB. For example, a cleanup needs the resource's history
(`/cib/status/node_state/lrm/lrm_resources/lrm_resource`), and fencing needs the node's state
(`/cib/status/node_state`).
"daemons" marks messages that are accepted only from peer daemons.

The membership services require haclient as the primary group. Users and groups listed under `uidgid` in corosync.conf
have root's rights there, but cannot act as a Pacemaker daemon.
"""
_SERVICES = {
    "cib": "The CIB manager (`cib_rw`, `cib_ro`, `cib_shm`)", "crmd": "The controller (`crmd`)",
    "attrd": "The attribute manager (`attrd`)", "stonith-ng": "The fencer (`stonith-ng`)",
    "lrmd": "The executor (`lrmd`)", "pacemakerd": "The supervisor (`pacemakerd`)",
    "pengine": "The scheduler (`pengine`)", "cmap": "Configuration map (`cmap`)", "cfg": "Ring control (`cfg`)",
    "cpg": "Process groups (`cpg`)", "quorum": "Quorum (`quorum`)", "votequorum": "Votes (`votequorum`)",
}  # fmt: skip
#: root, hacluster, haclient, read only
_COLUMNS = {
    AllowedUsers.MEMBERS: ("yes", "yes", "yes", "yes"),
    AllowedUsers.RULES: ("yes", "yes", "yes", "by ACL"),
    AllowedUsers.ADMITTED: ("yes", "yes", "no", "no"),
    AllowedUsers.CLUSTER: ("yes", "yes", "no", "no"),
    AllowedUsers.DAEMONS: ("daemons", "daemons", "no", "no"),
}


def _row(line: AccessEntry) -> str:
    theirs = f"{_COLUMNS[line.original][3]}; {line.why}" if line.original and line.why else ""
    return f"| `{line.name}` | {line.does} | {' | '.join(_COLUMNS[line.who])} | no | {theirs} |\n"


def page() -> str:
    """Return the page with one permission table per service."""
    text = _INTRODUCTION
    for service, lines in TABLE.items():
        text += f"\n## {_SERVICES[service]}\n\n"
        text += "| Request | Effect | root | hacluster | haclient | Read-only | Others | Pacemaker |\n"
        text += "| --- | --- | --- | --- | --- | --- | --- | --- |\n"
        text += "".join(_row(line) for line in lines)
    return text
