"""Logins, permissions and limits, on a real port but without a cluster."""

import asyncio
import json
import time

import aiohttp
import pytest

from hashell.client.sources import LiveSource
from hashell.server import request_limits
from hashell.server.access_tokens import TokenStore
from hashell.server.app import create_app, create_checks_app
from hashell.server.authentication import Authenticator
from hashell.server.listener import listen
from hashell.server.request_context import COOKIE, Services
from hashell.server.responses import HttpError
from hashell.server.role_gate import RoleGate
from hashell.server.routes import ROUTES
from hashell.server.watcher import Watcher
from hashell.settings import NodeSettings
from tests.support.patience import DEADLINE


@pytest.fixture
def store(tmp_path):
    return TokenStore(tmp_path / "tokens.json")


@pytest.fixture
def services(store):
    source = LiveSource(NodeSettings(name="node1", ipc_prefix="absent-"))
    return Services(source, Authenticator(store), Watcher(source), RoleGate(2), allows_changes=True)


@pytest.fixture
async def url(services):
    async with listen(create_app(services), "127.0.0.1", 0) as address:
        yield address
        services.is_stopping = True


@pytest.fixture
async def client(url):
    async with aiohttp.ClientSession(url, cookie_jar=aiohttp.DummyCookieJar()) as session:
        yield session


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


async def test_everything_but_checks_and_login_needs_a_token(client):
    for route in ROUTES:
        status = (await client.request(route.method, route.path.format(id="db"))).status
        is_check = route.path.startswith(("/health", "/resources"))
        assert status == (503 if is_check else 415 if (route.method, route.path) == ("POST", "/v1/session") else 401)


async def test_each_access_level_permits_only_its_routes(client, store, services):
    async def list_refused(token):
        paths = [route.path for route in ROUTES if route.method == "POST"]
        return {path for path in paths if (await client.post(path, json={}, headers=bearer(token))).status == 403}

    changes, writer = {"/v1/apply", "/v1/actions/apply", "/v1/configuration/apply"}, store.create("w", write=True)
    assert await list_refused(store.create("r")) == changes | {"/v1/plan", "/v1/configuration/plan"}
    assert await list_refused(store.create("p", plan=True)) == changes
    assert await list_refused(writer) == set()
    services.allows_changes = False
    assert await list_refused(writer) == changes


@pytest.mark.parametrize("action", ["fence", "confirm"])
async def test_fencing_needs_more_than_write_access(client, store, services, action):
    async def apply(token):
        body = {"action": action, "target": "node2", "confirm": "node2"}
        return (await client.post("/v1/actions/apply", json=body, headers=bearer(token))).status

    fencer = store.create("f", fence=True)
    assert await apply(store.create("w", write=True)) == 403
    assert await apply(fencer) == 503  # permitted, but there is no cluster
    services.allows_changes = False
    assert await apply(fencer) == 403


async def test_forms_need_plan_access_and_saving_needs_write_access(client, store):
    async def list_refused(token):
        routes = [("GET", "additions"), ("POST", "form"), ("POST", "draft/plan"), ("POST", "draft/apply")]
        return [
            path
            for method, path in routes
            if (await client.request(method, f"/v1/console/{path}", json={}, headers=bearer(token))).status == 403
        ]

    assert await list_refused(store.create("r")) == ["additions", "form", "draft/plan", "draft/apply"]
    assert await list_refused(store.create("p", plan=True)) == ["draft/apply"]
    assert await list_refused(store.create("w", write=True)) == []


@pytest.mark.parametrize("edits", [[], [1], [{"values": {"a": "b"}}], [{"values": [["a", 1]]}], [{}] * 101])
async def test_a_malformed_draft_is_refused(client, store, edits):
    headers = bearer(store.create("w", write=True))
    assert (await client.post("/v1/console/form", json={"edits": edits}, headers=headers)).status == 400


async def test_a_cib_user_cannot_restart_because_that_waits(client, store):
    body, token = {"action": "restart", "target": "web"}, store.create("w", "alice", write=True)
    assert (await client.post("/v1/actions/apply", json=body, headers=bearer(token))).status == 400


@pytest.mark.parametrize(("user", "wait"), [("", -1), ("", 301), ("", True), ("", "5"), ("alice", 5)])
async def test_a_wait_is_refused_outside_its_range_or_for_a_cib_user(client, store, user, wait):
    body, token = {"action": "stop", "target": "web", "wait": wait}, store.create("w", user, write=True)
    reply = await client.post("/v1/actions/apply", json=body, headers=bearer(token))
    assert reply.status == 400 and "wait" in (await reply.json())["message"]


async def test_the_health_port_serves_only_checks(services):
    async with listen(create_checks_app(services), "127.0.0.1", 0) as url, aiohttp.ClientSession(url) as client:
        assert [(await client.get(path)).status for path in ("/v1/status", "/metrics", "/")] == [404] * 3
        assert (await client.options("/health")).headers["Hashell-Reason"] == "not-connected"


async def test_a_session_needs_its_csrf_token_and_ends_at_logout(client, store, services):
    services.is_behind_proxy, token = True, store.create("admin")
    login = await client.post("/v1/session", json={"token": token})
    cookie = login.cookies[COOKIE]
    assert cookie["httponly"] and cookie["secure"] and cookie["samesite"] == "Strict" and token not in cookie.value
    assert "default-src 'self'" in login.headers["Content-Security-Policy"]
    headers = {"Cookie": f"{COOKIE}={cookie.value}"}
    assert (await client.get("/v1/session", headers=headers)).status == 200
    assert (await client.delete("/v1/session", headers=headers)).status == 403
    headers["X-CSRF-Token"] = (await login.json())["csrf_token"]
    assert (await client.delete("/v1/session", headers=headers)).status == 204
    assert (await client.get("/v1/session", headers=headers)).status == 401


def test_a_session_is_valid_on_other_nodes_until_it_expires_or_is_revoked(store):
    _, cookie = Authenticator(store).open_session(store.create("admin"), "")
    assert Authenticator(store).check_cookie(cookie).token.name == "admin"
    secret, nonce, expires, signature = cookie.split(".")
    assert secret not in store.path.read_text()
    with pytest.raises(HttpError):
        Authenticator(store).check_cookie(f"{secret}.{nonce}.9{expires}.{signature}")
    with pytest.raises(HttpError):
        Authenticator(store, lambda: int(expires)).check_cookie(cookie)
    store.revoke("admin")
    store.create("admin")
    with pytest.raises(HttpError):
        Authenticator(store).check_cookie(cookie)


def test_a_token_expires(store):
    token = store.create("temporary", days=1)
    assert Authenticator(store).check_token(token, "")
    with pytest.raises(HttpError):
        Authenticator(store, lambda: time.time() + 86401).check_token(token, "")


@pytest.mark.parametrize("is_behind_proxy", [False, True])
async def test_wrong_tokens_lock_an_address_out_for_a_while(client, store, services, is_behind_proxy):
    async def send(token, address):
        return (await client.get("/v1/session", headers=bearer(token) | {"X-Forwarded-For": address})).status

    now, token = 0, store.create("admin")
    services.is_behind_proxy, services.authenticator = is_behind_proxy, Authenticator(store, lambda: now)
    assert {await send("wrong", "192.0.2.1") for _ in range(request_limits.LOGIN_FAILURES)} == {401}
    assert await send(token, "192.0.2.2, 192.0.2.1") == 429
    assert await send(token, "192.0.2.2") == (200 if is_behind_proxy else 429)
    now = request_limits.LOGIN_WINDOW_SECONDS
    assert await send(token, "192.0.2.1") == 200


async def test_a_damaged_token_file_refuses_all_tokens(client, store):
    headers = bearer(store.create("admin"))
    assert (await client.get("/v1/session", headers=headers)).status == 200
    store.path.write_text("{")
    assert (await client.get("/v1/session", headers=headers)).status == 503


@pytest.mark.filterwarnings("ignore:Sending a large body")
async def test_malformed_request_bodies_are_refused(client, store):
    headers = bearer(store.create("admin", write=True)) | {"Content-Type": "application/json"}
    wrong = ({"text": 1}, {"text": "\0"}, {"text": "\ud800"}, {"prune": "no"}, {"allow": ["all"]}, {"check": True})
    for body in (b"", b"\xff", b"[]", b"{}", b"[" * 100_000, *(json.dumps({"text": ""} | each) for each in wrong)):
        assert (await client.post("/v1/apply", data=body, headers=headers)).status == 400, body[:40]
    reply = await client.post("/v1/apply", data=b" " * (request_limits.BODY_BYTES + 1), headers=headers)
    assert reply.status == 413 and str(request_limits.BODY_BYTES) in (await reply.json())["message"]


async def test_the_number_of_event_streams_is_limited(client, store, monkeypatch):
    monkeypatch.setattr(request_limits, "EVENT_STREAMS", 1)
    monkeypatch.setattr("hashell.server.handlers.event_stream.HEARTBEAT_SECONDS", 0.05)
    headers = bearer(store.create("admin"))
    async with client.get("/v1/events", headers=headers) as first:
        assert b'"stale":true' in await first.content.readuntil(b"\n\n")
        assert (await (await client.get("/v1/events", headers=headers)).json())["error"] == "busy"


async def test_a_full_port_refuses_connections(client, url, monkeypatch):
    monkeypatch.setattr(request_limits, "CONNECTIONS", 1)
    await client.get("/health")
    async with aiohttp.ClientSession(url) as second:
        assert (await (await second.get("/health")).json())["error"] == "busy"


async def test_a_connection_without_a_request_is_closed(url, monkeypatch):
    monkeypatch.setattr(request_limits, "CLIENT_SECONDS", 0.05)
    reader, writer = await asyncio.open_connection("127.0.0.1", int(url.rpartition(":")[2]))
    assert await asyncio.wait_for(reader.read(), DEADLINE) == b""
    writer.close()
