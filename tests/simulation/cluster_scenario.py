"""Rounds of random faults in whole clusters. After each round, all resources must run again.

Starting a cluster takes a third of a run, so many seeds share an initial cluster that a batch starts only once
(`forks.py`). A seed records its steps as a script (`script.py`), which replays without the generator.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import ClassVar

from lxml import etree

from hashell.model.cib.document import CallOption, empty_cib
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.model.text.xml_format import parse
from hashell.system.atomicfile import write_atomically
from tests.simulation.choices import Choices, list_signatures
from tests.simulation.cluster import Cluster, Layout, Violation, choose_timing
from tests.simulation.consistency import find_inconsistency, mark
from tests.simulation.fault_scenarios import FaultScenarios
from tests.simulation.random_faults import RandomFaults
from tests.simulation.script import Script, Settings, Step
from tests.simulation.sites import COLD, JOB, REMOTE, Site, add_remote_node, pairs

REGRESSIONS = Path(__file__).resolve().parent / "regressions"
FAILED = REGRESSIONS.parents[2] / "build" / "scenarios"
PAUSES = (0.005, 0.02, 0.1, 0.3, 1.0, 2.0, 4.0, 12.0)
DRIFT = 0.015  #: what a clock gains or loses of a second
KINDS = 30  #: of clusters: sizes, clocks, tokens
_GENERATION = 3000  #: seeds after which each kind begins otherwise
_COLD_ONLY = 28 * _GENERATION  #: lower seeds have only the cold site
FIRST_MIXED_SEED = 40 * _GENERATION  #: lower seeds have three to five full nodes
FIRST_GUEST_SEED = 100 * _GENERATION  #: lower seeds have no live migration
PAIR, WITH_VOTER, WITH_REMOTE = Layout(2), Layout(2, voters=1), Layout(3, has_remote=True)
_PATIENCE = 110.0  #: seconds until all has to be well; an election that waits for the dead takes 120


def configuration(
    members: tuple[int, ...], alone: str, site: Site = COLD, *, has_remote: bool = False
) -> tuple[tuple[str, str], ...]:
    """Return the CIB sections with the site's resources and a fence device.

    `alone` is the `no-quorum-policy`. With `freeze`, there are no leases.
    """
    options = pairs("options", stonith_enabled="true", dc_deadtime="5s", start_failure_is_fatal="false")
    options += pairs("options", no_quorum_policy=alone)
    hosts = " ".join(f"n{n}" for n in members) + (f" {REMOTE}" if has_remote else "")
    device = f'<instance_attributes id="power-hosts">{pairs("power", pcmk_host_list=hosts)}</instance_attributes>'
    device = device.replace("pcmk-host-list", "pcmk_host_list")
    power = f'<primitive id="power" class="stonith" type="fence_power">{device}</primitive>'
    stickiness = f'<meta_attributes id="sticky">{pairs("sticky", resource_stickiness="1000")}</meta_attributes>'
    return (
        ("crm_config", f'<crm_config><cluster_property_set id="options">{options}</cluster_property_set></crm_config>'),
        ("rsc_defaults", f"<rsc_defaults>{stickiness}</rsc_defaults>"),
        ("resources", f"<resources>{site.resources}{power}</resources>"),
        *([("constraints", f"<constraints>{site.constraints}</constraints>")] if site.constraints else []),
    )


def choose_site(seed: int) -> str:
    """Return the name of this seed's site. Each generation assigns another site to a kind."""
    if seed < _COLD_ONLY:
        return "cold"
    return ("warm", "database", "cold")[(seed % KINDS // 3 + seed // _GENERATION) % 3]


def choose_layout(seed: int) -> Layout:
    """Return the layout of a seed. Two nodes, a voter and a remote node each get a tenth of the mixed seeds."""
    # The factor spreads each layout over the sites, tokens, clocks and quorum policies.
    tenth = (7 * seed + seed // _GENERATION) % KINDS // 3
    if seed >= FIRST_MIXED_SEED and tenth < 3:
        return (PAIR, WITH_VOTER, WITH_REMOTE)[tenth]
    # Mostly the smallest: the cost of a cluster grows faster than the number of events in it.
    return Layout(3 + (0, 0, 1, 0, 2)[seed % 5])


def origin(seed: int) -> int:
    """Return the seed that determines this seed's initial cluster."""
    return seed // _GENERATION * _GENERATION + seed % KINDS


def choose_settings(seed: int, layout: Layout | None = None) -> Settings:
    """Return the cluster of a seed. Seeds of one origin differ only in `jitter`."""
    first = origin(seed)
    layout = layout or choose_layout(first)
    return replace(
        choose_timing(first),
        nodes=layout.nodes,
        voters=layout.voters,
        remote=layout.has_remote,
        site=choose_site(first),
        guest=first >= FIRST_GUEST_SEED,
        no_quorum_policy="freeze" if first % 5 == 3 else "stop",
        drift=DRIFT if first % 2 else 0.0,
        boot_jitter=first,
        jitter=seed,
    )


class ClusterScenario:
    """One run in the cluster of a seed, or of a script's settings. Raises Violation with the seed in its text."""

    told: ClassVar[float] = 0.7  #: how many rounds begin with a story
    #: The steps of its scripts, by kind and name.
    signatures: ClassVar = {"story": list_signatures(FaultScenarios), "fault": list_signatures(RandomFaults, "wait")}

    def __init__(
        self,
        source: int | Settings,
        rounds: int = 4,
        *,
        drift: float | None = None,
        verbose: bool = False,
        site: Site | None = None,
        layout: Layout | None = None,
    ) -> None:
        settings = source if isinstance(source, Settings) else choose_settings(source, layout)
        if drift is not None:
            settings = replace(settings, drift=drift)
        self.script = Script(settings)  #: the steps so far; it describes neither `site` nor a subclass's additions
        self.rounds, self.site = rounds, site or settings.build_site()
        if settings.remote:
            self.site = add_remote_node(self.site)
        self._alone = settings.no_quorum_policy
        has_leases = self._alone == "stop" and settings.nodes + settings.voters > 2
        self.cluster = Cluster(
            settings.boot_jitter,
            settings.nodes,
            voters=settings.voters,
            has_remote=settings.remote,
            covered=self.site.covered if has_leases else frozenset(),
            drift=settings.drift,
            verbose=verbose,
            timing=settings,
        )
        self._choices = Choices(self.cluster)
        self.net, self.random = self.cluster.net, self.cluster.random
        self.cluster.judge.copied = frozenset(self.site.cloned)
        self.trouble = RandomFaults(self.cluster, self.site.single + self.site.cloned, self._choices)
        self.scenarios = FaultScenarios(self.cluster, self.site.single, "vip", self._choices)
        self.stretch = 1.0  #: scales the length of faults and the time allowed for recovery, for long tokens
        self.longest = 0.0  #: seconds that it took until all was calm

    def run(self) -> None:
        self.begin()
        self.run_faults(self.script.settings.jitter)

    def run_faults(self, seed: int) -> None:
        """Inject this seed's faults into a stable cluster of its origin."""
        self.cluster.seed = seed
        generator = self._start_generating(seed)
        for _ in range(self.rounds):
            if generator.random() < self.told:
                self.perform(Step("story", self.scenarios.choose(generator)), generator)
            self._round(generator)
        self._conclude()

    def run_numbered_round(self, number: int) -> None:
        """Run one more round in a stable cluster. The number selects the faults."""
        generator = self._start_generating(number)
        self.perform(Step("story", self.scenarios.choose(generator, number)), generator)
        self._round(generator)
        self._conclude()

    def _start_generating(self, seed: int) -> Random:
        """Seed the jitter, and return a separate stream for the steps, so that a replay has the same jitter."""
        self.script.settings = replace(self.script.settings, jitter=seed)
        self.random.seed(seed)
        return Random(f"steps {seed}")

    def _round(self, generator: Random) -> None:
        for _ in range(generator.choice((0, 1, 1, 2, 4))):
            self.perform(Step("fault", self.trouble.choose(generator)), generator)
        self.perform(Step("recover"))

    def replay(self, steps: list[Step]) -> None:
        """Start the cluster and run the steps. It recovers before each story and at the end, even without that step."""
        self.begin_replay()
        self.finish_replay(steps)

    def begin_replay(self) -> None:
        self.begin()
        self.cluster.seed = self.script.settings.jitter
        self.random.seed(self.script.settings.jitter)

    def replay_steps(self, steps: list[Step]) -> None:
        for step in steps:
            if step.kind == "story":
                self._ensure_recovered()
            self.perform(step)

    def finish_replay(self, steps: list[Step]) -> None:
        self.replay_steps(steps)
        self._ensure_recovered()
        self._conclude()

    def _ensure_recovered(self) -> None:
        if self.script.steps and self.script.steps[-1].kind != "recover":
            self.perform(Step("recover"))

    def perform(self, step: Step, generator: Random | None = None) -> None:
        """Run one step. With a generator, its arguments are drawn and added as it needs them."""
        self.script.steps.append(step)
        if step.kind == "recover":
            self.recover()
            return
        with self._choices.supply(step, self.signatures[step.kind][step.name], generator):
            if step.kind == "story":
                getattr(self.scenarios, step.name)()
            else:
                getattr(self.trouble, step.name)()
                self.net.run(self.stretch * self._choices.choice("wait", PAUSES))

    def begin(self) -> None:
        """Start the cluster from a configuration that is already on each node's disk."""
        document = empty_cib()
        for section, text in self.configuration():
            request = CibRequest("cib_modify", section, CallOption.CAN_CREATE, parse(text))
            document = perform(document, request, RequestContext()).document
        self._install(document)
        self.recover()

    def _install(self, document: etree._Element) -> None:
        for node in self.cluster.nodes.values():
            node.machine.disk.document = document

    def configuration(self) -> tuple[tuple[str, str], ...]:
        return configuration(tuple(self.cluster.nodes), self._alone, self.site, has_remote=bool(self.cluster.remote))

    def recover(self) -> None:
        """End all faults, and assert that all nodes rejoin and all resources run and stay running."""
        self.trouble.end()
        self.cluster.note("peace")
        began = self.net.now
        thawed = max(node.thaws_at for node in self.cluster.nodes.values())
        while self.net.now < max(began, thawed) + self.stretch * _PATIENCE:
            for node in self.cluster.hosts.values():
                node.boot()
            if self.cluster.remote:
                self.cluster.remote.boot()
            self.cluster.end_standby()
            self.net.run(1.0)
            self.cluster.check_invariants()
            if not self.find_instability():
                self.net.run(3.0)
                if not self.find_instability():
                    self._calm(self.net.now - began)
                    return
        self.cluster.violated(f"it does not calm down: {self.find_instability()}")

    def _calm(self, seconds: float) -> None:
        self.longest = max(self.longest, seconds)
        kept, self.cluster.kept = self.cluster.kept, mark(self.cluster)
        if self.cluster.kept < kept:
            self.cluster.violated(f"change {kept} of the CIB is lost, it has {self.cluster.kept}")
        self.cluster.ledger.check(self.cluster.nodes[1])
        self.cluster.judge.calm()

    def find_instability(self) -> str:
        """Return what still differs from a stable cluster, or ''."""
        if frozen := [node.name for node in self.cluster.nodes.values() if self.net.now < node.thaws_at]:
            return f"a daemon of {frozen} is frozen"
        if not self.cluster.settled(list(self.cluster.nodes)):
            return self.cluster.report()
        if spared := self.cluster.in_standby():  # a frozen manager may have heard of it only now
            return f"{[node.name for node in spared]} are in standby"
        if idle := [name for name in self.site.single if not self.cluster.holders(name)]:
            return f"nobody runs {idle}"
        nodes = [node.name for node in self.cluster.nodes.values()]
        if few := [
            name for name in self.site.cloned if self.cluster.holders(name) != self.site.list_hosts(name, nodes)
        ]:
            return f"not all nodes run {few}"
        resources = self.site.single + self.site.cloned
        if remote := self.cluster.remote:
            return remote.find_instability() or find_inconsistency(self.cluster, (*resources, JOB))
        return find_inconsistency(self.cluster, resources)

    def _conclude(self) -> None:
        """Make the checks that concern the whole run."""
        self._check_order()

    def _check_order(self) -> None:
        """Assert that any two CIB managers received their common messages in the same order."""
        lives = [(name, {m: i for i, m in enumerate(heard)}, heard) for name, heard in self.cluster.heard]
        for first, (name, positions, heard) in enumerate(lives):
            if len(positions) != len(heard):
                self.cluster.violated(f"{name} heard a CIB message twice")
            for other, places, _ in lives[first + 1 :]:
                common = [places[m] for m in heard if m in places]
                if common != sorted(common):
                    self.cluster.violated(f"{name} and {other} heard the CIB messages in different order")


@contextmanager
def save_on_failure(script: Script) -> Iterator[None]:
    """Print and save the script if the run that records it fails or is interrupted."""
    try:
        yield
    except BaseException as error:
        seed = script.settings.jitter
        failure = " ".join(f"{type(error).__name__}: {error}".split())
        text = f"# {failure}\n{script}"
        path = FAILED / f"seed-{seed}.scenario"
        print(f"Saving the scenario of seed {seed} as {path}:\n{text}", file=sys.stderr, flush=True)
        FAILED.mkdir(parents=True, exist_ok=True)
        write_atomically(path, text)
        raise


def run_seed(seed: int) -> ClusterScenario:
    """Run one seed to its end, and save its script if it fails."""
    scenario = ClusterScenario(seed)
    with save_on_failure(scenario.script):
        scenario.run()
    return scenario


__all__ = ["ClusterScenario", "Violation", "run_seed"]
