"""Tickets in the CIB, read and written as booth does it, with one CIB change per call."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator

import pytest
from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform, perform_query
from hashell.settings import NodeSettings
from hashell.stack.wire.cib import messages
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from tests.agenttools.fake_daemons import Tools, tools

__all__ = ["tools"]
#: What booth writes with a grant.
GRANT = ("-g", "--force", "-S", "owner", "--attr-value=7", "-S", "expires", "--attr-value={}", "-S", "term",
         "--attr-value=2", "-S", "booth-cfg-name", "--attr-value=booth")  # fmt: skip


class Manager:
    """A fake CIB manager that counts changes."""

    def __init__(self) -> None:
        self.cib = empty_cib()
        self.changes = 0

    def asked(self, client: Client, request: Request) -> None:
        element = request.element
        if element.get("cib_op") == "register":
            client.respond(request, messages.registration_reply("c"))
            return
        reads = element.get("cib_op") == "cib_query"
        done = (perform_query if reads else perform)(self.cib, CibRequest.of(element), RequestContext(primary=True))
        self.changes += not reads
        self.cib = done.document
        client.event(messages.reply(element, done.rc, done.output))

    @property
    def tickets(self) -> dict[str, dict[str, str]]:
        return {state.get("id", ""): dict(state.attrib) for state in self.cib.iter("ticket_state")}


@pytest.fixture
async def manager(tools: Tools) -> AsyncIterator[Manager]:
    made = Manager()
    server = PacemakerServer(NodeSettings.from_json(tools.settings), "cib_rw", on_request=made.asked)
    await server.start()
    yield made
    await server.close()


async def test_booth_calls_grant_update_and_revoke_a_ticket(tools: Tools, manager: Manager) -> None:
    code, _, said = await tools.run("crm_ticket", "-t", "t", "-q")
    assert code == 105 and "does not exist" in said
    grant = [word.format(9) for word in GRANT]
    assert await tools.run("crm_ticket", "-t", "t", *grant) == (0, "", "")
    state = manager.tickets["t"]
    assert manager.changes == 1 and abs(int(state.pop("last-granted")) - time.time()) < 100
    assert state == {"id": "t", "granted": "true", "owner": "7", "expires": "9", "term": "2", "booth-cfg-name": "booth"}
    code, shown, _ = await tools.run("crm_ticket", "-t", "t", "-q")
    assert code == 0 and etree.fromstring("\n".join(shown.split("\n")[2:])).get("owner") == "7"
    assert (await tools.run("crm_ticket", "-t", "t", "-S", "colour", "--attr-value=red"))[0] == 0
    assert (await tools.run("crm_ticket", "-t", "t", "-D", "owner"))[0] == 0
    assert (await tools.run("crm_ticket", "-t", "t", "-r", "--force"))[0] == 0
    state = manager.tickets["t"]
    assert (state["granted"], state["colour"], "owner" in state) == ("false", "red", False)


async def test_revoke_expired_revokes_only_expired_tickets(tools: Tools, manager: Manager) -> None:
    """Another site may hold the ticket by now."""
    for name, expires in (("old", time.time() - 5), ("valid", time.time() + 1000), ("manual", 0)):
        grant = [word.format(round(expires)) for word in GRANT]
        assert (await tools.run("crm_ticket", "-t", name, *grant))[0] == 0
    code, _, said = await tools.run("crm_ticket", "--revoke-expired")
    assert code == 0 and said == "crm_ticket: old has expired and is revoked\n"
    granted = {name: state["granted"] for name, state in manager.tickets.items()}
    assert granted == {"old": "false", "valid": "true", "manual": "true"}


async def test_invalid_call_gives_a_one_line_usage_error(tools: Tools) -> None:
    for words in ((), ("-t", "a'b", "-q"), ("-t", "a", "-S", "x")):
        code, _, said = await tools.run("crm_ticket", *words)
        assert code == 64 and len(said.splitlines()) == 1
