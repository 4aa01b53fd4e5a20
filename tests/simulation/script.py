"""The text that describes a run of a simulated cluster. docs/internals/testing.md explains the format.

Stored scripts rely on the names and defaults in this module. Add new ones, but do not change existing ones.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from hashell.client.tickets import VERBS as TICKET_VERBS
from hashell.operations.actions import DECLARATIONS
from tests.simulation.sites import (
    ELECTING,
    JOB,
    REDIS,
    REMOTE,
    SITES,
    TICKET,
    WORKLOADS,
    Site,
    add_guest,
    combine_workloads,
    tune_resource,
    use_elections,
    use_libvirt,
    use_replication,
)
from tests.support.combinations import OPTIONS

DAEMONS = ("membership", "cib", "stonithd", "lrmd", "attrd", "schedulerd", "crmd")
COMBINED = "combined"  #: the site whose resources, fencing and options are settings
MOST_HOSTS = 6  #: in a combined run, in which nodes can join
FENCING_SETUPS = (
    *("one_device", "two_levels", "two_supplies", "fabric", "watchdog"),
    *("controller", "hypervisor", "isolating", "crosslink"),
)
PAIRED_REPLICATIONS = ("pgsql", "drbd")
REPLICATIONS = (*PAIRED_REPLICATIONS, REDIS, ELECTING)
EXPORT_METHODS = ("apply", "prune", "update", "replace", "push", "restore", "cibadmin")
FENCE_DELAYS = ("base", "random", "favourite")
DEVICE_FLAWS = (
    *("slow", "stateless", "hung_status", "one_session", "cycle", "reset_only", "failing_on", "suspends"),
    "unlisted",
)
#: What the simulation reports as it happens, so that a fault can be timed to it.
EVENTS = (
    *("start", "stop", "promote", "demote", "notify", "migrate_to", "handover", "migrated"),
    *("fence_agent", "fenced", "membership", "boot", "joining", "shutdown", "missed_write"),
)


class ScriptError(ValueError):
    """A line of a script is invalid."""


@dataclass(frozen=True)
class Settings:
    """The cluster of a run. A new setting's default must be the behaviour without that setting."""

    nodes: int = 3
    voters: int = 0
    remote: bool = False
    site: str = "cold"
    guest: bool = False  #: a virtual machine that migrates live
    no_quorum_policy: str = "stop"
    token: int = 1000  #: milliseconds
    true_pace: bool = False  #: an idle ring passes its token as often as in the product
    slow_starts: bool = False  #: the start-up steps of daemons take time
    drift: float = 0.0  #: the most that a clock gains or loses in a second
    boot_jitter: int = 0  #: the seed of the clock rates, and of all latencies until the cluster is stable
    jitter: int = 0  #: the seed of latencies, packet loss and agent behaviour from the first step on
    # The remaining settings apply to the combined site.
    workload: tuple[str, ...] = ()
    replication: str = ""  #: one of `REPLICATIONS`; by default the agent knows nothing about staleness
    libvirt: bool = False  #: migrations have the flaws of that hypervisor
    slow_agents: bool = False  #: starts and stops use most of their timeout
    slow_boots: bool = False  #: a fenced host needs up to a minute to return
    fencing: str = ""  #: one of `FENCING_SETUPS`; by default one device
    fence_delay: str = ""
    device: str = ""  #: a lasting flaw of the fence devices
    tuned: str = ""  #: the resource that gets the `meta.` and `op.` options
    options: tuple[tuple[str, str], ...] = ()  #: a script sets each of them as NAME=VALUE

    @property
    def is_combined(self) -> bool:
        return self.site == COMBINED

    def build_site(self) -> Site:
        if self.is_combined:
            site = combine_workloads(self.workload)
            site = use_replication(site, self.replication) if self.replication in PAIRED_REPLICATIONS else site
            site = use_elections(site) if self.replication == ELECTING else site
            site = use_libvirt(site) if self.libvirt else site
            return tune_resource(site, self.tuned, dict(self.options))
        return add_guest(SITES[self.site]) if self.guest else SITES[self.site]


@dataclass
class Step:
    """One line of a script. An argument has one value for each time that the step uses it."""

    kind: str
    name: str = ""
    arguments: dict[str, list[Any]] = field(default_factory=dict)

    def __str__(self) -> str:
        arguments = [f"{name}={','.join(map(_format, values))}" for name, values in self.arguments.items()]
        return " ".join([self.kind, self.name, *arguments]).rstrip()


@dataclass
class Script:
    settings: Settings = field(default_factory=Settings)
    steps: list[Step] = field(default_factory=list)

    def __str__(self) -> str:
        defaults = asdict(Settings())
        settings = asdict(replace(self.settings, options=())).items()
        words = [f"{name}={_format(value)}" for name, value in settings if value or defaults[name]]
        words += map("=".join, self.settings.options)
        return "".join(f"{line}\n" for line in [" ".join(["set", *words]), *self.steps])


def _format(value: object) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return str(value).removesuffix(".0")
    return "+".join(value) if isinstance(value, tuple) else str(value)


# -- values ------------------------------------------------------------------------------------------------------

Reader = Callable[[str, Settings], Any]


def _require(word: str, allowed: Collection[str]) -> str:
    if word not in allowed:
        raise ValueError(f"'{word}' is not valid here; expected {', '.join(allowed) or 'nothing'}")
    return word


def _word(*allowed: str) -> Reader:
    return lambda text, _: _require(text, allowed)


def _words(*allowed: str) -> Reader:
    return lambda text, _: tuple(_require(word, allowed) for word in text.split("+"))


def _number(kind: type, low: float = 0, high: float = math.inf) -> Reader:
    def read(text: str, _: Settings) -> float:
        try:
            value = kind(text)
        except ValueError:
            raise ValueError(f"'{text}' is not a{' whole' * (kind is int)} number") from None
        if not (math.isfinite(value) and low <= value <= high):
            raise ValueError(f"{text} is not between {low} and {high}")
        return value

    return read


def _flag(text: str, _: Settings) -> bool:
    return _require(text, ("yes", "no")) == "yes"


def _list_hosts(settings: Settings) -> list[str]:
    return [f"n{n + 1}" for n in range(MOST_HOSTS if settings.is_combined else settings.nodes + settings.voters)]


def _node(text: str, settings: Settings) -> str:
    return _require(text, _list_hosts(settings)[: None if settings.is_combined else settings.nodes])


def _voter(text: str, settings: Settings) -> str:
    return _require(text, [f"n{settings.nodes + n + 1}" for n in range(settings.voters)])


def _hosts(text: str, settings: Settings) -> str:
    for name in text.split("+"):
        _require(name, _list_hosts(settings))
    return text


def _link(text: str, settings: Settings) -> str:
    if text.count(">") != 1 or "+" in text:
        raise ValueError(f"'{text}' is not a link such as n1>n2")
    _hosts(text.replace(">", "+"), settings)
    return text


def _resource(text: str, settings: Settings) -> str:
    site = settings.build_site()
    return _require(text, site.single + site.cloned + ((REMOTE, JOB) if settings.remote else ()))


def _subject(text: str, settings: Settings) -> str:
    return _require(text, [*settings.build_site().list_ids(), *_list_hosts(settings), REMOTE, JOB, TICKET, "cluster"])


_SECONDS = _number(float)
_FRACTION = _number(float, 0, 1)
_SETTINGS: Mapping[str, Reader] = {
    **dict.fromkeys(("remote", "guest", "true_pace", "slow_starts", "slow_agents", "slow_boots", "libvirt"), _flag),
    **dict.fromkeys(("voters", "boot_jitter", "jitter"), _number(int)),
    "nodes": _number(int, 2),
    "site": _word(*SITES, COMBINED),
    "no_quorum_policy": _word("stop", *OPTIONS["no-quorum-policy"]),
    "workload": _words(*WORKLOADS),
    "replication": _word(*REPLICATIONS),
    "fencing": _word(*FENCING_SETUPS),
    "fence_delay": _word(*FENCE_DELAYS),
    "device": _word(*DEVICE_FLAWS),
    "tuned": _resource,
    "token": _number(int, 1),
    "drift": _number(float, 0, 0.5),
}
_COMBINED_ONLY = (
    *("workload", "replication", "libvirt", "slow_agents", "slow_boots"),
    *("fencing", "fence_delay", "device", "tuned", "options"),
)
#: The reader and the default of each argument. The default for a node is the first one that the step can use.
ARGUMENTS: Mapping[str, tuple[Reader, Any]] = {
    **dict.fromkeys(("node", "other", "through", "cut"), (_node, None)),
    **dict.fromkeys(("daemon", "busy"), (_word(*DAEMONS), "crmd")),
    **dict.fromkeys(("wait", "moment", "late", "disk_seconds"), (_SECONDS, 0.0)),
    **dict.fromkeys(("seconds", "freeze", "gap"), (_SECONDS, 1.0)),
    **dict.fromkeys(("failing", "hanging", "loss", "slow"), (_FRACTION, 0.0)),
    **dict.fromkeys(("after_handover", "attribute", "blackout", "commit", "disk_full", "fails"), (_flag, False)),
    **dict.fromkeys(("end_standby", "freeze_crmd", "hit_dc", "hit_heir", "isolate", "kill_dc"), (_flag, False)),
    **dict.fromkeys(("instance", "shares_network", "standby", "standby_busy", "stopped", "whole_node"), (_flag, False)),
    "action": (_word("start", "stop", "monitor", "promote", "demote", "migrate_to", "migrate_from"), "start"),
    "change": (_word("promote", "demote"), "promote"),
    "delay": (_SECONDS, 0.001),
    "earlier": (_number(int), 0),
    "event": (_word(*EVENTS), "start"),
    "hit": (_word("power_off", "cut_off", "kill_one", "kill_controller", "freeze", "spare"), "power_off"),
    "hits": (_number(int), 1),
    "link": (_link, "n1>n2"),
    "method": (_word(*EXPORT_METHODS), "apply"),
    "remedy": (_number(int), 0),
    "remote_hit": (_word("power_off", "restart_executor", "crash_job"), "power_off"),
    "resource": (_resource, "a"),
    "shift": (_number(float, -math.inf), 0.0),
    "side": (_hosts, "n1"),
    "subject": (_subject, "a"),
    "ticket_verb": (_word(*TICKET_VERBS), "grant"),
    "token": (_number(int, 1), 1000),
    "victim": (_word("dc", "source", "target"), "dc"),
    "voter": (_voter, None),
    "voter_hit": (_word("power_off", "stop"), "power_off"),
}


# -- parsing -----------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Signature:
    """The arguments that a step takes, and the settings that it needs."""

    arguments: tuple[str, ...] = ()
    needs: Mapping[str, object] = field(default_factory=dict)


Signatures = Mapping[str, Mapping[str, Signature]]  #: by the kind and name of a step


def parse_script(text: str, source: str, list_steps: Callable[[Settings], Signatures]) -> Script:
    """Parse a script, or raise ScriptError with `source` and the line. `list_steps` gives the steps for settings."""
    script = Script()
    for number, line in enumerate(text.splitlines(), 1):
        words = line.partition("#")[0].split()
        if not words:
            continue
        signatures = list_steps(script.settings)
        try:
            kind = _require(words[0], ("set", *signatures, "serve", "recover"))
            if kind == "set":
                _apply_settings(script, words[1:])
                _check_settings(script.settings)
            elif kind in ("serve", "recover"):
                if kind == "serve" and not script.settings.is_combined:
                    raise ValueError(f"serve needs the setting site={COMBINED}")
                _split_pairs(words[1:], ())
                script.steps.append(Step(kind))
            else:
                script.steps.append(_parse_step(kind, words[1:], signatures[kind], script.settings))
        except ValueError as error:
            raise ScriptError(f"{source}:{number}: {error}") from None
    return script


def _split_pairs(words: list[str], allowed: Collection[str]) -> dict[str, str]:
    pairs = {}
    for word in words:
        name, _, value = word.partition("=")
        if _require(name, allowed) in pairs:
            raise ValueError(f"{name} is given twice")
        if not value:
            raise ValueError(f"{name} has no value; write {name}=VALUE")
        pairs[name] = value
    return pairs


def _apply_settings(script: Script, words: list[str]) -> None:
    if script.steps:
        raise ValueError("settings must precede the first step")
    options = [name for name in OPTIONS if name.replace("-", "_") not in _SETTINGS]
    for name, text in _split_pairs(words, [*_SETTINGS, *options]).items():
        settings = script.settings
        if name in options:
            script.settings = replace(settings, options=(*settings.options, (name, _require(text, OPTIONS[name]))))
        else:
            script.settings = replace(settings, **{name: _SETTINGS[name](text, settings)})


def _check_settings(settings: Settings) -> None:
    """Raise ValueError for a setting that would have no effect, because a scenario would then pass for no reason."""
    plain = Settings()
    if not settings.is_combined and (given := [n for n in _COMBINED_ONLY if getattr(settings, n) != getattr(plain, n)]):
        raise ValueError(f"{given[0]} needs the setting site={COMBINED}")
    if settings.is_combined and (settings.guest or settings.nodes + settings.voters > MOST_HOSTS):
        raise ValueError(f"site={COMBINED} takes at most {MOST_HOSTS} hosts, and its guest from workload=guest")
    for name, workload in (("replication", "database"), ("libvirt", "guest")):
        if getattr(settings, name) and workload not in settings.workload:
            raise ValueError(f"{name} needs the setting workload={workload}")
    named = [name for name, _ in settings.options if name.startswith(("meta.", "op."))]
    named = [name for name in named if name != "meta.track-replicas"]  # it belongs to the database
    if named and not settings.tuned:
        raise ValueError(f"{named[0]} needs the setting tuned=RESOURCE")


def _parse_step(kind: str, words: list[str], signatures: Mapping[str, Signature], settings: Settings) -> Step:
    step = Step(kind, _require(words[0] if words else "", signatures))
    signature = signatures[step.name]
    for name, value in signature.needs.items():
        if getattr(settings, name) != value:
            raise ValueError(f"{step.name} needs the setting {name}={_format(value)}")
    for name, texts in _split_pairs(words[1:], signature.arguments).items():
        read, _ = ARGUMENTS[name]
        step.arguments[name] = [read(text, settings) for text in texts.split(",")]
    if kind == "operation" and step.name in DECLARATIONS:
        is_on_node = DECLARATIONS[step.name].on_node
        for subject in step.arguments.get("subject", ()):
            if is_on_node != (subject in _list_hosts(settings)):
                raise ValueError(f"{step.name} needs a {'node' if is_on_node else 'resource'}, not {subject}")
    return step
