"""The cmap service for local clients (docs/protocols/ipc.md 4.2)."""

from __future__ import annotations

from typing import Any

from hashell.model.quorum.silent_nodes import OFF_KEY, WATCHED_KEY
from hashell.model.quorum.survivor_record import REPORT_KEY, PeerReport
from hashell.model.quorum.witness import ANY_TERM, CAUGHT_UP_KEY, CHANGING_KEY, KEPT_TERM_KEY, TERM_KEY
from hashell.model.values.scalars import integer
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import KeyChanged, Refused
from hashell.stack.membership.ipc.callers import Callers
from hashell.stack.membership.ipc.iterators import Iterators
from hashell.stack.membership.ipc.service_base import Service
from hashell.stack.membership.ipc.statistics import SERVICE_PREFIX, service_counters, statistics
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.membership.witness import MAX_TERM
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.binary_codec import CsError
from hashell.stack.wire.corosync.cmap import CmapValue
from hashell.stack.wire.ipc.server import Connection


class CmapService(Service):
    codec = cmap.CODEC
    effects = (KeyChanged,)

    def __init__(self, host: RingHost, callers: Callers) -> None:
        super().__init__(host, callers)
        self._iterators = Iterators()
        self._instances: dict[int, int] = {}
        self._on_stats: dict[int, bool] = {}

    def closed(self, client: int) -> None:
        self._iterators.forget(client)
        for handle in [h for h, t in self.node.cmap.tracks.items() if t.client == client]:
            self._instances.pop(handle, None)
        self.node.cmap.disconnect(client)
        self._on_stats.pop(client, None)

    def _values(self, client: int) -> dict[str, CmapValue]:
        if self._on_stats.get(client):
            return statistics(self.host, self.callers)
        return {**self.node.cmap.values, **service_counters(self.node)}

    def _value(self, client: int, name: str) -> CmapValue | None:
        if self._on_stats.get(client) or name.startswith(SERVICE_PREFIX):
            return self._values(client).get(name)
        return self.node.cmap.values.get(name)

    def handle(self, client: int, connection: Connection, request: Any) -> None:
        store = self.node.cmap
        match request:
            case cmap.Get():
                value = self._value(client, _text(request.name))
                if value is None:
                    self.reply(connection, cmap.GetReply(error=CsError.NOT_EXIST))
                else:
                    self.reply(connection, cmap.GetReply.to(request, int(value.type), value.data))
                return
            case cmap.IterInit() | cmap.IterNext() | cmap.IterFinalize():
                self._iterate(client, connection, request)
                return
            case cmap.TrackAdd():
                handle = store.track(client, _text(request.name), request.track_type)
                self._instances[handle] = request.instance
                self.reply(connection, cmap.TrackAddReply(handle))
                return
            case cmap.TrackDelete():
                track = store.tracks.get(request.handle)
                if track is None or track.client != client:
                    raise Refused(CsError.NOT_EXIST)
                store.untrack(request.handle)
                self.reply(connection, cmap.TrackDeleteReply(self._instances.pop(request.handle, 0)))
                return
            case cmap.SetCurrentMap():
                self._choose(client, request.map)
            case _ if self._on_stats.get(client):
                raise Refused(CsError.ACCESS)
            case cmap.Set():
                name, kind, data = _text(request.name), request.kind, request.value
                self.host.perform(self.node.call(lambda: store.set(name, kind, data)))
                self._run_key_trigger(name)
            case cmap.Delete():
                self.host.perform(self.node.call(lambda: store.delete(_text(request.name))))
            case cmap.AdjustInt():
                self.host.perform(self.node.call(lambda: store.adjust(_text(request.name), request.step)))
        connection.respond(request.ack())

    def _run_key_trigger(self, name: str) -> None:
        """Carry out the side effect of setting a special cmap key, such as `runtime.force_gather`.

        See docs/protocols/totem.md 6.4.
        """
        node, store = self.node, self.node.cmap
        if name == "quorum.cancel_wait_for_all" and store.number_of(name) and node.votes:
            self.host.perform(node.call(node.votes.cancel_wait_for_all))
            self.host.perform(node.call(lambda: store.put_number(name, cmap.CmapType.U8, 0)))
        elif name == "runtime.force_gather":
            self.host.perform(node.call(node.totem.force_gather))
            self.host.perform(node.call(lambda: store.put_text(name, "no")))
        elif name == REPORT_KEY:
            try:
                report = PeerReport.decode(str(store.get(name).python()))
            except (ValueError, TypeError, OverflowError, RecursionError):
                raise Refused(CsError.INVALID_PARAM) from None
            self.host.perform(node.call(lambda: node.survivor.handle_report(report, self.host.now())))
        elif name == TERM_KEY:
            self._report_term()
        elif name == CAUGHT_UP_KEY and (votes := node.votes):
            self.host.perform(node.call(lambda: votes.report_cib(has_caught_up=bool(store.number_of(name)))))
        elif name == WATCHED_KEY:
            self.host.perform(node.call(lambda: node.silence_watch.watch(self._read_numbers(name))))
        elif name == OFF_KEY:
            numbers, now = self._read_numbers(name), self.host.now()
            self.host.perform(node.call(lambda: node.silence_watch.handle_power_off(numbers, now)))
        elif name == "totem.config_version":
            self.host.perform(node.call(lambda: store.new_version(store.number_of(name))))

    def _report_term(self) -> None:
        node, store = self.node, self.node.cmap
        term = store.get(TERM_KEY).python()
        if not isinstance(term, int):
            raise Refused(CsError.INVALID_PARAM)
        kept_term, is_changing = store.number_of(KEPT_TERM_KEY, term), bool(store.number_of(CHANGING_KEY, 1))
        if not all(ANY_TERM <= each <= MAX_TERM for each in (term, kept_term)):
            raise Refused(CsError.INVALID_PARAM)
        self.host.perform(node.call(lambda: node.witness.report(term, kept_term, is_changing=is_changing)))

    def _read_numbers(self, name: str) -> list[int]:
        """Return the numbers in a key's text, which are separated by spaces."""
        words = str(self.node.cmap.get(name).python()).split()
        return [integer(word) for word in words]

    def _choose(self, client: int, number: int) -> None:
        if number not in (cmap.MAP_ICMAP, cmap.MAP_STATS):
            raise Refused(CsError.INVALID_PARAM)
        if self._iterators.has(client) or any(t.client == client for t in self.node.cmap.tracks.values()):
            raise Refused(CsError.BUSY)
        self._on_stats[client] = number == cmap.MAP_STATS

    def _iterate(self, client: int, connection: Connection, request: Any) -> None:
        if isinstance(request, cmap.IterInit):
            handle, prefix = self.callers.number(), _text(request.prefix)
            values = sorted(self._values(client).items())
            entries = (cmap.IterEntry(n.encode(), len(v.data), v.type) for n, v in values if n.startswith(prefix))
            self._iterators.begin(client, handle, entries)
            self.reply(connection, cmap.IterHandle(handle))
        elif isinstance(request, cmap.IterNext):
            self.reply(connection, self._iterators.next(client, request.handle))
        else:
            self._iterators.end(client, request.handle)
            connection.respond(request.ack())

    def effect(self, effect: Effect) -> None:
        if isinstance(effect, KeyChanged):
            instance = self._instances.get(effect.track, 0)
            name, new, old = effect.name.encode(), effect.new, effect.old
            event = cmap.Notify(instance, name, effect.event, new.type, old.type, new.data, old.data)
            self.tell((effect.client,), event)


def _text(name: bytes) -> str:
    return name.rstrip(b"\0").decode(errors="replace")
