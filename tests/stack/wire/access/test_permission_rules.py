"""The permission table covers every request of every daemon, and all daemons consult it."""

from __future__ import annotations

import ast
import asyncio
import uuid
from collections.abc import Sequence
from pathlib import Path

import pytest
from lxml import etree

import hashell.stack
from hashell.model.cib.acl import Place, Step, may_write
from hashell.model.cib_requests.processing import OPERATIONS
from hashell.settings import NodeSettings
from hashell.stack.attrd.state_machine import AttrdCore
from hashell.stack.crmd.controller import Controller
from hashell.stack.crmd.messages import _INPUTS
from hashell.stack.lrmd.state_machine import Executor
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.supervisor.pacemakerd import PacemakerdService
from hashell.stack.wire.access import permission_rules as access
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import RESERVED, AllowedUsers, Verdict
from hashell.stack.wire.access.permission_table import TABLE, find_access_entry
from hashell.stack.wire.corosync import cfg, cmap, cpg, quorum, votequorum
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from hashell.stack.wire.stonithd.client import CHECK_STOP, WITHDRAW


def handled(service: str) -> set[str]:
    """Return the requests in a daemon's dispatch tables."""
    if service == "cib":
        return {name for name, _kind in OPERATIONS} | {"register", "cib_notify"}
    if service == "crmd":
        return {
            *Controller(1, "n", lambda: (0, 0), str).router.handlers,
            *(task for task, _to in _INPUTS),
            "vote",
            "no-vote",
        }
    if service == "attrd":
        return set(AttrdCore("n", "1", lambda: (0, 0))._handlers)
    if service == "stonith-ng":
        fencer = Fencer("n")
        return {
            *fencer._handlers,
            *fencer._peer_handlers,
            "register",
            "st_notify",
            "rm_node_cache",
            CHECK_STOP,
            WITHDRAW,
        }
    if service == "lrmd":
        return {*Executor()._handlers, "register", "lrmd_check"}
    if service == "pacemakerd":
        return set(PacemakerdService.HANDLERS)
    if service == "pengine":
        return {"pe_calc"}
    module = {"cmap": cmap, "cfg": cfg, "cpg": cpg, "quorum": quorum, "votequorum": votequorum}[service]
    return {kind.__name__ for kind in module.CODEC.requests.kinds.values()}


@pytest.mark.parametrize("service", TABLE)
def test_every_request_of_a_daemon_is_in_the_table(service: str) -> None:
    names = [found.name for found in TABLE[service]]
    extra = {
        "response",
        "Join a daemon's group",
        "st_execute, other actions",
        "st_fence_history, cleanup",
        *(f"update of {name}" for name in RESERVED),
    }
    assert sorted(names) == sorted(handled(service) | (extra & set(names)))


def test_every_server_has_a_gate() -> None:
    """Every server checks its requests against the permission table."""
    folder = Path(hashell.stack.__file__).parent
    calls = [
        (path.name, {word.arg for word in node.keywords})
        for path in folder.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "PacemakerServer"
    ]
    assert calls and all("gate" in words for _path, words in calls), calls


@pytest.mark.parametrize(
    ("who", "root", "admitted", "member"),
    [
        (AllowedUsers.MEMBERS, Verdict.GRANTED, Verdict.GRANTED, Verdict.GRANTED),
        (AllowedUsers.RULES, Verdict.GRANTED, Verdict.ASK, Verdict.ASK),
        (AllowedUsers.ADMITTED, Verdict.GRANTED, Verdict.GRANTED, Verdict.DENIED),
        (AllowedUsers.CLUSTER, Verdict.GRANTED, Verdict.DENIED, Verdict.DENIED),
        (AllowedUsers.DAEMONS, Verdict.DENIED, Verdict.DENIED, Verdict.DENIED),
    ],
)
def test_verdict_depends_on_the_entry_and_the_clients_privileges(
    who: AllowedUsers, root: Verdict, admitted: Verdict, member: Verdict
) -> None:
    found = access.AccessEntry("x", who, "")
    assert access.decide_access(found, privileged=True) is root
    assert access.decide_access(found, privileged=False, admitted=True) is admitted
    assert access.decide_access(found, privileged=False) is member
    assert access.decide_access(None, privileged=True) is Verdict.UNKNOWN


def op(task: str, *, to: str = "", on: str = "", resource: str = "r", system: str = "crmd", extra: str = "") -> str:
    where = f' on_node="{on}"' if on else ""
    return (
        f'<message t="crmd" crm_task="{task}" crm_sys_to="{system}" {f"crm_host_to={to!r}" if to else ""} {extra}>'
        f'<crm_xml><rsc_op{where}><primitive id="{resource}"/></rsc_op></crm_xml></message>'
    )


@pytest.mark.parametrize(
    ("service", "text", "name"),
    [
        ("crmd", op("lrm_invoke"), "lrm_invoke"),
        ("crmd", op("lrm_invoke", system="lrmd"), "lrm_invoke"),
        ("crmd", op("lrm_invoke", system="tengine"), "response"),
        ("crmd", op("ping", system="dc"), "ping"),
        ("crmd", op("ping", extra='subt="response"'), "response"),
        ("crmd", op("ping", system="3695-some-client"), "response"),
        ("attrd", '<x task="update" attr_name="a"/>', "update"),
        ("attrd", '<x task="update" attr_name="shutdown"/>', "update of shutdown"),
        ("attrd", '<x task="update"><op attr_name="a"/><op attr_name="shutdown"/></x>', "update of shutdown"),
        ("attrd", '<x task="update-both" attr_name="#attrd-protocol"/>', "update of #attrd-protocol"),
        ("attrd", '<x task="query" attr_name="shutdown"/>', "query"),
        ("stonith-ng", '<x st_op="st_execute"><y><d st_device_id="f" st_device_action="list"/></y></x>', "st_execute"),
        ("stonith-ng", '<x st_op="st_execute"><y><d st_device_id="f"/></y></x>', "st_execute"),
        (
            "stonith-ng",
            '<x st_op="st_execute"><y><d st_device_id="f" st_device_action="off"/></y></x>',
            "st_execute, other actions",
        ),
        (
            "stonith-ng",
            '<x st_op="st_execute"><y><d st_device_id="f" st_device_action="diag"/></y></x>',
            "st_execute, other actions",
        ),
        ("stonith-ng", '<x st_op="st_fence_history" st_callopt="4096"/>', "st_fence_history"),
        ("stonith-ng", '<x st_op="st_fence_history" st_callopt="524304"/>', "st_fence_history, cleanup"),
        ("stonith-ng", '<message crm_task="rm_node_cache"/>', "rm_node_cache"),
    ],
)
def test_request_is_classified_under_its_table_entry(service: str, text: str, name: str) -> None:
    assert access.classify_request(service, etree.fromstring(text)) == name
    assert find_access_entry(service, name) is not None


CIB = etree.fromstring("""<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<acls><acl_role id="all"><acl_permission id="a" kind="read" xpath="/cib"/><acl_permission id="b" kind="write"
xpath="/cib/status"/></acl_role><acl_role id="r"><acl_permission id="c" kind="read" xpath="/cib"/><acl_permission id="d"
kind="write" reference="r"/></acl_role><acl_role id="one"><acl_permission id="e" kind="write"
xpath="//node_state[@uname='n1']"/></acl_role><acl_role id="look"><acl_permission id="f" kind="read" xpath="/cib"/>
</acl_role><acl_target id="operator"><role id="all"/></acl_target><acl_target id="owner"><role id="r"/></acl_target>
<acl_target id="local"><role id="one"/></acl_target><acl_target id="reader"><role id="look"/></acl_target></acls>
</configuration><status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources><lrm_resource id="r"/><lrm_resource
id="s"/></lrm_resources></lrm></node_state><node_state id="2" uname="n2"/></status></cib>""")


@pytest.mark.parametrize(
    ("service", "text", "may"),
    [
        ("crmd", op("lrm_delete", to="n1", on="n1"), "operator owner local"),
        ("crmd", op("lrm_delete", to="n1", on="n1", resource="s"), "operator local"),
        ("crmd", op("lrm_delete", to="n2", on="n2"), "operator owner"),
        ("crmd", op("lrm_delete", to="n1", on="n2"), "operator owner"),
        ("crmd", op("lrm_fail", to="n2", on="n1"), "operator owner"),
        ("crmd", op("lrm_fail"), "operator owner local"),
        ("crmd", op("lrm_fail", to="n1", system="dc"), "operator owner"),
        ("crmd", op("lrm_delete", on="x' or '1'='1", resource="r'] | //acls[''='"), "operator"),
        ("crmd", '<m crm_task="probe_again" crm_host_to="n1"/>', "operator local"),
        ("crmd", '<m crm_task="probe_again"/>', "operator"),
        ("crmd", '<m crm_task="probe_again" crm_host_to="n2"><crm_xml><d on_node="n1"/></crm_xml></m>', "operator"),
        ("crmd", '<m crm_task="rm_node_cache" uname="n1"/>', ""),
        ("attrd", '<x task="update" attr_name="a" attr_host="n1"/>', "operator local"),
        ("attrd", '<x task="update" attr_name="a"/>', "operator local"),
        ("attrd", '<x task="update" attr_name="a" attr_host=""/>', "operator"),
        (
            "attrd",
            '<x task="update" attr_host="n1"><op attr_name="a"/><op attr_name="a" attr_host="n2"/></x>',
            "operator",
        ),
        ("attrd", '<x task="clear-failure" attr_resource="r" attr_host="n1"/>', "operator owner local"),
        ("attrd", '<x task="clear-failure" attr_resource="r"/>', "operator owner"),
        ("attrd", '<x task="clear-failure"/>', "operator"),
        ("attrd", '<x task="refresh"/>', "operator"),
        ("attrd", '<x task="peer-remove" attr_host="n1"/>', ""),
        ("stonith-ng", '<x st_op="st_fence"><y><d st_target="n1"/></y></x>', "operator local"),
        ("stonith-ng", '<x st_op="st_fence" st_target="n1"><y><d st_target="n2"/></y></x>', "operator"),
        ("stonith-ng", '<x st_op="st_fence" st_callopt="512"><y><d st_target="1"/></y></x>', "operator local"),
        ("cib", '<x cib_op="cib_sync"/>', ""),
    ],
)
def test_acls_allow_only_users_who_may_write_the_affected_paths(service: str, text: str, may: str) -> None:
    places = access.list_affected_paths(service, etree.fromstring(text), "n1")
    users = ("operator", "owner", "local", "reader")
    allowed = [user for user in users if all(may_write(CIB, user, (), place) for place in places)]
    assert places and allowed == may.split()


def test_attribute_pattern_needs_permission_for_any_attribute() -> None:
    """This holds even if the request also names an attribute that the user may write."""
    for text in (
        '<x task="update" attr_name="a" attr_regex="." attr_host="n1"/>',
        '<x task="update" attr_regex="." attr_host="n1"><op attr_name="a"/></x>',
    ):
        (place,) = access.list_affected_paths("attrd", etree.fromstring(text), "n1")
        assert place[-1] == Step("nvpair", "name", None)


def test_cib_requests_have_no_affected_paths_because_the_cib_manager_checks_them() -> None:
    assert access.list_affected_paths("cib", etree.fromstring('<x cib_op="cib_modify"/>'), "n1") == []


def test_daemon_only_attributes_are_stripped_from_client_messages() -> None:
    text = (
        '<cib_command t="cib" cib_op="cib_commit_transact" cib_callid="3" cib_callopt="0" cib_update="true" '
        'cib_isreplyto="n1"><cib_calldata><cib_transaction><cib_command cib_op="cib_modify" cib_update="true">'
        '<cib_calldata><node cib_update="true"/></cib_calldata></cib_command></cib_transaction></cib_calldata>'
        "</cib_command>"
    )
    element = etree.fromstring(text)
    access.strip_daemon_attributes("cib", element)
    assert set(element.attrib) == {"t", "cib_op", "cib_callid", "cib_callopt"}
    assert [dict(inner.attrib) for inner in element.iter("cib_command")][1] == {"cib_op": "cib_modify"}
    assert element.find(".//node").get("cib_update") == "true", "what is written is the user's"
    element = etree.fromstring('<x task="update" attr_name="a" crm_task="vote" confirm="1" attr_writer="3"/>')
    access.strip_daemon_attributes("attrd", element)
    assert set(element.attrib) == {"task", "attr_name"}


def test_attributes_are_stripped_regardless_of_element_names() -> None:
    part = '<cib_calldata><cib_transaction><y cib_op="cib_modify" cib_update="true"/></cib_transaction></cib_calldata>'
    element = etree.fromstring(f'<x cib_op="cib_commit_transact" cib_update="true" cib_copy="1">{part}</x>')
    access.strip_daemon_attributes("cib", element)
    assert [set(each.attrib) for each in element.iter("x", "y")] == [{"cib_op"}, {"cib_op"}]


@pytest.mark.parametrize("options", ["524288", "+524288", " 524288", "524288x", "000000000000524288"])
def test_options_are_read_as_the_fencer_reads_them(options: str) -> None:
    element = etree.Element("x", st_op="st_fence_history", st_callopt=options)
    assert access.classify_request("stonith-ng", element) == "st_fence_history, cleanup"


class Served:
    """A server for clients that are subject to ACLs. The test decides when and how the ACL check ends."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(PacemakerServer, "is_privileged", lambda _self, _uid: False)
        monkeypatch.setattr(PacemakerServer, "_authorise", lambda _self, _who: 0)
        self.settings = NodeSettings(ipc_prefix=f"t{uuid.uuid4().hex[:6]}-", user="", embedded=True)
        self.done: list[str] = []
        self.answer: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        gate = Gate("attrd", self.permit, lambda: "n1")
        self.server = PacemakerServer(
            self.settings,
            "attrd",
            on_request=lambda client, request: self.note(client, request, "did"),
            on_refused=lambda client, request, verdict: self.note(client, request, verdict.name),
            gate=gate,
        )

    async def permit(self, _user: str, _places: Sequence[Place]) -> bool:
        return await self.answer

    def note(self, client: Client, request: Request, what: str) -> None:
        self.done.append(f"{what} {request.element.get('task')}")
        client.ack(request, 0)


@pytest.mark.parametrize("allowed", [True, False])
async def test_requests_keep_their_order_during_an_acl_check(monkeypatch: pytest.MonkeyPatch, allowed: bool) -> None:
    served = Served(monkeypatch)
    await served.server.start()
    client = PacemakerClient(served.settings, "attrd")
    await client.connect()
    client.send('<x task="query"/>')
    client.send('<x task="update" attr_name="a"/>')
    client.send('<x task="dance"/>')
    last = asyncio.ensure_future(client.request('<x task="query"/>'))
    async with asyncio.timeout(20):
        while served.done != ["did query"]:
            await asyncio.sleep(0.005)
        served.answer.set_result(allowed)
        await last
    assert served.done == ["did query", "did update" if allowed else "DENIED update", "UNKNOWN dance", "did query"]
    await client.close()
    await served.server.close()
