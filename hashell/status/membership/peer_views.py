"""Adds the other nodes' views of the membership and the links to the local one."""

from __future__ import annotations

import json
import os

from hashell.client.host import Host, last_line, map_hosts
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError, printable
from hashell.settings import NodeSettings
from hashell.status.membership.ring_status import LinkView, RingView, Stalls

NOT_INSTALLED = "hashell is not installed there"
#: The JSON form holds only that node's own view, so the query does not spread.
_QUERY = "PATH=$PATH:/usr/local/bin:/usr/sbin hashell corosync status --output-as=json"
_LOGIN_SECONDS = 2.0
_LINK_FIELDS = ("node", "number", "local", "remote", "connected", "loss", "latency", "mtu", "downs", "failed_ago")


def add_peer_views(view: RingView, settings: NodeSettings, seconds: float = 10.0) -> RingView:
    """Ask the other nodes over SSH, and return `view` with `peers` and `unseen`. This needs root on a real host."""
    if settings.embedded or os.geteuid():
        return view
    members = [view.name(node) for node in view.members]

    def ask(host: Host) -> RingView | str:
        try:
            if host.name not in members:  # it is probably off
                replace(host, seconds=_LOGIN_SECONDS).run("true")
            done = host.run(_QUERY)
            if done.returncode:
                return NOT_INSTALLED if done.returncode == 127 else printable(last_line(done.stderr))
            return parse_view(view, done.stdout)
        except HashellError as error:
            return error.diagnostics[0].text().partition(": PATH=")[0]
        except (ValueError, KeyError, TypeError):
            return "its answer is not understood"

    hosts = [
        Host(name, settings, seconds=seconds, address=view.addresses[node].split()[0] if name == str(node) else "")
        for node, name in view.names.items()
        if node != view.here
    ]
    answers = {host.name: answer for host, answer in zip(hosts, map_hosts(hosts, ask))}
    unseen = {name: answer for name, answer in answers.items() if isinstance(answer, str) and name in members}
    return replace(view, peers=tuple(each for each in answers.values() if isinstance(each, RingView)), unseen=unseen)


def parse_view(local: RingView, output: bytes) -> RingView:
    """Return a peer's view from the JSON of any release. Raises ValueError, KeyError or TypeError."""
    data = json.loads(output[output.index(b"{") :])  # a login script may print something first
    links = tuple(LinkView(**{name: link[name] for name in _LINK_FIELDS if name in link}) for link in data["links"])
    stalls = Stalls(**data["stalls"]) if data["stalls"] else None
    if stalls is None:  # Corosync, whose loss figure includes every ping to a stopped node since its start
        links = tuple(replace(link, loss=None) for link in links)
    return replace(local, here=data["here"], members=tuple(data["members"]), links=links, stalls=stalls)
