"""Runs whose seed draws the layout, timing, fencing, workload, options, operations and faults together.

A round has operations, faults or both. The faults then end, and the client must be served while dead hosts are still
off. Finally the operator starts all hosts and rolls back the operations, and the cluster must be as before.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import count, islice
from random import Random
from typing import ClassVar

from lxml import etree

from hashell.model.election import ORDER_PREFIX, REBUILD
from hashell.model.faults import FaultId
from hashell.model.options.self_fencing import LEFT_RUNNING
from hashell.operations.actions import DECLARATIONS
from hashell.stack.cib.commits import COMMIT_SECONDS
from hashell.stack.supervisor.state_machine import Phase
from tests.simulation.administration import Administrator
from tests.simulation.choices import list_signatures
from tests.simulation.cluster_scenario import DRIFT, PAUSES, ClusterScenario
from tests.simulation.combined_faults import CombinedFaults
from tests.simulation.combined_steps import StepGenerator
from tests.simulation.expectations import (
    explain_outage,
    find_unannounced,
    find_unprovable_replica,
    find_wrong_replica_list,
    find_wrong_status,
    list_outages,
    list_services,
)
from tests.simulation.fence_setups import Devices, format_devices, format_topology
from tests.simulation.intent import list_allowed_nodes
from tests.simulation.node import Node
from tests.simulation.operations import ACTION_SIGNATURE
from tests.simulation.script import (
    COMBINED,
    DEVICE_FLAWS,
    EVENTS,
    FENCE_DELAYS,
    FENCING_SETUPS,
    PAIRED_REPLICATIONS,
    REPLICATIONS,
    Settings,
    Step,
)
from tests.simulation.sites import ELECTING, GUEST, REDIS, REPLICATED, WORKLOADS, combine_workloads, list_related, pairs
from tests.simulation.waivers import Check
from tests.simulation.watchdogs import Watchdog
from tests.support.combinations import (
    DRAWN_ACTIONS,
    TOKENS,
    draw_options,
    label_options,
    leave_some_out,
    list_option_labels,
)

FIRST_COMBINED_SEED = 1_000_000
#: Lower seeds draw no asynchronous replicas.
FIRST_REDIS_SEED = 14_900_000
_REDIS_SHARE = 0.35
#: Lower seeds never draw ocf:hashell:postgresql.
FIRST_ELECTING_SEED = 15_100_000
_ELECTING_SHARE = 0.5
_ELECTING_ALONE = 0.7  #: the share of those without other workloads, because the agent's steps are costly
#: What only the rounds on real daemons draw, because the simulation has no model of it.
EXCLUDED_OPTIONS = {
    "meta.monitor-on-event": "the simulated resources have no processes, units or interfaces to watch",
    "totem.hashell_token": "it measures the scheduling latency of a real host",
}
#: Nodes, voters and whether there is a remote node, with the weight of each. Small clusters cost less.
_LAYOUTS = {
    "pair": (2, 0, False, 5),
    "voter": (2, 1, False, 4),
    "three": (3, 0, False, 5),
    "four": (4, 0, False, 3),
    "five": (5, 0, False, 1),
    "remote": (3, 0, True, 2),
}
_TOKEN_WEIGHTS = (6, 4, 4, 1, 1)
_SLOW_AGENT_SECONDS = 15.0
_MIGRATION_SECONDS = (2.0, 10.0)
_PATIENCE = 150.0  #: seconds, besides those that depend on the token timeout
_LONGEST_RETRY = 70.0
_HESITATION_SECONDS = 40.0  #: before an operator forces a promotion; longer than the election of `pgsql`
#: With these, the manual leaves a failed resource to the operator.
_MANUAL_RECOVERY = ("ignore", "block", "stop", "standby")


def choose_combination(seed: int) -> Settings:
    """Return the cluster of a seed."""
    dice = Random(f"combination {seed}")
    ((nodes, voters, remote, _),) = dice.choices(list(_LAYOUTS.values()), [each[3] for each in _LAYOUTS.values()])
    workload = tuple(leave_some_out(dice, list(WORKLOADS), least=2))
    site, options = combine_workloads(workload), draw_options(dice, EXCLUDED_OPTIONS)
    policy = options.pop("no-quorum-policy", "stop")
    # hashell refuses watchdog fencing where a partition without a majority carries on.
    setups = [each for each in FENCING_SETUPS if each != "watchdog" or (nodes + voters > 2 and policy != "ignore")]
    is_tuned = any(name.startswith(("meta.", "op.")) and name != "meta.track-replicas" for name in options)
    tuned = REPLICATED if options.get("op.on-fail") == "demote" else dice.choice(site.single + site.cloned)
    if is_tuned and tuned == REPLICATED and "database" not in workload:
        workload += ("database",)
    if policy == "ignore" and "database" in workload:  # refused as well, because an outdated node can start alone
        policy = "stop"
    # Two primaries would leave the agents' records in a state that only an administrator can resolve.
    has_one_primary = "database" in workload and not (tuned == REPLICATED and "meta.requires" in options)
    settings = Settings(
        nodes=nodes,
        voters=voters,
        remote=remote,
        site=COMBINED,
        no_quorum_policy=policy,
        token=dice.choices(TOKENS, _TOKEN_WEIGHTS)[0],
        true_pace=dice.random() < 0.05,
        slow_starts=dice.random() < 0.5,
        drift=DRIFT * (dice.random() < 0.5),
        boot_jitter=seed,
        jitter=seed,
        workload=workload,
        replication=dice.choice(("", *PAIRED_REPLICATIONS * 2)) * has_one_primary,
        libvirt="guest" in workload,
        slow_agents=dice.random() < 0.25,
        slow_boots=dice.random() < 0.4,
        fencing=dice.choice(setups),
        fence_delay=dice.choice(("", "", *FENCE_DELAYS, *("favourite",) * 3 * (nodes + voters == 2))),
        device=dice.choice(("", "", "", *DEVICE_FLAWS)),
        tuned=tuned * is_tuned,
        options=tuple(options.items()),
    )
    may_be_redis = seed >= FIRST_REDIS_SEED and has_one_primary and "meta.track-replicas" not in options
    if may_be_redis and dice.random() < _REDIS_SHARE:
        settings = replace(settings, replication=REDIS)
    # This agent must keep its data even if `requires` waives the fencing, but only with three votes.
    may_elect = seed >= FIRST_ELECTING_SEED and "database" in workload and nodes + voters > 2
    if not may_elect or dice.random() >= _ELECTING_SHARE:
        return settings
    if dice.random() < _ELECTING_ALONE:
        tuned = settings.tuned if settings.tuned in ("", "a", "b") else REPLICATED
        settings = replace(settings, workload=("database",), libvirt=False, tuned=tuned)
    return replace(settings, replication=ELECTING)


def list_electing_seeds(number: int) -> list[int]:
    """Return the first seeds whose database uses ocf:hashell:postgresql."""
    seeds = (seed for seed in count(FIRST_ELECTING_SEED) if choose_combination(seed).replication == ELECTING)
    return list(islice(seeds, number))


def label_settings(settings: Settings) -> Iterator[str]:
    shape = (settings.nodes, settings.voters, settings.remote)
    yield from (f"layout={name}" for name, layout in _LAYOUTS.items() if layout[:3] == shape)
    yield from (f"token={settings.token}", f"fencing={settings.fencing}")
    yield from (f"workload:{name}" for name in settings.workload)
    yield from (
        f"{name}={value}" for name in ("fence_delay", "device", "replication") if (value := getattr(settings, name))
    )
    yield from (name for name in ("slow_agents", "slow_boots") if getattr(settings, name))
    yield from label_options({**dict(settings.options), "no-quorum-policy": settings.no_quorum_policy})


def list_labels() -> list[str]:
    """Return the labels of all choices that a seed can draw."""
    rows = {"layout=": _LAYOUTS, "token=": TOKENS, "fencing=": FENCING_SETUPS, "workload:": WORKLOADS}
    rows |= {"fence_delay=": FENCE_DELAYS, "device=": DEVICE_FLAWS, "": ("slow_agents", "slow_boots"), "event:": EVENTS}
    rows["replication="] = REPLICATIONS
    rows["operation:"] = CombinedScenario.signatures["operation"]
    rows["fault:"] = CombinedScenario.signatures["fault"].keys() - {"wait_for", "changed_corosync_conf"}
    return [f"{row}{name}" for row, names in rows.items() for name in names] + list_option_labels(EXCLUDED_OPTIONS)


class CombinedScenario(ClusterScenario):
    """One combined run. `labels` has the choices that have taken effect."""

    signatures: ClassVar = {
        "fault": list_signatures(CombinedFaults, "wait"),
        "operation": dict.fromkeys(DRAWN_ACTIONS, ACTION_SIGNATURE) | list_signatures(Administrator, "wait"),
    }

    def __init__(self, source: int | Settings, rounds: int = 2, *, verbose: bool = False) -> None:
        settings = source if isinstance(source, Settings) else choose_combination(source)
        super().__init__(settings, rounds, verbose=verbose)
        cluster, self._options = self.cluster, dict(settings.options)
        self.labels = set(label_settings(settings))
        self._devices = cluster.power = Devices(cluster, settings)
        self.trouble = CombinedFaults(cluster, self.site.single + self.site.cloned, self._choices, self._devices)
        has_watchdogs = settings.fencing == "watchdog"
        fewest = 3 - settings.voters if has_watchdogs else 2
        self.operator = Administrator(cluster, self.site, self._choices, fewest_nodes=fewest)
        self._watchdogs: dict[Node, Watchdog] | None = {} if has_watchdogs else None
        self._excused: dict[str, str] = {}  #: the reason for each service that the last `serve` did not require
        self._faults = 0  #: since all was calm
        self._has_served = False  #: likewise
        self._serving_since, self._hesitates_since = 0.0, math.inf
        self._longest_token = settings.token
        self._rings: set[object] = set()  #: the membership daemons that ran when all was calm
        cluster.judge.covered = self.site.covered
        self._unprotected = frozenset([settings.tuned] * ("meta.requires" in self._options))
        cluster.judge.unprotected = self._unprotected
        if settings.slow_agents:
            cluster.longest_action = _SLOW_AGENT_SECONDS
        self._prepare_new_nodes()
        if REPLICATED in self.site.cloned:
            cluster.writer.write_forever()

    def configuration(self) -> tuple[tuple[str, str], ...]:
        settings = self.script.settings
        options = {name: value for name, value in self._options.items() if "." not in name}
        if settings.fencing == "watchdog":
            options["stonith-watchdog-timeout"] = "10s"
        sections = dict(super().configuration())
        end = "</cluster_property_set>"
        sections["crm_config"] = sections["crm_config"].replace(end, pairs("options", **options) + end)
        sections["resources"] = f"<resources>{self.site.resources}{format_devices(settings)}</resources>"
        return (*sections.items(), *(("fencing-topology", text) for text in [format_topology(settings)] if text))

    def _install(self, document: etree._Element) -> None:
        super()._install(document)
        self.operator.remember_configuration(document)

    def _prepare_new_nodes(self) -> None:
        for node in self.cluster.nodes.values():
            node.machine.takes[GUEST, "migrate_to"] = _MIGRATION_SECONDS[node.id % 2]
            if self._watchdogs is not None and node not in self._watchdogs:
                self._watchdogs[node] = Watchdog(node, 0.0)

    # -- generating ------------------------------------------------------------------------------------------

    def run_faults(self, seed: int) -> None:
        self.cluster.seed = seed
        generator = StepGenerator(self, self._choices, self._start_generating(seed))
        for _ in range(self.rounds):
            generator.run_round()
        self._conclude()

    def perform(self, step: Step, generator: Random | None = None, pauses: tuple[float, ...] = PAUSES) -> None:
        self.script.steps.append(step)
        if not step.name:
            getattr(self, step.kind)()
            return
        logged = len(self.cluster.log)
        with self._choices.supply(step, self.signatures[step.kind][step.name], generator):
            if step.name in DECLARATIONS:
                self.operator.act(step.name)
            else:
                getattr(self.trouble if step.kind == "fault" else self.operator, step.name)()
            if step.name == "wait_for":
                self.labels.update([f"event:{self.trouble.event.name}"] if self.trouble.event else [])
            elif step.kind == "fault" and any(" SCRIPT " not in line for line in self.cluster.log[logged:]):
                self._count_fault(step.name)
            self._prepare_new_nodes()
            self.net.run(self._choices.choice("wait", pauses))

    def _count_fault(self, name: str) -> None:
        self._faults += name != "repaired_host"
        self.labels.add(f"fault:{name}")
        waivers, tuned = self.cluster.judge.waivers, list_related(self.script.settings.tuned)
        if self._options.get("op.on-fail") == "block":
            waivers.grant(Check.CLEAN_STOP, "on-fail=block", resources=tuned)

    # -- checking --------------------------------------------------------------------------------------------

    @property
    def _patience(self) -> float:
        self._longest_token = max(self._longest_token, self.cluster.token_ms)
        return _PATIENCE * (1 + self.script.settings.slow_agents) + 10 * self._longest_token / 1000

    def _wait_until_quiet(self, find_reason: Callable[[], str], seconds: float) -> str:
        """Wait until `find_reason` has returned '' twice, 3 s apart.

        Return its last reason after so many seconds, or when the DC has been idle for longer than any retry takes.
        """
        busy_at = max(self.net.now, *(node.thaws_at for node in self.cluster.nodes.values()))
        deadline, idle_limit = busy_at + seconds, _LONGEST_RETRY + 3 * self._longest_token / 1000
        while True:
            is_waiting = any(node.machine.replica.is_waiting for node in self.cluster.nodes.values())
            is_waiting |= any(host.boots_at > self.net.now for host in self.cluster.hosts.values())
            if self.operator.running or is_waiting or not self.cluster.is_idle():
                busy_at = max(busy_at, self.net.now)
            self.cluster.check_invariants()
            if not (reason := find_reason()):
                self.net.run(3.0)
                if not (reason := find_reason()):
                    return ""
            if self.net.now > min(deadline, busy_at + idle_limit):
                return reason
            self.net.run(1.0)

    def _read_cib(self) -> etree._Element | None:
        """Return the CIB of the DC, if there is exactly one."""
        cores = [core for core in self.cluster.controllers(self.cluster.up()) if core.ctx.is_dc]
        manager = self.cluster.nodes[cores[0].ctx.node_id].processes.get("cib") if len(cores) == 1 else None
        return manager.core.document if manager and manager.ready else None

    def serve(self) -> None:
        """End the passing faults, and assert that the client is served again without an operator."""
        self.trouble.end_passing_faults()
        self.cluster.note("the faults end")
        self._serving_since = self.cluster.now

        def find_reason() -> str:
            cluster, services = self.cluster, list_services(self.cluster, self.site)
            self._admit_barred_peer()
            if excuse := self._find_excuse():
                if any(not host.up and host.boots_at > cluster.now for host in cluster.hosts.values()):
                    return "a host is booting"
                self._excused = dict.fromkeys(services, excuse)
                return ""
            if (cib := self._read_cib()) is None:
                return "there is no DC"
            self._confirm_unguarded(cib)  # A shutdown waits for that.
            if self.operator.running:
                return "an operation has not ended"
            self._recover_disarmed()
            self._release_locks(cib)
            self._repair_blocking_disks()
            outages = list_outages(cluster, self.site)
            self._excused = {name: why for name in services if (why := explain_outage(cluster, self.site, cib, name))}
            self._end_doubt(cib, is_down=REPLICATED in outages.keys() - self._excused.keys())
            outage = next((text for name, text in outages.items() if name not in self._excused), "")
            if not outage and REPLICATED in outages and self._may_elect_outdated():
                return "pgsql may still elect an outdated replica"
            if not outage and cluster.remote and self.script.settings.device == "unlisted":
                cluster.remote.boot()  # Its fencing has left it off, and the DC would keep trying to connect.
            return outage or ("" if cluster.is_idle() or self.trouble.doomed else "the DC is not idle")

        if reason := self._wait_until_quiet(find_reason, self._patience):
            self.cluster.violated(f"the client is not served: {reason}")
        waivers = self.cluster.judge.waivers
        self._has_served = True
        for name, reason in self._excused.items():
            waivers.grant(Check.SERVED, reason, resources=[name], seconds=0.0)
        if not self._find_excuse() and not self.trouble.doomed:
            self._check_status()
        if not self._excused and not self.find_instability():
            for check in (Check.KEEPS_RUNNING, Check.NOT_FENCED):
                waivers.end(check, [node.name for node in self.cluster.nodes.values()])

    def _end_doubt(self, cib: etree._Element, *, is_down: bool) -> None:
        """Force the promotion of a replica that has every write, although the cluster cannot know that."""
        cluster = self.cluster
        is_down &= cluster.settings.replication != ELECTING
        node = find_unprovable_replica(cluster, self.site, cib) if is_down and cluster.is_idle() else None
        self._hesitates_since = min(self._hesitates_since, cluster.now) if node else math.inf
        if node and cluster.now > self._hesitates_since + _HESITATION_SECONDS:
            self._hesitates_since = math.inf
            cluster.judge.coverage["forced promotions"] += 1
            self.operator.force_promotion(node)

    def _may_elect_outdated(self) -> bool:
        """Return whether to watch an excused outage for longer, because the election of `pgsql` takes a while."""
        is_pgsql = self.script.settings.replication == "pgsql" and self.cluster.holders(REPLICATED)
        return bool(is_pgsql) and self.cluster.now < self._serving_since + _HESITATION_SECONDS

    def _admit_barred_peer(self) -> None:
        """Repair the hung disk of a survivor, which must remove its record before its running peer may rejoin."""
        hosts = self.cluster.hosts.values()
        if "start-alone" in self._options and len(hosts) == len(self.cluster.up()) == 2:
            for host in hosts:
                if host.ring_is_up and self.net.node(host.id).quorate and len(self.net.node(host.id).members) == 1:
                    host.machine.disk.resume()

    def _repair_blocking_disks(self) -> None:
        """Repair the disks once a commit has failed for the list of current replicas, or for the record of `pgsql`."""
        waits = self.cluster.commit_waits
        overdue = [waits.pop(name) for name in list(waits) if self.cluster.now - waits[name] > COMMIT_SECONDS]
        if overdue or ((fault := self.cluster.faults.pop(FaultId.REPLICA_LIST, None)) and not fault.is_over):
            for node in self.cluster.nodes.values():
                node.machine.disk.repair()

    def _confirm_unguarded(self, cib: etree._Element) -> None:
        """Confirm the loss of each node that died with its only fence device, or before its watchdog was armed."""
        cluster = self.cluster
        unguarded = [node for node, watchdog in (self._watchdogs or {}).items() if watchdog.armed_boot != node.started]
        for node in (*unguarded, *self._devices.list_unfenceable()):
            is_down = cib.xpath(f"status/node_state[@uname='{node.name}'][@expected='down']")
            has_waited = cluster.is_idle() or node not in unguarded  # A device's attempts follow without a pause.
            if node.id in cluster.nodes and not node.up and not is_down and has_waited:
                self.operator.confirm_loss(cluster.nodes[cluster.up()[0]], node)

    def _recover_disarmed(self) -> None:
        """Follow the advice of `status` for each node that a stop may have left with running resources."""
        cluster = self.cluster
        for node in cluster.nodes.values() if self._watchdogs else ():
            is_doubted = node.has_left_resources or any(node.id in peer.unmet for peer in cluster.nodes.values())
            if node.up or not is_doubted or not self._is_fencing_refused(node):
                continue
            if node.machine.has_power:
                node.boot()
            elif cluster.is_idle():
                self.operator.confirm_loss(cluster.nodes[cluster.up()[0]], node)

    def _is_fencing_refused(self, target: Node) -> bool:
        """Return whether the latest fencing of a node has failed because it was stopped with resources running."""
        fencers = (node.processes.get("stonithd") for node in self.cluster.nodes.values())
        histories = (fencer.core.history.newest_first(target.name) for fencer in fencers if fencer and fencer.ready)
        return any(ops and ops[0].outcome and ops[0].outcome.reason == LEFT_RUNNING for ops in histories)

    def _release_locks(self, cib: etree._Element) -> None:
        """Follow the advice of `why` for each resource that is locked to a running node where it may not start.

        By the definition of `shutdown-lock`, a lock lasts until the resource has started on that node again.
        """
        for node in self.cluster.nodes.values():
            locked = cib.xpath(f"status/node_state[@uname='{node.name}']//lrm_resource[@shutdown-lock > 0]/@id")
            for name in locked if node.up and self.cluster.is_idle() else ():
                if not list_allowed_nodes(cib, name, self.site.list_hosts(name, [node.name])):
                    self.operator.refresh(node, name, node.name)

    def _find_excuse(self) -> str:
        """Return why the manual lets the running hosts wait for the others or for an operator, or ''."""
        if self._is_shutdown_blocked():
            return "a shutdown waits for an unmanaged resource"
        if self._devices.list_forgotten():
            return "a node cannot learn of its fabric fencing"
        is_running = any(node.ring_is_up for node in self.cluster.nodes.values())
        return "" if is_running and self.script.settings.no_quorum_policy == "ignore" else self.explain_missing_quorum()

    def explain_missing_quorum(self) -> str:
        """Return why the running hosts cannot have quorum, or ''."""
        hosts = list(self.cluster.hosts.values())
        running = [host for host in hosts if host.up]
        if len(running) == len(hosts):
            return ""
        if len(hosts) == 2 and len(running) == 1:
            return "" if running[0].processes.get("membership") in self._rings else "wait_for_all"
        if 2 * len(running) <= len(hosts):
            return "no quorum"
        nodes = [host for host in running if host.id in self.cluster.nodes]
        voters = [host for host in running if host.id in self.cluster.voters]
        if voters and 2 * len(nodes) <= len(self.cluster.nodes) and not any(map(self._is_complete, nodes)):
            return "no running node has every acknowledged write and commit"
        return ""

    def _is_complete(self, node: Node) -> bool:
        return self.cluster.quorum_log.has_all(node) and self.cluster.writer.has_all(node.machine.replica)

    def _is_shutdown_blocked(self) -> bool:
        waivers, nodes = self.cluster.judge.waivers, self.cluster.nodes.values()
        stopping = [node for node in nodes if node.up and node.supervisor.phase is Phase.STOPPING]
        instances = [(node.name, name) for node in nodes for name in node.machine.active]
        has_unmanaged = any(waivers.covers(Check.CLEAN_STOP, *instance) for instance in instances)
        return bool(stopping) and has_unmanaged and self.cluster.is_idle()

    def _expects_outage(self, cib: etree._Element) -> bool:
        """Return whether an operation or an option may keep a resource from running."""
        if self._faults and self._options.get("op.on-fail") in _MANUAL_RECOVERY:
            return True
        if "shutdown-lock" in self._options and len(self.cluster.up()) < len(self.cluster.nodes):
            return True
        return self.operator.has_changed_intent(cib)

    def _check_status(self) -> None:
        def find_reason() -> str:
            if (cib := self._read_cib()) is None or not self.cluster.is_idle():
                return "" if self._find_excuse() else "the DC is not idle"
            now, should_serve = self.cluster.nodes[1].epoch, not self._expects_outage(cib)
            return find_wrong_status(self.cluster, self.site, cib, now, should_serve=should_serve)

        # A monitor needs up to its interval to notice a failure.
        is_hidden = self._faults and self._options.get("op.on-fail") == "ignore"
        if not is_hidden and find_reason() and (reason := self._wait_until_quiet(find_reason, self._patience)):
            self.cluster.violated(reason)

    def recover(self) -> None:
        """Start all hosts, undo the operations, and assert that everything runs."""
        cluster, began = self.cluster, self.net.now
        self.trouble.end()
        cluster.note("peace")
        next_repair = 0.0

        def find_reason() -> str:
            nonlocal next_repair
            if self._is_shutdown_blocked() and self.net.now > next_repair:
                self._repair(cluster.nodes[cluster.up()[0]])
                next_repair = self.net.now + 30.0
            # A shutdown without quorum can wait for the other hosts.
            if self.operator.running and self.net.now < began + 30.0:
                return "an operation has not ended"
            if not cluster.is_fencing():
                self._devices.close_outlets()
                self._devices.reboot_forgotten()
            for host in (*cluster.hosts.values(), *filter(None, [cluster.remote])):
                if self._devices.has_power(host.name):
                    host.boot()
            reason = self.find_instability() or "a fencing is under way" * cluster.is_fencing()
            if self.operator.running:
                return "an operation has not ended"
            cib = self._read_cib()
            if cib is None or not cluster.settled(list(cluster.nodes)):
                return reason or "there is no DC"
            if self.operator.has_changed_intent(cib):
                self.operator.roll_back(cluster.nodes[1])
                return "the operations are not undone"
            if reason and self._expects_outage(cib) and self.net.now > next_repair:
                self._repair(cluster.nodes[1])
                next_repair = self.net.now + 30.0
            self._rebuild_abandoned()
            return reason or find_wrong_replica_list(cluster, cib)

        if reason := self._wait_until_quiet(find_reason, 2 * self._patience):
            cluster.violated(f"it does not calm down: {reason}")
        self._check_disruptions()
        if self._faults and self._has_served:
            self._count_coverage()
        self._faults, self._has_served = 0, False
        self._check_status()
        self._calm(self.net.now - began)
        self.labels.update(f"operation:{name}" for name in self.operator.begun if name in self.signatures["operation"])
        self.operator.forget_operations(self._read_cib())
        cluster.judge.covered, cluster.judge.unprotected = self.site.covered, self._unprotected
        self._devices.lied_about.clear()
        cluster.writer.calm()
        self._devices.forget_fencings()
        self._rings = {host.processes["membership"] for host in cluster.hosts.values()}

    def _rebuild_abandoned(self) -> None:
        """Order the rebuild of each replica that asks for one, but only after the operator has forced a promotion."""
        cluster = self.cluster
        for node in (
            cluster.nodes.values() if cluster.settings.replication == ELECTING and cluster.writer.forced else ()
        ):
            if "needs a rebuild" in node.machine.replica.note:
                cluster.update_attribute(node, node, ORDER_PREFIX + REPLICATED, f"{REBUILD} {cluster.number()}")

    def _count_coverage(self) -> None:
        cluster, judge = self.cluster, self.cluster.judge
        subjects = {
            Check.SERVED: [("", name) for name in list_services(cluster, self.site)],
            Check.NOT_FENCED: [(node.name, "") for node in cluster.nodes.values()],
            Check.KEEPS_RUNNING: judge.instances,
        }
        judge.coverage.add_round(judge.waivers, subjects)

    def _repair(self, node: Node) -> None:
        """Undo the operations, and have a resource probed again that its `on-fail` may have left to the operator."""
        self.operator.roll_back(node)
        if self._options.get("op.on-fail") in _MANUAL_RECOVERY:
            self.operator.refresh(node, self.script.settings.tuned)

    def _check_disruptions(self) -> None:
        judge, operator = self.cluster.judge, self.operator
        is_single = len([name for name in operator.begun if name != "rollback"]) == 1
        is_single &= "shutdown-lock" not in self._options  # A primary moves twice.
        # For another plan that takes a node away, a fencing that is under way is a fault.
        has_faults = self._faults or ("fence" in operator.begun and len(judge.hit) > 1)
        for disruption in judge.disruptions if not has_faults else ():
            if found := find_unannounced([disruption], operator.announced, is_single=is_single):
                self.cluster.violated(found)
        is_alone = len(judge.hit) == 1 and not {"fence", "confirm"} & {*operator.begun}
        if is_alone and self._devices.repeats:
            self.cluster.violated(f"{self._devices.repeats[0]} is fenced again, although it has not run since")
