"""The health check for the hosts' own signs of distress: blocked processes, stalls, and exhausted space or limits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hashell.client.host import Host
from hashell.health.context import Context
from hashell.health.prober import Prober
from hashell.health.results import Check, State, conclude
from hashell.health.services import list_services
from hashell.model.diagnostics import printable

_ID = "distress"


def check_distress(context: Context) -> list[Check]:
    """Check that no service is blocked or has reached a limit. Mere load is a note, as sound hosts are busy too."""
    return inspect_distress(context, context.hosts) if context.has_real_hosts and context.hosts else []


def inspect_distress(context: Context, hosts: Mapping[str, Host], seconds: float = 60) -> list[Check]:
    """Return the signs of distress of the hosts, and of the services that are active or have failed on them."""
    services, prober = list(list_services(context, hosts)), Prober(_ID, hosts, seconds)

    def list_tasks(node: str) -> Iterator[tuple[str, list[Any]]]:
        active = {each.id: each.nodes[node] for each in services if node in each.active}
        yield from (("processes", ["find_blocked", active]), ("limits", ["find_exhausted", active]))
        yield "file systems", ["find_full"]
        for each in services:
            if node in each.failed and node in each.nodes:
                yield f"files of {each.id}", ["find_holders", each.id, each.nodes[node]]

    answers = prober.ask({node: dict(list_tasks(node)) for node in hosts})
    found = list(prober.gaps)
    for node, results in answers.items():
        for resource, is_problem, text in (sign for signs in results.values() for sign in signs):
            message = printable(f"{resource} on {node}: {text}" if resource else f"{node}: {text}")
            found.append(Check(_ID, State.PROBLEM if is_problem else State.NOTE, message, "", node, resource))
    examined = sorted(answers.keys() - {gap.node for gap in prober.gaps})
    return conclude(_ID, dict.fromkeys(found), f"no service is blocked on {' '.join(examined)}", examined)
