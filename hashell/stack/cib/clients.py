"""The CIB manager's local clients: their identity, replies and change notifications. No I/O."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.cib import acl
from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.version import CibVersion, counter
from hashell.model.exit_codes import ExitCode
from hashell.stack.cib.effects import NotifyClients
from hashell.stack.cib.local_cib import LocalCib
from hashell.stack.effects import AckClient, Effect, ReplyClient
from hashell.stack.wire.cib import messages
from hashell.stack.wire.cib.history_filter import SKIP_HISTORY, HistoryFilter

_NOTIFY_TYPES = ("cib_post_notify", "cib_pre_notify", "cib_update_confirmation", "cib_diff_notify", messages.LEFT)


@dataclass(slots=True)
class LocalClient:
    """A local IPC client. `waiting` maps the call id of a synchronous request to its IPC request id."""

    user: str = "root"
    privileged: bool = True
    read_only: bool = False
    name: str = ""
    skips_history: bool = False
    notify: dict[str, bool] = field(default_factory=dict)
    waiting: dict[str, int] = field(default_factory=dict)


def _group_subscribers(
    clients: Mapping[str, LocalClient], cib: etree._Element, groups: Callable[[str], tuple[str, ...]]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Split the clients subscribed to CIB changes into (ids with full read access, ids restricted by ACLs)."""
    wanting = {name: client for name, client in clients.items() if client.notify.get("cib_diff_notify")}
    users = {client.user for client in wanting.values() if not client.privileged}
    bound = {user for user in users if acl.applies_to(cib, user) and not acl.may_read_all(cib, user, groups(user))}
    partly = tuple(name for name, client in wanting.items() if not client.privileged and client.user in bound)
    return tuple(name for name in wanting if name not in partly), partly


def read_options(element: etree._Element) -> CallOption:
    """Return the call options of a request."""
    return CallOption(counter(element, "cib_callopt") & 0x7FFFFFFF)


class Clients:
    """Addresses replies and notifications to the connected clients. `groups(user)` returns a user's UNIX groups."""

    def __init__(self, cib: LocalCib, groups: Callable[[str], tuple[str, ...]]) -> None:
        self.connected: dict[str, LocalClient] = {}
        self._cib = cib
        self._groups = groups
        self._history_filter = HistoryFilter()

    def subscribe(self, client_id: str, client: LocalClient, request_id: int, element: etree._Element) -> list[Effect]:
        wanted = element.get("cib_notify_type", "")
        if wanted not in _NOTIFY_TYPES:
            return [AckClient(client_id, request_id, ExitCode.INVALID_PARAM)]
        client.notify[wanted] = element.get("cib_notify_activate", "0") not in ("0", "false")
        if wanted == "cib_diff_notify":
            client.skips_history = element.get(SKIP_HISTORY) == "true"
        return [AckClient(client_id, request_id, ExitCode.OK)]

    def add_identity(self, client_id: str, client: LocalClient, element: etree._Element) -> None:
        """Add the client's identity to a request. Only a privileged client may name another user."""
        element.set("cib_clientid", client_id)
        element.set("cib_clientname", client.name or client_id)
        element.set("acl_target", client.user)
        if not (client.privileged and element.get("cib_user")):
            element.set("cib_user", client.user)
        element.set("src", self._cib.node)

    def notify(self, element: etree._Element, rc: int, patch: etree._Element) -> list[Effect]:
        """Notify subscribed clients of a CIB change.

        Clients restricted by ACLs get only the version numbers, and must query the CIB for the content.
        """
        fully, partly = _group_subscribers(self.connected, self._cib.document, self._groups)
        notification = messages.notification(element, rc, patch)
        if rc == Rc.OK and not self._history_filter.admit(notification, patch):
            fully = tuple(name for name in fully if not self.connected[name].skips_history)
        effects: list[Effect] = [NotifyClients(fully, notification)] if fully else []
        if partly:
            effects.append(
                NotifyClients(partly, messages.notification(element, rc, messages.version_only_patch(patch)))
            )
        return effects

    def answer(self, request: etree._Element, rc: int, output: etree._Element | None) -> list[Effect]:
        return self.send(request, messages.reply(request, rc, output))

    def deliver(self, element: etree._Element) -> list[Effect]:
        """Pass a reply on to the local client that made the request."""
        return self.send(element, element)

    def send(self, request: etree._Element, answer: etree._Element) -> list[Effect]:
        client_id = request.get("cib_clientid", "")
        client = self.connected.get(client_id)
        options = read_options(request)
        if client is None or options & CallOption.DISCARD_REPLY:
            if client is not None:
                client.waiting.pop(request.get("cib_callid", ""), None)
            return []
        sync = bool(options & CallOption.SYNC_CALL)
        request_id = client.waiting.pop(request.get("cib_callid", ""), 0) if sync else 0
        return [ReplyClient(client_id, request_id, answer, sync)]

    def notify_departure(self, fallen: Sequence[int]) -> list[Effect]:
        """Report the ids of nodes that left the cluster, and the CIB version, to the clients that subscribed to it."""
        curious = tuple(name for name, client in self.connected.items() if client.notify.get(messages.LEFT))
        if not fallen or not curious:
            return []
        return [NotifyClients(curious, messages.nodes_left_notification(fallen, CibVersion.of(self._cib.document)))]
