"""Reduces a failing scenario to the steps and settings that its failure needs."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import asdict, replace

from tests.simulation.forks import Fork
from tests.simulation.scenario_files import build_scenario, parse_text
from tests.simulation.script import Script, ScriptError, Settings

_LONGEST_RUN = 120.0  #: seconds of CPU time
_OPTIONAL = ("drift", "true_pace", "slow_starts", "slow_agents", "slow_boots", "fencing", "fence_delay", "device")


def find_failure(script: Script) -> str:
    """Replay a script in a process of its own, and return its failure, or ''."""
    return Fork(lambda: build_scenario(script.settings).replay(script.steps), _LONGEST_RUN).result()[1]


def classify(failure: str) -> str:
    """Return a failure's text without the numbers and lists that differ between runs with the same fault."""
    return re.sub(r"\[.*|\{.*|; n\d.*|[\d.]+", "", re.sub(r"seed \d+: | at [\d.]+$", "", failure))


def reduce_script(script: Script, run: Callable[[Script], str] = find_failure) -> tuple[Script, str]:
    """Return a script from which no step or setting can be dropped without losing its failure, and that failure."""
    failure = run(script)
    tried = {str(script)}
    while failure:
        for candidate in _list_simpler(script):
            if str(candidate) not in tried:
                tried.add(str(candidate))
                if classify(found := run(candidate)) == classify(failure):
                    script, failure = candidate, found
                    break
        else:
            break
    return script, failure


def _list_simpler(script: Script) -> Iterator[Script]:
    """Yield the scripts that lack one round, one step or one setting, the cheapest to run first."""
    settings, steps = script.settings, script.steps
    ends = [0, *(index + 1 for index, step in enumerate(steps[:-1]) if step.kind == "recover")]
    for first, last in [*((0, end) for end in reversed(ends[1:])), *zip(ends, ends[1:])]:
        yield Script(settings, steps[:first] + steps[last:])
    for index in range(len(steps)):
        yield Script(settings, steps[:index] + steps[index + 1 :])
    for simpler in _list_simpler_settings(settings):
        if _is_valid(Script(simpler, steps)):
            yield Script(simpler, steps)


def _list_simpler_settings(settings: Settings) -> Iterator[Settings]:
    defaults = asdict(Settings())
    for name in ("workload", "options"):
        values = getattr(settings, name)
        yield from (replace(settings, **{name: tuple(each for each in values if each != one)}) for one in values)
    if not any("." in name for name, _ in settings.options):
        yield replace(settings, tuned="")
    yield from (
        replace(settings, **{name: defaults[name]})
        for name in (*_OPTIONAL, "no_quorum_policy", "replication", "libvirt")
    )


def _is_valid(script: Script) -> bool:
    """Return whether the script still has every resource and setting that it needs, so that it can be read again."""
    try:
        parse_text(str(script), "")
    except ScriptError:
        return False
    return True
