"""Recognizes the files that are specific to their node, which `cluster copy` must not spread."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hashell.client.host import Host, local_or_first
from hashell.deploy.node_files import NodeFile
from hashell.deploy.sbd.node_name import adapt_file
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_IDENTITIES = r"/etc/(machine-id|hostname|ssh/ssh_host_.*|iscsi/initiatorname\.iscsi|nvme/host(nqn|id))"
_CONNINFO = re.compile(rb"^[ \t]*primary_conninfo[ \t=]+('(?:[^'\\\n]|\\.|'')*')", re.IGNORECASE | re.MULTILINE)
_APPLICATION_NAME = re.compile(rb"\bapplication_name *= *[\\']*([\w.-]+)")


def find_own_content(file: NodeFile, target: Host, nodes: Sequence[Host]) -> str:
    """Return why a file of this host does not suit another node, or "". Raises HashellError."""
    if re.fullmatch(_IDENTITIES, str(file.path)):
        return "it identifies its host"
    data, present = adapt_file(target, file.path, file.data), target.read_optional(file.path) or b""
    # The primary recognizes its synchronous standbys by their names.
    name, wanted = _read_standby_name(data), target.name.lower()
    if name != wanted and name in {node.name.lower() for node in nodes}:
        return f"its primary_conninfo has the name of {name}, which can block every commit"
    if name != wanted and _read_standby_name(present) == wanted:
        return f"it would remove the name of {target.name} from primary_conninfo, which can block every commit"
    here = local_or_first(nodes)
    links = CorosyncText(here.conf()).links().values()
    pairs = [(here.name, target.name), *((x.get(here.listed_name), x.get(target.listed_name)) for x in links)]
    for own, other in pairs:
        if own and other and _names_only(data, own, other) and _names_only(present, other, own):
            return f"it has {own} where the file on {target.name} has {other}"
    return ""


def _names_only(data: bytes, word: str, absent: str) -> bool:
    """Return whether a file has one name or address, but not another."""
    found = [re.search(rb"(?<![\w.])%s(?!\w)" % re.escape(each.encode()), data) for each in (word, absent)]
    return bool(found[0]) and not found[1]


def _read_standby_name(settings: bytes) -> str:
    """Return the application_name in the last primary_conninfo of a file, in lower case, or ""."""
    values = _CONNINFO.findall(settings)
    names = _APPLICATION_NAME.findall(values[-1]) if values else []
    return names[-1].decode().lower() if names else ""
