"""The name under which sbd runs on a node, which selects its slot on the disks and its node in the CIB.

The default is `uname -n`. If the node has another name, its settings file needs `-n NAME` in SBD_OPTS, and then suits
no other node. A node that listens on the wrong slot would count as fenced while it runs.
"""

from __future__ import annotations

import re
from pathlib import Path

from hashell.client.host import Host, last_line
from hashell.grammar.checks.value_types import is_address
from hashell.model.text.decoding import decode_text, encode_text
from hashell.stack.watchdog.sbd_config import Variables
from hashell.system.sysconfig_files import DIRECTORIES, find_settings

#: The option -n, with any flags that share its dash, and its argument.
_OPTION = re.compile(r"(?<!\S)(?:(-[cDhPRTvWzZ]+)|-)n\s*(\S+)")
# Prints the owner of each slot on which sbd listens. Only the titles of its processes show those.
_LISTENING = r"""
PATH=$PATH:/usr/sbin
for comm in $(grep -ls '^sbd' /proc/[0-9]*/comm); do
    tr '\0' '\n' <"${comm%comm}cmdline" | sed -n 's/^sbd: watcher: \(.*\) - slot: \([0-9]*\).*/\2 \1/p'
done | while read -r slot disk; do
    sbd -d "$disk" list | awk -v slot="$slot" '$1 == slot { print "owner " $2 }'
done
"""


def read_uname(host: Host) -> str:
    return last_line(host.run("uname -n").stdout, "").lower()


def adapt_settings(host: Host, settings: str) -> str:
    """Return any node's sbd settings with the name that sbd needs on the given host. Raises HashellError."""
    variables = Variables(settings)
    options = variables.get("SBD_OPTS")
    if not variables.devices and not _OPTION.search(options):
        return settings
    words = _OPTION.sub(r"\1", options).split()
    # A node that corosync.conf lists only by its address is named after `uname -n`.
    if not is_address(host.name) and read_uname(host) != host.name.lower():
        words += ["-n", host.name]
    if words == options.split():
        return settings
    variables.set("SBD_OPTS", " ".join(words))
    return str(variables)


def adapt_file(host: Host, path: Path, data: bytes) -> bytes:
    """Return the content that another node's file must have on a host. Only sbd's settings change."""
    if path.name != "sbd" or path.parent.name not in (directory.name for directory in DIRECTORIES):
        return data
    text = decode_text(data)
    adapted = adapt_settings(host, text)
    return data if adapted == text else encode_text(adapted)


def find_wrong_name(host: Host) -> str:
    """Return why sbd would miss the messages for a node, now or after its next start, or "". Raises HashellError."""
    variables = Variables(decode_text(host.read_optional(find_settings("sbd", host.read_optional)) or b""))
    if not variables.devices or is_address(host.name):
        return ""
    given = _OPTION.findall(variables.get("SBD_OPTS"))
    owners = re.findall(r"^owner (\S+)", decode_text(host.run(_LISTENING).stdout), re.MULTILINE)
    for name in (*owners, given[-1][1] if given else read_uname(host)):
        if name.lower() != host.name.lower():
            verb = "listens" if name in owners else "is configured to listen"
            return f"{host.name}: sbd {verb} on the slot of {name}, so fencing would not reset this node"
    return ""
