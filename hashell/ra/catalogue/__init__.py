"""Offline metadata for the common agents of resource-agents 4.16, Pacemaker 3.0, DRBD, fence-agents 4.12 and hashell.

It allows configuring a cluster from a host without the agents. Names, types, defaults and advised times come from
`meta-data`; the descriptions are hashell's own.

Each file covers one class and provider. An agent has `about`, `actions` (space-separated `NAME|TIMEOUT|INTERVAL|ROLE`)
and `parameters` (`[type, flags, default, text, choices …]`). The flags are r (required), u (unique in the cluster) and
c (commonly set). Types are the OCF types plus ip, netmask, port and secret. The fence agents' file also has `shared`
parameters, which agents refer to by name, and `former`, which maps old parameter names to current ones.

`purposes.json` has search keywords for agents and wizards.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

from hashell.lightclass import dataclass
from hashell.model.agent_metadata import Action, AgentMetadata, Parameter

_FILES = ("ocf-heartbeat", "ocf-pacemaker", "ocf-linbit", "ocf-hashell", "stonith")
# Maps the catalogue's more specific types to OCF types.
_EXACT = {"ip": "string", "netmask": "string", "secret": "string", "port": "integer"}


@dataclass(frozen=True)
class Hint:
    """Parameter details that agent metadata lacks: a more specific type, and whether it is commonly set."""

    means: str = ""
    common: bool = False


@cache
def _read(name: str) -> Any:
    return json.loads(Path(__file__).with_name(f"{name}.json").read_text(encoding="utf-8"))


def _file_of(standard: str, provider: str) -> Mapping[str, Any]:
    name = f"{standard}-{provider}" if provider else standard
    found: Mapping[str, Any] = _read(name) if name in _FILES else {"agents": {}}
    return found


def _parameters(standard: str, provider: str, agent: str) -> dict[str, list[str]]:
    """Return an agent's parameters from the offline catalogue: its own, then those shared with other agents."""
    file = _file_of(standard, provider)
    entry = file["agents"].get(agent, {"parameters": {}})
    return {**entry["parameters"], **{name: file["shared"][name] for name in entry.get("shared", "").split()}}


def known_names() -> list[str]:
    """Return the full names of all catalogued agents."""
    return [f"{file.replace('-', ':')}:{agent}" for file in _FILES for agent in _read(file)["agents"]]


def providers_of(agent: str) -> list[str]:
    """Return the OCF providers that have an agent of that name."""
    return [file.partition("-")[2] for file in _FILES if file.startswith("ocf") and agent in _read(file)["agents"]]


def summary_of(name: str) -> str:
    """Return the short description of an agent, given its full name, or '' if it is not catalogued."""
    standard, _, rest = name.partition(":")
    provider, _, agent = rest.rpartition(":")
    about: str = _file_of(standard, provider)["agents"].get(agent, {}).get("about", "")
    return about


def known_metadata(standard: str, provider: str, agent: str) -> AgentMetadata | None:
    """Return an agent's catalogued metadata, or None."""
    file = _file_of(standard, provider)
    entry = file["agents"].get(agent)
    if entry is None:
        return None
    said = _parameters(standard, provider, agent)
    former = {now: before for before, now in file.get("former", {}).items() if now in said and before not in said}
    return AgentMetadata(
        name=agent,
        shortdesc=entry["about"],
        parameters=(
            *(_parameter(name, *words, former=former.get(name, "")) for name, words in said.items()),
            *(Parameter(name=before) for before in former.values()),
        ),
        actions=tuple(_action(word) for word in entry["actions"].split()),
    )


def hints_of(standard: str, provider: str, agent: str) -> dict[str, Hint]:
    """Return the type and usage hints for an agent's parameters, by name."""
    said = _parameters(standard, provider, agent)
    return {name: Hint(kind if kind in _EXACT else "", "c" in flags) for name, (kind, flags, *_) in said.items()}


def purposes() -> Mapping[str, str]:
    """Return the search keywords of each agent and wizard, by name."""
    found: Mapping[str, str] = _read("purposes")
    return found


def _parameter(name: str, kind: str, flags: str, default: str, text: str, *choices: str, former: str) -> Parameter:
    return Parameter(
        name=name,
        type=_EXACT.get(kind, kind),
        default=default or None,
        required="r" in flags,
        unique_group=name if "u" in flags else "",
        obsoletes=former,
        choices=choices,
        shortdesc=text,
    )


def _action(word: str) -> Action:
    name, timeout, interval, role, *_ = (*word.split("|"), "", "", "")
    return Action(name=name, timeout=timeout, interval=interval, role=role)
