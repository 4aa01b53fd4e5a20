"""Taking over and releasing the DC role (docs/protocols/daemons.md 3.3)."""

from __future__ import annotations

from collections.abc import Mapping

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.events import EventId
from hashell.model.options.self_fencing import read_watchdog_option_ms
from hashell.model.replica_list import DC_VERSION, SET_ID, SET_PATH
from hashell.model.values.scalars import is_true
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.join.dc_side import DcJoin
from hashell.stack.crmd.membership.peers import OURS, JoinPhase
from hashell.stack.crmd.node_state import write_own_shutdown
from hashell.stack.crmd.scheduler_client.invocation import QUORUM_TIMER, Scheduling
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.effects import CancelTimer

_WATCHDOG = "have-watchdog"


class DcRole:
    """Carries out this node's takeover as Designated Controller (DC), and its duties in that role.

    `properties` are the cluster properties, such as `dc-version`, that the node sets on becoming DC.
    """

    def __init__(
        self,
        context: Context,
        join: DcJoin,
        te: TransitionEngine,
        fencing: Fencing,
        scheduling: Scheduling,
        properties: dict[str, str],
    ) -> None:
        self.ctx = context
        self.join = join
        self.te = te
        self.fencing = fencing
        self.scheduling = scheduling
        self.properties = properties
        self.guarded = False  #: a watchdog guards this node
        self._told = ""  # last known value of `have-watchdog`

    def take_over(self, te_uuid: str) -> None:
        """Become DC: make the local CIB primary and set cluster properties such as `dc-version`."""
        self.ctx.log("notice", f"{self.ctx.name} is now the DC", EventId.DC_ELECTED.create(node=self.ctx.name))
        self.ctx.is_dc, self.ctx.dc, self.ctx.dc_implementation = True, self.ctx.name, OURS
        self.join.bad_sources.clear()
        for peer in self.ctx.peers.all():
            peer.was_down = False  # another DC may have let it join
        self.ctx.remotes.begin()
        self.te.connection_rounds.reset()
        self.te.take_over(te_uuid)
        self.ctx.cib("cib_master")
        self.ctx.cib("cib_modify", "cib", etree.Element("cib", crm_feature_set=self.ctx.cluster_feature_set))
        self.maintain_properties()
        self.fencing.take_over()

    def maintain_properties(self) -> None:
        """On the DC, correct the cluster properties that it maintains, such as `have-watchdog`."""
        if self.ctx.is_dc:
            self.ctx.cib("cib_query", "crm_config", None, 0, self._write_properties)

    def _write_properties(self, rc: int, crm_config: etree._Element | None) -> None:
        """Write the DC-maintained cluster properties that differ from those in the CIB."""
        if not self.ctx.is_dc:
            return
        known = {p.get("name"): p for p in crm_config.iter("nvpair")} if crm_config is not None and not rc else {}
        self._announce_watchdog(known)
        if crm_config is not None and not rc:
            self._void_replica_lists(crm_config, known.get("dc-version"))
        for name, value in self.properties.items():
            if name != "cluster-name" or (name not in known and rc in (Rc.OK, Rc.ENXIO)):
                self._set(name, value, known)

    def maintain_version(self) -> None:
        """On the DC, restore `dc-version`, which a user's file can lack. The lists of current replicas depend on it."""

        def restore(rc: int, crm_config: etree._Element | None) -> None:
            if self.ctx.is_dc and not rc and crm_config is not None:
                known = {pair.get("name"): pair for pair in crm_config.iter("nvpair")}
                self._void_replica_lists(crm_config, known.get("dc-version"))
                self._set("dc-version", self.properties["dc-version"], known)

        if self.ctx.is_dc and "dc-version" in self.properties:
            self.ctx.cib("cib_query", "crm_config", None, 0, restore)

    def _void_replica_lists(self, crm_config: etree._Element, version: etree._Element | None) -> None:
        """Delete the lists of current replicas if the last DC did not maintain them. This must precede `dc-version`."""
        is_maintained = version is not None and version.get("value") == DC_VERSION
        if not is_maintained and crm_config.find(f"cluster_property_set[@id='{SET_ID}']") is not None:
            self.ctx.log("notice", "deleting the lists of current replicas, because the last DC did not maintain them")
            self.ctx.cib("cib_delete", SET_PATH, None, CallOption.XPATH)

    def _set(self, name: str, value: str, known: Mapping[str | None, etree._Element]) -> None:
        pair = known.get(name)
        if pair is None:
            section = etree.Element("crm_config")
            group = etree.SubElement(section, "cluster_property_set", id="cib-bootstrap-options")
            etree.SubElement(group, "nvpair", id=f"cib-bootstrap-options-{name}", name=name, value=value)
            self.ctx.cib("cib_modify", "crm_config", section, CallOption.CAN_CREATE)
        elif pair.get("value") != value:
            update = etree.Element("nvpair", id=pair.get("id", ""), name=name, value=value)
            self.ctx.cib("cib_modify", "crm_config", update)

    def watchdog(self, guarded: bool) -> None:
        """Record whether this node has a watchdog and, on the DC, keep `have-watchdog` up to date."""
        self.guarded = guarded
        if not (self.ctx.is_dc and self._told):
            return
        # A user can load a configuration that lacks the property, or has an older value.
        is_overwritten = self.ctx.options.have_watchdog != is_true(self._told)
        is_outdated = self._told != self._compute_have_watchdog() or self._may_have_pacemaker_watchdogs(self._told)
        if is_overwritten or is_outdated:
            self.ctx.cib("cib_query", "crm_config", None, 0, self._watchdog_read)

    def _watchdog_read(self, rc: int, crm_config: etree._Element | None) -> None:
        if self.ctx.is_dc and not rc and crm_config is not None:
            self._announce_watchdog({p.get("name"): p for p in crm_config.iter("nvpair")})

    def _announce_watchdog(self, known: Mapping[str | None, etree._Element]) -> None:
        pair = known.get(_WATCHDOG)
        self._told = pair.get("value", "") if pair is not None else ""
        # With watchdog self-fencing enabled, Pacemaker nodes only run if they have a watchdog.
        sure = self._may_have_pacemaker_watchdogs(self._told) and read_watchdog_option_ms(known.values()) > 0
        wanted = "true" if sure else self._compute_have_watchdog()
        if wanted != self._told:
            self._told = wanted
            self._set(_WATCHDOG, wanted, known)

    def _compute_have_watchdog(self) -> str:
        """Return the value that the DC should set for the cluster property `have-watchdog`.

        The value is "true" if this node has a watchdog. Otherwise it is "false", except that an existing value is kept
        while Pacemaker nodes are active, because they may have watchdogs.
        """
        theirs = self._told if not self.ctx.peers.all_support_plans() else ""
        return "true" if self.guarded else theirs or "false"

    def _may_have_pacemaker_watchdogs(self, told: str) -> bool:
        """Return whether a Pacemaker node has joined while `have-watchdog`, given as `told`, is not "true".

        Such a node may have a watchdog that the cluster property does not reflect yet.
        """
        joined = [peer for peer in self.ctx.peers.active() if peer.phase is JoinPhase.CONFIRMED]
        return told != "true" and not all(peer.takes_orders for peer in joined)

    def release(self) -> None:
        """Release the DC role. Actions that are already running continue."""
        if self.ctx.is_dc:
            self.ctx.cib("cib_slave")
            peer = self.ctx.peers.get(self.ctx.name)
            # Not if we exit with resources still active, or only give up the DC role.
            if peer is not None and self.te.expects_down(peer):
                active = self.scheduling.standing.lrm.state.active()
                write_own_shutdown(self.ctx, "do_dc_release", leaves_resources=bool(active))
        self.ctx.is_dc = False
        if self.ctx.dc == self.ctx.name:
            self.ctx.dc = None
        self.te.stop()
        self.join.stop()
        self.scheduling.stop()
        self.ctx.emit(CancelTimer(QUORUM_TIMER))
        self.ctx.raise_input("RELEASE_SUCCESS")
