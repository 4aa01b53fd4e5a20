"""Stable clusters that are started once, and forked processes that inject faults into them."""

from __future__ import annotations

import gc
import json
import os
import signal
import time
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from select import select
from types import FrameType

from tests.simulation.cluster_scenario import KINDS, ClusterScenario, origin, save_on_failure
from tests.simulation.combined_scenario import FIRST_COMBINED_SEED, CombinedScenario
from tests.simulation.waivers import Coverage
from tests.support.combinations import RECORDS, Meetings

MEETINGS = RECORDS / "simulated-combinations.txt"
LONGEST = 20.0  #: seconds of computing; what takes longer goes round in circles
_LONGEST_SEED = 300.0
_GARBAGE = 50_000  #: objects before it is looked for; there is little


class ForkTimeout(BaseException):
    """A forked process does not terminate."""


def _raise_timeout(_number: int, _frame: FrameType | None) -> None:
    raise ForkTimeout("it goes round in circles")


class Fork:
    """A forked process that runs one action. If that returns a `Coverage`, `result` stores it in `coverage`."""

    def __init__(self, action: Callable[[], object], longest: float = LONGEST) -> None:
        self._longest = longest
        self.coverage = Coverage()
        self._reader, writer = os.pipe()
        self._child = os.fork()
        if not self._child:
            self._run(action, writer)
        os.close(writer)

    def fileno(self) -> int:
        """Return a descriptor that becomes readable when the process has ended."""
        return self._reader

    def _run(self, action: Callable[[], object], writer: int) -> None:
        words = "the process has died"
        gc.set_threshold(_GARBAGE)
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C is no failure of the seed.
        try:
            signal.signal(signal.SIGPROF, _raise_timeout)
            signal.setitimer(signal.ITIMER_PROF, self._longest)
            if isinstance(returned := action(), Coverage):
                self.coverage = returned
            words = ""
        except (Exception, ForkTimeout) as error:
            words = " ".join(f"{type(error).__name__}: {error}".split())[:160]
        finally:
            signal.setitimer(signal.ITIMER_PROF, 0.0)
            os.write(writer, json.dumps([time.process_time(), words, self.coverage]).encode())
            os._exit(0)

    def result(self) -> tuple[float, str]:
        """Wait for the process, and return its CPU seconds and the exception text, or ''."""
        with open(self._reader, encoding="utf-8") as pipe:
            report = pipe.read()
        os.waitpid(self._child, 0)
        if not report:
            return self._longest, "the process has died"
        seconds, words, counts = json.loads(report)
        self.coverage.update(counts)
        return seconds, words


def failures(
    action: Callable[[int], Callable[[], object]], seeds: Iterable[int], jobs: int = 1, total: Coverage | None = None
) -> Iterator[tuple[int, str]]:
    """Yield each seed with its failure text, or '', in order of completion. Add its coverage to `total`."""
    running: dict[Fork, int] = {}

    def ended() -> tuple[int, str]:
        copy = select(list(running), [], [])[0][0]
        _, failure = copy.result()
        if total is not None:
            total.update(copy.coverage)
        return running.pop(copy), failure

    for seed in seeds:
        if len(running) == jobs:
            yield ended()
        running[Fork(action(seed), _LONGEST_SEED)] = seed
    while running:
        yield ended()


class ClusterPool:
    """Initial clusters shared by several seeds. Each is started on first use."""

    def __init__(self) -> None:
        self._calm: dict[int, ClusterScenario] = {}

    def trouble(self, seed: int) -> Callable[[], object]:
        """Return the action that injects this seed's faults. Run it in a fork to keep the cluster stable."""
        if seed >= FIRST_COMBINED_SEED:
            return partial(_run_combination, seed)
        first = origin(seed)
        if first not in self._calm:
            if len(self._calm) == KINDS:
                self._calm.clear()
            self._calm[first] = ClusterScenario(first)
            with save_on_failure(self._calm[first].script):
                self._calm[first].begin()
            gc.collect()
            gc.freeze()
        return partial(_run_faults, self._calm[first], seed)


def _run_combination(seed: int) -> Coverage:
    """Run a seed that shares its cluster with no other, and record which choices have met in it."""
    scenario = CombinedScenario(seed)
    with save_on_failure(scenario.script):
        scenario.run()
    Meetings(MEETINGS).add(seed, scenario.labels)
    return scenario.cluster.judge.coverage


def _run_faults(scenario: ClusterScenario, seed: int) -> None:
    with save_on_failure(scenario.script):
        scenario.run_faults(seed)
