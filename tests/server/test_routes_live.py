"""The HTTP API of a running server: changes, events, ACLs and secrets."""

import json
import os
import subprocess
import sys

import pytest

from hashell.client.sources import LiveSource
from hashell.deploy.tokens import edit_live_cib
from hashell.model.cib.revoked_tokens import identify_token
from hashell.server.access_tokens import hash_secret
from hashell.server.routes import ROUTES
from tests.server.harness import CONFIGURATION, served_cluster
from tests.support.patience import wait_until

SECRET, HIDDEN = "s3cr3t-value", "payroll"
SETUP = f"""{CONFIGURATION}
primitive vault ocf:pacemaker:Dummy params passwd={SECRET} fake="postgres://app:{SECRET}@db/app"
primitive {HIDDEN} ocf:pacemaker:Dummy
node 1: node1 attributes bmc_password={SECRET}
colocation together inf: {HIDDEN} web
role auditor read xpath:/cib deny tag:status
acl_target auditing auditor
role viewer read xpath:/cib
role webmaster read xpath:/cib write ref:web deny xpath:"//*[@id='{HIDDEN}' or @rsc='{HIDDEN}']" deny xpath://acls
acl_target viewing viewer
acl_target limited webmaster
property enable-acl=true
"""
READS = ("/v1/status", "/v1/why/web", "/v1/why/vault", "/v1/why/node1", "/v1/configuration", "/metrics")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with served_cluster(tmp_path_factory.mktemp("site"), 1, SETUP) as running:
        yield running


@pytest.fixture
def server(site):
    return site.serve()


def act(server, token, action, target, step="apply"):
    return server.request("POST", f"/v1/actions/{step}", {"action": action, "target": target}, token)


def read_until_event(stream, subject):
    """Return the messages up to the first event about `subject`."""
    messages = []
    for message in stream:
        messages.append(message)
        if message["event"] == "event" and message["data"]["subject"] == subject:
            return messages
    raise AssertionError("the stream ended")


def wait_for_check(server, path, status):
    wait_until(lambda: server.get(path).status == status, interval=0.1, timeout=90)


def test_checks_need_no_login_and_have_no_body(server):
    wait_for_check(server, "/resources/db/promoted", 200)
    expected = {
        "/health": 200,
        "/resources/db-clone/promoted": 200,
        "/resources/db/unpromoted": 503,
        "/resources/web/active": 200,
        "/resources/web/promoted": 503,
        "/resources/absent/active": 404,
    }
    for path, status in expected.items():
        wait_for_check(server, path, status)
        assert server.get(path).text == ""


def test_value_is_rewritten_or_refused(site, server):
    def post(settings):
        body = {"text": f"primitive exact ocf:pacemaker:Dummy {settings}"}
        return server.request("POST", "/v1/apply", body, site.admin_token)

    assert post("utilization memory=16G").json["diagnostics"][0]["reason"] == "invalid-value"
    clear = "meta target_role=Stopped op monitor interval=P1D"
    assert [post(clear).json["changed"] for _ in range(2)] == [True, False]
    shown = site.shell("configure", "show", "exact")
    assert "target-role=Stopped" in shown and "interval=86400s" in shown
    site.shell("configure", "delete", "exact")


def test_apply_follows_the_reviewed_plan_and_is_logged(site, server):
    def post(path, text, headers=(), **more):
        return server.request("POST", path, {"text": text, **more}, site.admin_token, headers)

    text = f"primitive mail ocf:pacemaker:Dummy params passwd={SECRET}"
    plan = post("/v1/plan", text)
    assert [change["id"] for change in plan.json["changes"]] == ["mail"] and SECRET not in plan.text
    reviewed = {"If-Match": plan.headers["ETag"]}
    other = post("/v1/apply", f"{text} fake=1", reviewed)
    assert other.status == 412 and other.json["plan"]["id"] != plan.json["id"]
    assert post("/v1/apply", text, {"If-Match": ""}).status == 400
    assert post("/v1/apply", text, reviewed).json["committed"]
    assert not post("/v1/apply", text).json["changed"]
    wait_for_check(server, "/resources/mail/active", 200)
    assert post("/v1/apply", f"{text} meta target-role=Stopped").status == 409
    assert post("/v1/apply", f"{text} meta target-role=Stopped", allow=["stop"]).status == 200
    assert not post("/v1/apply", text).json["changed"], "a file that omits the stop keeps it"
    assert post("/v1/apply", f"{text} \\\n").status == 422, "the text is cut off"
    log = server.log.read_text()
    records = [json.loads(line.partition(" audit ")[2]) for line in log.splitlines() if " audit " in line]
    assert ("admin", ["create mail"]) in [(record["token"], record.get("changes")) for record in records]
    assert SECRET not in log and site.admin_token not in log
    invalid = post("/v1/plan", "\nprimitiv x")
    assert (invalid.status, invalid.json["diagnostics"][0]["reason"]) == (422, "unknown-statement")
    assert act(server, site.admin_token, "stop", "absent").status == 404


def test_an_edit_keeps_secrets_and_needs_the_current_revision(site, server):
    body = server.get("/v1/configuration", site.admin_token).json
    body["text"] += "\ntag edited web\n"
    assert server.request("POST", "/v1/configuration/apply", body, site.admin_token).json["committed"]
    body["text"] += "tag again web\n"
    assert server.request("POST", "/v1/configuration/apply", body, site.admin_token).status == 409
    assert SECRET in (site.cluster.node_settings("node1").cib_dir / "cib.xml").read_text()


def test_the_second_change_of_a_password_is_a_conflict(site, server):
    def post(path, **body):
        return server.request("POST", f"/v1/{path}", body, site.admin_token)

    text = "primitive locker ocf:pacemaker:Dummy params passwd={} meta target-role=Stopped"
    assert post("apply", text=text.format("old")).json["committed"]
    shown = server.get("/v1/configuration", site.admin_token).json
    form = post("console/form", edits=[{"subject": "locker"}]).json
    plan = post("plan", text=text.format("second")).json
    assert plan["changes"][0]["secrets"] == ["passwd"]
    assert post("apply", text=text.format("first")).json["committed"]
    edit = {"subject": "locker", "revision": form["revision"], "values": [["passwd", "second"]]}
    assert post("console/draft/apply", edits=[edit]).status == 409
    assert post("configuration/apply", **shown).status == 409
    assert post("apply", text=text.format("second"), expect=plan["id"]).status == 412
    assert '"first"' in (site.cluster.node_settings("node1").cib_dir / "cib.xml").read_text()
    site.shell("configure", "delete", "locker")


def test_text_past_a_limit_is_refused(site, server):
    reply = server.request("POST", "/v1/plan", {"text": "tag t web\n" * 30_001}, site.admin_token)
    assert reply.status == 422 and "30,000 statements" in reply.text


def test_a_form_keeps_secrets_detects_a_conflict_and_names_its_author(site, server):
    def save(values):
        edit = {"subject": "vault", "revision": form.json["revision"], "values": list(values.items())}
        return server.request(
            "POST", "/v1/console/draft/apply", {"edits": [edit], "allow": ["restart"]}, site.admin_token
        )

    form = server.request("POST", "/v1/console/form", {"edits": [{"subject": "vault"}]}, site.admin_token)
    shown = {field["key"]: field["value"] for section in form.json["sections"] for field in section["fields"]}
    assert SECRET not in form.text and shown["passwd"] == "******"
    assert save({"fake": shown["fake"].replace("@db", "@db2")}).status == 422  # the mask no longer matches
    site.shell("configure", "property", "batch-limit=29")
    assert save(shown | {"description": "the safe"}).json["committed"]
    stored = site.shell("configure", "save", "xml", "vault", "-")
    assert stored.count(SECRET) == 2 and "******" not in stored and "the safe" in stored
    assert save({"description": "overwritten"}).status == 409
    wait_until(
        lambda: "by token admin" in server.get("/v1/console/timeline", site.reader_token).text, interval=0.1, timeout=90
    )
    assert SECRET not in server.get("/v1/console/timeline", site.reader_token).text


def test_deletions_rollbacks_and_tickets_give_no_token_more_power(site, server):
    bound = site.tokens.create("bound-writer", "limited", write=True)
    for action in ("delete", "rollback", "grant", "revoke"):
        assert {act(server, bound, action, "web", step).status for step in ("plan", "apply")} == {403}
    assert act(server, site.reader_token, "delete", "web", "plan").status == 403
    text = "primitive remote-copy ocf:pacemaker:Dummy\nrsc_ticket strict site-a: remote-copy loss-policy=fence"
    assert server.request("POST", "/v1/apply", {"text": text}, site.admin_token).status == 200
    assert [act(server, token, "revoke", "site-a").status for token in (site.admin_token, site.fence_token)] == [
        403,
        200,
    ]
    assert act(server, site.admin_token, "delete", "remote-copy").json["committed"]


def test_only_the_demo_has_power_switches(site, server):
    body = {"node": "node1", "on": False}
    assert server.request("POST", "/v1/console/demo/power", body, site.fence_token).status == 404


def test_events_resume_without_gaps_and_end_on_revocation(site, server):
    token = site.tokens.create("follower")
    with server.events(token) as stream:
        start = next(stream)["id"]
        act(server, site.admin_token, "stop", "vault")
        live = [each for each in read_until_event(stream, "vault") if each["event"] == "event"]
    with server.events(token, headers={"Last-Event-ID": start}) as stream:
        assert read_until_event(stream, "vault") == live
    with server.events(token, "?status=true", {"Last-Event-ID": "elsewhere-1"}) as stream:
        assert [next(stream)["event"] for _ in range(3)] == ["reset", "status", "heartbeat"]
        site.tokens.revoke("follower")
        act(server, site.admin_token, "start", "vault")
        list(stream)
    assert server.get("/v1/status", token).status == 401


def test_a_token_that_the_cib_lists_as_revoked_is_refused(site, server):
    secret, source = site.tokens.create("missed"), LiveSource(site.cluster.node_settings("node1"))
    assert server.get("/v1/status", secret).status == 200
    edit_live_cib(source, lambda listed: listed | {identify_token(hash_secret(secret))})
    wait_until(lambda: server.get("/v1/status", secret).status == 401, interval=0.1, timeout=90)
    edit_live_cib(source, lambda _: set())
    assert "revoked" not in site.shell("configure", "show") and server.get("/v1/status", secret).status == 401


def test_acls_hide_a_resource_on_every_route(site, server):
    token = site.tokens.create("limited", "limited", write=True)
    replies = [server.get(path, token) for path in READS]
    replies.append(act(server, token, "stop", "web", "plan"))
    text = "primitive web ocf:pacemaker:Dummy meta target-role=Stopped"
    # A plan would miss that the hidden resource stops too.
    assert "ACLs" in replies[-1].json["diagnostics"][-1]["text"]
    refusal = server.request("POST", "/v1/plan", {"text": text}, token)
    assert refusal.status == 403 and HIDDEN not in refusal.text
    assert HIDDEN in act(server, site.admin_token, "stop", "web", "plan").text
    with server.events(token, "?status=true") as stream:
        messages = [next(stream)]
        act(server, site.admin_token, "stop", HIDDEN)
        wait_for_check(server, f"/resources/{HIDDEN}/active", 503)
        replies.append(act(server, token, "stop", "web"))
        messages += read_until_event(stream, "web")
    assert HIDDEN not in str(messages)
    for reply in replies:
        assert reply.status == 200 and HIDDEN not in reply.text, reply.text
    hidden, absent = (server.get(f"/v1/why/{name}", token) for name in (HIDDEN, "absent"))
    assert hidden.text == absent.text.replace("absent", HIDDEN)
    assert {server.get(path, token).status for path in ("/v1/health", "/v1/console/health")} == {403}
    assert server.get(f"/v1/console/resources/{HIDDEN}", token).json == {"definitions": [], "constraints": []}
    assert HIDDEN not in server.get("/v1/console/resources/web", token).text
    assert server.request("POST", "/v1/console/form", {"edits": [{"subject": HIDDEN}]}, token).status == 404
    assert act(server, token, "fence", "node1", "plan").status == 403
    assert act(server, token, "stop", "vault").status == 403


def test_a_hidden_status_is_not_reported_as_an_outage(site, server):
    token = site.tokens.create("auditing", "auditing")
    status = server.get("/v1/status", token).json
    assert status["partial"] and {each["state"].lower() for each in status["nodes"] + status["resources"]} == {
        "unknown"
    }
    assert {server.get(path, token).status for path in ("/metrics", "/v1/why/web")} == {403}


def test_acls_limit_a_token_with_write_access(site, server):
    token = site.tokens.create("viewing", "viewing", write=True)
    assert HIDDEN in server.get("/v1/status", token).text
    for action, target in (("stop", "vault"), ("standby", "node1")):
        assert act(server, token, action, target).status == 403, action
    stranger = site.tokens.create("stranger", "stranger")
    assert {server.get(path, stranger).status for path in (*READS, "/v1/events")} == {403}


def test_disabling_acls_refuses_user_tokens_and_leaves_readers_read_only(site, server):
    token = site.tokens.create("bound", "viewing", write=True)
    site.shell("-F", "configure", "property", "enable-acl=false")
    assert act(server, token, "stop", "vault").json["error"] == "acls-disabled"
    wait_until(lambda: {server.get(path, token).status for path in READS} == {403}, interval=0.1, timeout=90)
    for path in (*READS, "/v1/health"):
        reply = server.get(path, site.reader_token)
        assert reply.status == 200 and SECRET not in reply.text, path
    for action, target in (("stop", "vault"), ("standby", "node1")):
        reply = act(server, site.reader_token, action, target, "plan")
        assert reply.status == 200 and SECRET not in reply.text
        assert act(server, site.reader_token, action, target).status == 403


def test_schemathesis_finds_no_server_error(site, server, tmp_path):
    """For a longer search, set HASHELL_ROUNDS."""
    rounds = os.environ.get("HASHELL_ROUNDS")
    (tmp_path / "schemathesis.toml").write_text(
        # 503 is the regular "no" of a check.
        '[[operations]]\ninclude-path-regex = "^/(health|resources)"\n'
        'checks.not_a_server_error.expected-statuses = ["200", "4xx", "503"]\n'
    )
    command = [
        *(sys.executable, "-m", "schemathesis.cli", "run", f"{server.url}/openapi.json", "--seed=1"),
        *("--header", f"Authorization: Bearer {site.admin_token}", f"--max-examples={rounds or 8}"),
        f"--phases={'coverage,fuzzing' if rounds else 'fuzzing'}",
        "--checks=not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance",
        *("--no-shrink", "--suppress-health-check=all"),
        *("--request-timeout=90", "--generation-with-security-parameters=false"),
    ]
    # The stream never ends. Wrong logins come last, because they lock the address out.
    skipped = ["--exclude-path=/v1/events", "--exclude-operation-id=post_v1_session"]
    runs = [(skipped, len(ROUTES) - 2), (["--include-operation-id=post_v1_session"], 1)]
    for selection, count in runs if rounds else runs[:1]:
        assert server.get("/v1/status", site.admin_token).status == 200
        done = subprocess.run([*command, *selection], cwd=tmp_path, capture_output=True, text=True)
        print(done.stdout, done.stderr)
        assert done.returncode == 0 and f"Tested: {count}" in done.stdout


def test_a_stopped_cluster_is_reported_and_sigterm_ends_streams(site):
    server = site.serve("node1", "--max-age", "3")
    with server.events(site.reader_token) as stream:
        site.kill_node("node1")
        assert any(each["event"] == "heartbeat" and each["data"]["stale"] for each in stream)
        for path in ("/health", "/resources/db/promoted", *READS):
            assert server.get(path, site.reader_token).status == 503
        server.process.terminate()
        list(stream)
    assert server.process.wait() == 0
