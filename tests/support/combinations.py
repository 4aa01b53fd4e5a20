"""The choices that generated runs combine, in the simulation and on real daemons, and the record of which have met.

A label names one choice. Labels such as `layout=pair` with the same name before `=` exclude each other. Any number of
labels such as `fault:cut` can occur in one run.
"""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path
from random import Random
from typing import TypeVar

from hashell.operations.actions import DECLARATIONS
from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS, SAFE_TOKEN_MS, TOLERANT_TOKEN_MS
from hashell.system import cloud

T = TypeVar("T")

#: Declared actions that are drawn as another operation, which makes the same kind of request. The simulation also
#: runs the commands for a deletion and a rollback, in tests/simulation/administration.py.
DRAWN_AS = {"grant": "ticket", "revoke": "ticket", "delete": "stop", "rollback": "apply"}
DRAWN_ACTIONS = tuple(verb for verb in DECLARATIONS if verb not in DRAWN_AS)

_CLOUDS = {each.token_ms for each in vars(cloud).values() if isinstance(each, cloud.Cloud)}
#: The token timeouts that `cluster init` can choose, in milliseconds.
TOKENS = (FAST_TOKEN_MS, SAFE_TOKEN_MS, TOLERANT_TOKEN_MS, *sorted(_CLOUDS))
#: The values that are drawn besides the default. `meta.` is a resource's meta attribute, `op.` an attribute of its
#: monitor, and `totem.` a key of corosync.conf. All others are cluster properties.
OPTIONS: Mapping[str, tuple[str, ...]] = {
    "dc-preference": ("hashell", "pacemaker"),
    "dropout-tolerance": ("0", "20s"),
    "fencing-lease": ("no",),
    "no-quorum-policy": ("freeze", "demote", "ignore", "fence"),
    "priority-fencing-delay": ("15s",),
    "shutdown-lock": ("true",),
    "start-alone": ("last-survivor", "any-node"),
    "start-alone-delay": ("10s",),
    "meta.fencing-lease": ("yes", "no"),
    "meta.monitor-on-event": ("false",),
    "meta.requires": ("quorum", "nothing"),
    "meta.track-replicas": ("false",),
    "op.on-fail": ("ignore", "block", "stop", "standby", "fence", "demote"),
    "totem.hashell_token": ("auto",),
}
RECORDS = Path(__file__).resolve().parents[2] / "build" / "records"


def leave_some_out(generator: Random, choices: Sequence[T], least: int = 1) -> list[T]:
    """Return a random part of the choices, in their order. In a run with few choices, the rare ones meet."""
    share = generator.choice((0.15, 0.3, 0.6))
    kept = {index for index in range(len(choices)) if generator.random() < share}
    while len(kept) < least:
        kept.add(generator.randrange(len(choices)))
    return [choices[index] for index in sorted(kept)]


def draw_options(generator: Random, excluded: Collection[str] = ()) -> dict[str, str]:
    """Return values for a random part of `OPTIONS`. The other options keep their defaults."""
    names = leave_some_out(generator, [name for name in OPTIONS if name not in excluded], least=0)
    return {name: generator.choice(OPTIONS[name]) for name in names}


def label_options(options: Mapping[str, str]) -> list[str]:
    return [f"{name}={value}" for name, value in options.items()]


def list_option_labels(excluded: Collection[str] = ()) -> list[str]:
    return [f"{name}={value}" for name, values in OPTIONS.items() if name not in excluded for value in values]


class Meetings:
    """A file with one line for each run: its seed, and the labels of the choices that took effect in it."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def add(self, seed: int, labels: Iterable[str]) -> None:
        """Record a run. Parallel runs may share the file, because each line is appended in one write."""
        self._path.parent.mkdir(parents=True, exist_ok=True)
        with self._path.open("a", encoding="utf-8") as file:
            file.write(" ".join([str(seed), *sorted(set(labels))]) + "\n")

    def read(self) -> dict[int, list[str]]:
        """Return the labels by seed, from the last run of each."""
        lines = self._path.read_text(encoding="utf-8").splitlines() if self._path.exists() else []
        return {int(seed): labels for seed, *labels in map(str.split, lines)}

    def describe(self, labels: Collection[str]) -> str:
        """Return a report of the pairs of these labels that no recorded run has combined."""
        runs, pairs = self.read(), list_pairs(labels)
        met = {pair for each in runs.values() for pair in itertools.combinations(each, 2)}
        missing = [pair for pair in pairs if pair not in met]
        lines = [f"{len(pairs) - len(missing)} of {len(pairs)} pairs of choices met in {len(runs)} runs"]
        while missing and runs:
            partners = defaultdict(list)
            for first, second in missing:
                partners[first].append(second)
                partners[second].append(first)
            label = max(partners, key=lambda each: len(partners[each]))
            lines.append(f"{label} never met {' '.join(sorted(partners[label]))}")
            missing = [pair for pair in missing if label not in pair]
        return "\n".join(lines)


def list_pairs(labels: Collection[str]) -> list[tuple[str, str]]:
    """Return the sorted pairs of labels that do not exclude each other."""
    pairs = itertools.combinations(sorted(set(labels)), 2)
    return [(first, second) for first, second in pairs if first.partition("=")[0] != second.partition("=")[0]]
