"""The choices of a step: drawn and recorded in a generated run, and read from the script in a replay.

A step draws nothing itself. The options that it passes here apply only to generated runs, so changing them does not
change a stored script.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from random import Random
from typing import Any, TypeVar

from tests.simulation.cluster import Cluster
from tests.simulation.node import Node
from tests.simulation.script import ARGUMENTS, Signature, Step

T = TypeVar("T")
_FOCUSED = 0.85


def step(arguments: str = "", **needs: object) -> Callable[[Any], Any]:
    """Make a method available to scripts, with the names of its choices and the settings that it needs."""

    def declare(method: Any) -> Any:
        method.signature = Signature(tuple(arguments.split()), needs)
        return method

    return declare


def list_signatures(owner: type, *common: str) -> dict[str, Signature]:
    """Return the steps of a class by name. All of them also take the `common` arguments."""
    declared = {name: getattr(getattr(owner, name), "signature", None) for name in dir(owner)}
    return {name: Signature((*each.arguments, *common), each.needs) for name, each in declared.items() if each}


def shorten(seconds: float) -> float:
    """Round a drawn time to three significant digits, which keeps scripts readable."""
    return float(f"{seconds:.3g}")


class Choices:
    """Supplies the running step's arguments. A test that calls a step's method directly gets unrecorded random ones."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._step: Step | None = None
        self._generator: Random | None = None
        self._signature = Signature()
        self._used: Counter[str] = Counter()
        self.focus: Collection[object] = ()  #: the options that a generated step usually takes, if it has them
        self.spared: Collection[str] = ()  #: the nodes at which a generated step does not aim

    @contextmanager
    def supply(self, step: Step, signature: Signature, generator: Random | None) -> Iterator[None]:
        """Draw choices from the generator and add them to the step. Without a generator, read them from the step."""
        self._step, self._signature, self._generator = step, signature, generator
        self._used.clear()
        try:
            yield
            for name, values in step.arguments.items():
                if unused := values[self._used[name] :]:
                    self._cluster.note(f"SCRIPT {step.name} did not use {name}={unused}")
        finally:
            self._step = None

    def draw(self, name: str, generate: Callable[[Random], T]) -> T:
        """Return the argument's next value. A replay that has run out of values gets the default."""
        if self._step is None:
            return generate(self._cluster.random)
        assert name in self._signature.arguments, f"add {name} to the @step of {self._step.name}"
        if self._generator is not None and len(self._step.arguments.get(name, ())) == self._used[name]:
            self._step.arguments.setdefault(name, []).append(generate(self._generator))
        unused = self._step.arguments.get(name, [])[self._used[name] :]
        self._used[name] += 1
        return unused[0] if unused else ARGUMENTS[name][1]

    def choice(self, name: str, options: Sequence[T]) -> T:
        if name in ("node", "subject"):
            options = [option for option in options if option not in self.spared] or options

        def choose(generator: Random) -> T:
            preferred = [option for option in options if option in self.focus]
            return generator.choice(preferred if preferred and generator.random() < _FOCUSED else options)

        return self.draw(name, choose)

    def uniform(self, name: str, low: float, high: float) -> float:
        return self.draw(name, lambda generator: shorten(generator.uniform(low, high)))

    def chance(self, name: str, probability: float) -> bool:
        return self.draw(name, lambda generator: generator.random() < probability)

    def node(self, name: str, usable: Sequence[Node]) -> Node | None:
        """Return one of the usable nodes, or None if there is none or the script names another."""
        if not usable:
            return None
        nodes = {node.name: node for node in usable}
        chosen = self.choice(name, list(nodes)) or usable[0].name
        if chosen not in nodes:
            self._cluster.note(f"SCRIPT {name}={chosen} does not apply now")
        return nodes.get(chosen)
