"""Handlers of `cluster geo_init`, `geo_join` and `geo_init_arbitrator`."""

from __future__ import annotations

import re

from hashell.client.host import all_hosts
from hashell.deploy import geo
from hashell.deploy.setup_plan import execute_plan
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.session_cluster import SessionCluster
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

_INIT = 'geo_init -s "NAME=IP NAME=IP…" [-t "TICKET…"] [-a ARBITRATOR] [-y]'
_JOIN = 'geo_join -c HOST -s "NAME=IP NAME=IP…"'
_ARBITRATOR = "geo_init_arbitrator -c HOST"


def _require(words: Arguments, usage: str, *needed: str) -> None:
    """Raise HashellError if a required command-line option is missing or empty."""
    if missing := [name for name in needed if not words.get(name)]:
        problem = f"missing option: {', '.join(missing)}"
        raise usage_error("cluster", usage, problem)


def geo_init(session: Session, words: Arguments) -> None:
    """Set up the first site of a geo cluster: the booth configuration, its key and its resources."""
    _require(words, _INIT, "--clusters")
    running, hosts, clusters = (
        SessionCluster(session),
        all_hosts(session.environ()),
        geo.parse_sites(words.get("--clusters")),
    )
    address = geo.own_address(running, hosts, clusters)
    tickets = re.findall(r"[^\s,;]+", words.get("--tickets"))
    booth = geo.new_booth(clusters, tickets, words.get("--arbitrator"))
    execute_plan(geo.plan_site(running, hosts, booth, address), session.tell)


def geo_join(session: Session, words: Arguments) -> None:
    """Join a geo cluster: copy the booth configuration and key from another site, and create the local resources."""
    _require(words, _JOIN, "--cluster-node", "--clusters")
    running, hosts = SessionCluster(session), all_hosts(session.environ())
    address = geo.own_address(running, hosts, geo.parse_sites(words.get("--clusters")))
    booth = geo.fetch_booth(words.get("--cluster-node"), address)
    execute_plan(geo.plan_site(running, hosts, booth, address), session.tell)


def geo_init_arbitrator(session: Session, words: Arguments) -> None:
    """Set up this host as the booth arbitrator, with the configuration and key of a site."""
    _require(words, _ARBITRATOR, "--cluster-node")
    execute_plan(geo.plan_arbitrator(words.get("--cluster-node")), session.tell)
