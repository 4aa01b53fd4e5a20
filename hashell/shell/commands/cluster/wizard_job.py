"""What a wizard with prepare=yes has to do: everything at its first run, and later whatever differs."""

from __future__ import annotations

import shlex
import time
from collections.abc import Iterator, Mapping

from hashell.authoring.wizards import Wizard
from hashell.client.host import Host
from hashell.deploy.cluster_join import UNFINISHED_JOIN
from hashell.deploy.preparation.base import Preparation, Setting
from hashell.deploy.preparation.exporter import Exporter
from hashell.deploy.preparation.fencing import Ipmi, PowerFencing
from hashell.deploy.preparation.levels import Levels, plan_levels
from hashell.deploy.preparation.nfs import NfsDrbd
from hashell.deploy.preparation.nginx import Nginx
from hashell.deploy.preparation.postgresql.ha import PostgresqlHa
from hashell.deploy.preparation.postgresql.paf import PostgresqlPaf
from hashell.deploy.preparation.redfish import Redfish
from hashell.deploy.preparation.sbd import Sbd
from hashell.deploy.preparation.site import Site, problem
from hashell.deploy.preparation.tasks import describe_stages
from hashell.grammar.editable_cib import Cib
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.render.formatter import format_text
from hashell.grammar.tokenizer import iter_lines
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.model.workloads import profile_of
from hashell.status.allowed_nodes import find_eligible_nodes
from hashell.status.dashboard.board_builder import board_of, read_full_status

_PREPARATIONS: dict[str, type[Preparation]] = {
    "exporter": Exporter,
    "fencing-redfish": Redfish,
    "fencing-ipmi": Ipmi,
    "sbd": Sbd,
    "nginx": Nginx,
    "postgresql-ha": PostgresqlHa,
    "postgresql-paf": PostgresqlPaf,
    "nfs-drbd": NfsDrbd,
}


class Job:
    """A wizard whose hosts have been inspected and checked. Creating it changes nothing, and may raise HashellError.

    `query` is the cluster's configuration, or None if the cluster does not exist yet.
    """

    def __init__(self, wizard: Wizard, given: Mapping[str, str], site: Site, query: CibQuery | None) -> None:
        self.name = wizard.name
        self.preparation = preparation = _PREPARATIONS[wizard.preparation](site, wizard.values(given), query)
        preparation.inspect()
        if isinstance(preparation, PowerFencing):
            preparation.password_flaw = wizard.parameter("password").problem(preparation.password)
        #: The statements to commit.
        self.text = wizard.text and preparation.adapt(wizard.generate({**preparation.derive_values(), **given}))
        self.command = preparation.list_command()
        self._statements = CrmParser().parse_text(self.text).check()
        self.primitives = {each.id: each.element for each in self._statements if each.keyword == "primitive"}
        #: Exists on a node from its first task until the cluster may use it, so that a repeated run continues there.
        self.mark = UNFINISHED_JOIN.with_name(f"{self.name}-{preparation.values.get('id', 'all')}")
        self.settings: list[Setting] = []
        self.counts: list[Setting] = []  #: settings that must wait until the newcomers have joined
        self.finished: list[Host] = []  #: the hosts that have the mark, but run the service after all
        self.levels: dict[str, Levels] = {}
        self.findings: list[Diagnostic] = []
        # The commit ends a first run. After it, the data and the services belong to the cluster.
        self.is_configured = query is not None and self._is_configured(query)
        ids = set() if query is None else {each.get("id", "") for each in query.root.iterfind("configuration//*")}
        if query is not None and self.is_configured:
            self._repeat(query, ids, has_count=wizard.has("copies"), is_count_given="copies" in given)
        elif managed := list(preparation.check_unmanaged()):
            self.findings = managed
        else:
            self.findings = list(preparation.check_distribution()) or preparation.list_problems()
            taken = ids - set(preparation.list_replaced())
            named = [each.id for each in self._statements if each.keyword != "property"]
            self.findings += self._check_ids([name for name in named if name in taken])
        self.findings += preparation.warnings
        if query is not None and isinstance(preparation, PowerFencing):
            self.levels = plan_levels(Cib(query.root), preparation.list_devices(), self.primitives.keys() - ids)

    def _check_ids(self, taken: list[str]) -> Iterator[Diagnostic]:
        if taken:
            message = f"{self.name}: the configuration already has {', '.join(taken)}"
            yield problem(message, "choose another id with id=", reason="id-in-use")

    def _is_configured(self, query: CibQuery) -> bool:
        if self.command:
            return any(query.agent(each).type == "fence_sbd" for each in query.primitives())
        if isinstance(self.preparation, PowerFencing):
            return bool(self.preparation.devices)
        kept = {each.get("id") for each in query.primitives()} - set(self.preparation.list_replaced())
        return self.primitives.keys() <= kept

    def _repeat(self, query: CibQuery, ids: set[str], *, has_count: bool, is_count_given: bool) -> None:
        """Limit the job to the nodes, devices and values that the cluster lacks."""
        preparation, site = self.preparation, self.preparation.site
        active, barred = _locate(query, [] if preparation.provides_fencing else list(self.primitives))
        unfinished = [node.name for node in site.nodes if self.mark.name in node.facts.list_values("unfinished")]
        preparation.repeat(active, barred, unfinished)
        self.finished = [site.hosts[name] for name in unfinished if name in active]
        new = [name for name in self.primitives if name not in ids and not self.command]
        lines = zip(self._statements, iter_lines(self.text), strict=True)
        added = [line.text for each, line in lines if each.id not in ids and each.id.startswith(tuple(new))]
        self.text = format_text("\n".join(added)) if added else ""
        self.settings = preparation.list_settings()
        self.findings = [] if self.command else list(self._compare(query))
        self.command = []
        if site.is_joining_here and (self.text or self.settings):
            message = f"{self.name} must change the fence devices before this host joins, which only a member can do"
            self.findings.append(problem(message, "run the script on another node", reason="not-in-cluster"))
        if preparation.targets.nodes and not self.findings:
            self.findings = list(preparation.check_distribution()) or preparation.list_problems()
        for clone in query.root.iterfind(f".//clone[@id='{preparation.values['id']}']") if has_count else ():
            count = integer(query.meta(clone).get("clone-max", ""))
            remote = {*Cib(query.root).node_names()} - {*site.hosts, *barred}  # a lower count would stop theirs
            wanted = min(max(count, len(site.hosts.keys() - barred)), len(site.nodes) + len(remote))
            wanted = int(preparation.values["copies"]) if is_count_given else wanted
            if count and count != wanted:
                self.counts.append(Setting(clone.get("id", ""), "clone-max", str(wanted), "meta_attributes"))
        preparation.is_recounted = bool(self.counts)

    def _compare(self, query: CibQuery) -> Iterator[Diagnostic]:
        """Yield a problem for each parameter that differs from the wizard's, and whose change would stop a service."""
        for existing in (each for each in query.primitives() if each.get("id") in self.primitives):
            name, actual = existing.get("id", ""), query.parameters(existing)
            if self.preparation.provides_fencing and query.agent(existing).type != self.primitives[name].get("type"):
                yield from self._check_ids([name])
                continue
            free = (*self.preparation.exempt, "pcmk_delay_base")
            for pair in self.primitives[name].iterfind("instance_attributes/nvpair"):
                key, value = pair.get("name", ""), pair.get("value", "")
                is_free = key in free or key.startswith(profile_of(query.agent(existing)).open_prefixes)
                if actual.get(key) != value and not is_free:
                    yield problem(
                        f"{name} exists with {key}={actual.get(key, '')}, but the wizard would set {value}",
                        f"a wizard restarts no service: use `configure edit {name}`, or correct the wizard's line",
                        reason="already-configured",
                    )

    @property
    def problems(self) -> list[Diagnostic]:
        return [each for each in self.findings if each.severity is Severity.ERROR]

    @property
    def warnings(self) -> list[Diagnostic]:
        return [each for each in self.findings if each.severity is not Severity.ERROR]

    def describe(self) -> list[str]:
        """Return every command, file and change of a run; nothing if all is in place. The checks must have passed."""
        preparation = self.preparation
        lines = [f"cluster: stop {name}, which the commit replaces" for name in preparation.list_replaced()[:1]]
        later = [*preparation.list_updates(), *preparation.list_endings()] if self.is_configured else []
        lines += describe_stages([*preparation.plan(), *later])
        if self.command:
            return [*lines, f"cluster: hashell {shlex.join(self.command)}"]
        changes = [*self.text.splitlines(), *self.describe_changes([*self.settings, *self.counts])]
        return [*lines, "cluster: commit", *(f"    {line}".rstrip() for line in changes)] if changes else lines

    def describe_changes(self, settings: list[Setting]) -> list[str]:
        """Return a line for each of the settings, and for each node with new fencing levels."""
        lines = [f"{x.resource}: {f'set {x.name}={x.value}' if x.value else f'delete {x.name}'}" for x in settings]
        levels = {node: " ".join(map(",".join, levels)) for node, levels in self.levels.items()}
        return [*lines, *(f"fencing levels of {node}: {text}" for node, text in levels.items())]


def _locate(query: CibQuery, primitives: list[str]) -> tuple[list[str], set[str]]:
    """Return the nodes that run any of the primitives, the promoted one first, and those that may run none."""
    if not primitives:
        return [], set()
    working_set = read_full_status(query.root, time.time())
    board, eligible = board_of(working_set, query.root), find_eligible_nodes(working_set)
    places = [place for name in primitives for place in board.places(name).items()]
    active = [node for node, is_promoted in sorted(places, key=lambda place: not place[1])]
    tops = [top for top in working_set.resources if any(base_name(leaf.id) in primitives for leaf in top.leaves())]
    allowed = {node for top in tops for node in eligible.get(top.id, ())}
    return active, {node.name for node in working_set.nodes} - allowed
