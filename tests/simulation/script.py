"""The text that describes a run of a simulated cluster. docs/internals/testing.md explains the format.

Stored scripts rely on the names and defaults in this module. Add new ones, but do not change existing ones.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from tests.simulation.sites import JOB, REMOTE, SITES, Site, add_guest

DAEMONS = ("membership", "cib", "stonithd", "lrmd", "attrd", "schedulerd", "crmd")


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

    def build_site(self) -> Site:
        return add_guest(SITES[self.site]) if self.guest else SITES[self.site]


@dataclass
class Step:
    """One line: a `story`, a `fault` or `recover`. An argument has one value for each time that the step uses it."""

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
        settings = asdict(self.settings).items()
        words = [f"{name}={_format(value)}" for name, value in settings if value or defaults[name]]
        return "".join(f"{line}\n" for line in [" ".join(["set", *words]), *self.steps])


def _format(value: object) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return str(value).removesuffix(".0")
    return str(value)


# -- values ------------------------------------------------------------------------------------------------------

Reader = Callable[[str, Settings], Any]


def _require(word: str, allowed: Collection[str]) -> str:
    if word not in allowed:
        raise ValueError(f"'{word}' is not valid here; expected {', '.join(allowed) or 'nothing'}")
    return word


def _word(*allowed: str) -> Reader:
    return lambda text, _: _require(text, allowed)


def _number(kind: type, low: float = 0, high: float = math.inf) -> Reader:
    def read(text: str, _: Settings) -> float:
        value = kind(text)
        if not (math.isfinite(value) and low <= value <= high):
            raise ValueError(f"{text} is not between {low} and {high}")
        return value

    return read


def _flag(text: str, _: Settings) -> bool:
    return _require(text, ("yes", "no")) == "yes"


def _node(text: str, settings: Settings) -> str:
    return _require(text, [f"n{n + 1}" for n in range(settings.nodes)])


def _voter(text: str, settings: Settings) -> str:
    return _require(text, [f"n{settings.nodes + n + 1}" for n in range(settings.voters)])


def _hosts(text: str, settings: Settings) -> str:
    for name in text.split("+"):
        _require(name, [f"n{n + 1}" for n in range(settings.nodes + settings.voters)])
    return text


def _link(text: str, settings: Settings) -> str:
    if text.count(">") != 1 or "+" in text:
        raise ValueError(f"'{text}' is not a link such as n1>n2")
    _hosts(text.replace(">", "+"), settings)
    return text


def _resource(text: str, settings: Settings) -> str:
    site = settings.build_site()
    return _require(text, site.single + site.cloned + ((REMOTE, JOB) if settings.remote else ()))


_SECONDS = _number(float)
_FRACTION = _number(float, 0, 1)
_SETTINGS: Mapping[str, Reader] = {
    **dict.fromkeys(("remote", "guest", "true_pace", "slow_starts"), _flag),
    **dict.fromkeys(("voters", "boot_jitter", "jitter"), _number(int)),
    "nodes": _number(int, 2),
    "site": _word(*SITES),
    "no_quorum_policy": _word("stop", "freeze"),
    "token": _number(int, 1),
    "drift": _number(float, 0, 0.5),
}
#: The reader and the default of each argument. The default for a node is the first one that the step can use.
ARGUMENTS: Mapping[str, tuple[Reader, Any]] = {
    **dict.fromkeys(("node", "other", "through", "cut"), (_node, None)),
    **dict.fromkeys(("daemon", "busy"), (_word(*DAEMONS), "crmd")),
    **dict.fromkeys(("wait", "moment", "late", "disk_seconds"), (_SECONDS, 0.0)),
    **dict.fromkeys(("seconds", "freeze"), (_SECONDS, 1.0)),
    **dict.fromkeys(("failing", "hanging", "loss", "slow"), (_FRACTION, 0.0)),
    **dict.fromkeys(("after_handover", "attribute", "blackout", "commit", "disk_full", "fails"), (_flag, False)),
    **dict.fromkeys(("end_standby", "freeze_crmd", "hit_dc", "hit_heir", "isolate", "kill_dc"), (_flag, False)),
    **dict.fromkeys(("shares_network", "standby", "standby_busy", "whole_node"), (_flag, False)),
    "action": (_word("start", "stop", "monitor", "promote", "demote"), "start"),
    "change": (_word("promote", "demote"), "promote"),
    "delay": (_SECONDS, 0.001),
    "earlier": (_number(int), 0),
    "hit": (_word("power_off", "cut_off", "kill_one", "kill_controller", "freeze", "spare"), "power_off"),
    "hits": (_number(int), 1),
    "link": (_link, "n1>n2"),
    "remote_hit": (_word("power_off", "restart_executor", "crash_job"), "power_off"),
    "resource": (_resource, "a"),
    "shift": (_number(float, -math.inf), 0.0),
    "side": (_hosts, "n1"),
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


def parse_script(text: str, source: str, signatures: Mapping[str, Mapping[str, Signature]]) -> Script:
    """Parse a script, or raise ScriptError with `source` and the line. `signatures` has the steps by kind and name."""
    script = Script()
    for number, line in enumerate(text.splitlines(), 1):
        words = line.partition("#")[0].split()
        if not words:
            continue
        try:
            kind = _require(words[0], ("set", *signatures, "recover"))
            if kind == "set":
                _apply_settings(script, words[1:])
            elif kind == "recover":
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
    for name, text in _split_pairs(words, _SETTINGS).items():
        script.settings = replace(script.settings, **{name: _SETTINGS[name](text, script.settings)})


def _parse_step(kind: str, words: list[str], signatures: Mapping[str, Signature], settings: Settings) -> Step:
    step = Step(kind, _require(words[0] if words else "", signatures))
    signature = signatures[step.name]
    for name, value in signature.needs.items():
        if getattr(settings, name) != value:
            raise ValueError(f"{step.name} needs the setting {name}={_format(value)}")
    for name, texts in _split_pairs(words[1:], signature.arguments).items():
        read, _ = ARGUMENTS[name]
        step.arguments[name] = [read(text, settings) for text in texts.split(",")]
    return step
