"""Forms for new objects fill in the agent's advised values and leave the rest to the cluster's defaults."""

from __future__ import annotations

import pytest

from hashell.authoring.forms.factory import form_of, new_form
from hashell.grammar.configuration import Configuration
from hashell.model.diagnostics import HashellError
from hashell.tui.draft.draft import put_statements
from tests.authoring.forms.desk import DESK, PARSER, configured

BASE = (
    "primitive a Dummy\nprimitive b Dummy\nprimitive power stonith:fence_ipmilan ip=192.0.2.1\n"
    "rsc_template vm VirtualDomain config=/x op start timeout=90s\nrole operators read cib"
)


def _made(what: str, values: dict[str, str]) -> Configuration:
    config = configured(BASE)
    form = new_form(config, DESK, what)
    put_statements(config, PARSER.parse_text(form.statement(values)).check(), form.subject)
    return config


@pytest.mark.parametrize(
    ("what", "values", "ident", "text"),
    [
        (
            "ocf:heartbeat:IPaddr2",
            {"ip": "192.0.2.9", "cidr_netmask": "24"},
            "ipaddr2",
            "primitive ipaddr2 IPaddr2 params ip=192.0.2.9 cidr_netmask=24 op start interval=0s timeout=20s "
            "op stop interval=0s timeout=20s op monitor interval=10s timeout=20s",
        ),
        (
            "ocf:linbit:drbd",
            {"id": "disk", "drbd_resource": "r0", "op promote.timeout": ""},
            "disk",
            "primitive disk ocf:linbit:drbd params drbd_resource=r0 op start interval=0s timeout=240s "
            "op stop interval=0s timeout=100s op monitor interval=20s timeout=20s role=Unpromoted "
            "op monitor interval=10s timeout=20s role=Promoted op promote interval=0s "
            "op demote interval=0s timeout=90s",
        ),
        ("@vm", {"id": "mail", "name": ""}, "mail", "primitive mail @vm"),
        ("group", {"id": "g", "members": "b a", "meta.priority": "5"}, "g", "group g b a meta priority=5"),
        ("clone", {"id": "c", "resource": "a", "meta.interleave": "true"}, "c", "clone c a meta interleave=true"),
        ("tag", {"id": "t", "members": "a b"}, "t", "tag t a b"),
        ("node", {"id": "db-1"}, "db-1", "node db-1"),
        ("node", {"id": "db-1", "attributes.new": "rack=3"}, "db-1", "node db-1 attributes rack=3"),
        (
            "bundle",
            {
                "id": "web",
                "containers.image": "x:1",
                "containers.program": "docker",
                "network.port-mapping": "port=80",
                "storage.storage-mapping": "source-dir=/s target-dir=/t",
                "resource": "a",
            },
            "web",
            'bundle web docker image="x:1" network port-mapping port=80 storage storage-mapping source-dir="/s" '
            'target-dir="/t" primitive a',
        ),
        (
            "alert",
            {"id": "m", "path": "/m", "recipient": "me", "events": "nodes fencing", "meta.timeout": "5s"},
            "m",
            'alert m "/m" meta timeout=5s select nodes fencing to me',
        ),
        ("role", {"id": "r", "right 1": "write meta:a:target-role"}, "r", "role r write meta:a:target-role"),
        ("user", {"id": "alice", "roles": "operators"}, "alice", "acl_target alice operators"),
        ("group of users", {"id": "wheel", "roles": "operators"}, "wheel", "acl_group wheel operators"),
        ("rsc_defaults", {"priority": "1"}, "rsc-options", "rsc_defaults rsc-options: priority=1"),
        ("op_defaults", {"timeout": "30s"}, "op-options", "op_defaults op-options: timeout=30s"),
        (
            "fencing_topology",
            {"levels.node1": "power", "levels.node2": "power"},
            "fencing_topology",
            "fencing_topology node1: power node2: power",
        ),
        (
            "node node2",
            {"attributes.standby": "on", "attributes.new": "rack=3", "utilization.capacity": "cpu=8"},
            "node2",
            "node 2: node2 attributes standby=on rack=3 utilization cpu=8",
        ),
    ],
)
def test_form_values_create_the_expected_object(what: str, values: dict[str, str], ident: str, text: str) -> None:
    config = _made(what, values)
    shown = " ".join(config.text_of(config.get(ident), one_line=True).split())
    assert shown.replace('"me"', "me") == text


@pytest.mark.parametrize(("value", "stored"), [("77", ["77", "77"]), ("", [])])
def test_property_form_changes_both_names_of_a_renamed_option(value: str, stored: list[str]) -> None:
    config = configured()
    put_statements(config, PARSER.parse_text("property stonith-timeout=11 fencing-timeout=22").check(), "")
    form = new_form(config, DESK, "property")
    assert form.values["stonith-timeout"] == "22"
    put_statements(config, PARSER.parse_text(form.statement({"stonith-timeout": value})).check(), form.subject)
    assert config.get(form.subject).xpath("nvpair[contains(@name, '-timeout')]/@value") == stored


def test_property_form_edits_the_existing_cluster_options() -> None:
    config = configured()
    form = new_form(config, DESK, "property")
    assert form.subject == "cib-bootstrap-options" and form.values["stonith-enabled"] == "false"
    put_statements(config, PARSER.parse_text(form.statement({"stonith-enabled": ""})).check(), form.subject)
    assert config.get(form.subject).find("nvpair[@name='stonith-enabled']") is None


@pytest.mark.parametrize(
    ("what", "values", "said"),
    [
        ("IPaddr2", {}, "ip is missing"),
        ("IPaddr2", {"ip": "192.0.2.999"}, "ip cannot be '192.0.2.999'"),
        ("IPaddr2", {"ip": "192.0.2.9", "cidr_netmask": "abc"}, "cidr_netmask cannot be 'abc'"),
        ("IPaddr2", {"ip": "192.0.2.9", "id": "a"}, "a already exists"),
        ("IPaddr2", {"ip": "192.0.2.9", "op start.timeout": "soon"}, "timeout cannot be 'soon'"),
        ("ocf:hashell:webserver", {"port": "99999"}, "port cannot be '99999': expected a number from 1 to 65535"),
        ("group", {"members": "a nosuch"}, "members cannot be 'nosuch'"),
        ("group", {"members": "a a"}, "members has a twice"),
        ("role", {"right 1": "write it all"}, "role: expected"),
        ("tag", {}, "members is missing"),
        ("node", {"id": "node1"}, "node1 already exists"),
    ],
)
def test_invalid_or_missing_value_gives_a_diagnostic(what: str, values: dict[str, str], said: str) -> None:
    with pytest.raises(HashellError) as caught:
        new_form(configured(BASE), DESK, what).statement(values)
    assert said in " ".join(diagnostic.text() for diagnostic in caught.value.diagnostics)


@pytest.mark.parametrize("what", ["nosuch", "ocf:heartbeat:nosuch", "wizard:nosuch", "@nosuch"])
def test_unknown_agent_wizard_or_template_has_no_form(what: str) -> None:
    with pytest.raises(HashellError):
        new_form(configured(), DESK, what)


def test_an_edit_keeps_rules_references_and_further_sets() -> None:
    text = (
        "primitive a Dummy params rule #uname eq node1 fake=1 params fake=2 state=/s op monitor interval=10s\n"
        "primitive b Dummy params $id-ref=a-instance_attributes-0"
    )
    config = configured(text)
    form = form_of(config, DESK, "a")
    assert form.values["fake"] == "2", "what always holds is what the form is about"
    put_statements(config, PARSER.parse_text(form.statement({"fake": "3"})).check(), "a")
    pairs = [pair.get("value") for pair in config.get("a").iterfind("instance_attributes/nvpair")]
    assert pairs == ["1", "3", "/s"] and config.get("a").find("instance_attributes/rule") is not None
    put_statements(config, PARSER.parse_text(form_of(config, DESK, "b").statement({"fake": "4"})).check(), "b")
    assert config.get("b").find("instance_attributes[@id-ref]") is not None


def test_clearing_an_interval_removes_the_operation_and_a_timeout_adds_one() -> None:
    config = configured("primitive a Dummy op monitor interval=10s timeout=20s op start interval=0s timeout=30s")
    form = form_of(config, DESK, "a")
    assert "monitor" not in form.statement({"op monitor.interval": ""})
    assert "op stop interval=0s timeout=60s" in form.statement({"op stop.timeout": "60s"})


def test_edit_form_shows_the_same_main_fields_as_the_new_form() -> None:
    form = new_form(configured(), DESK, "ocf:heartbeat:Delay")
    config = configured(form.statement({"id": "wait", "startdelay": "5"}))
    assert {"startdelay", "stopdelay"} <= {field.name for field in form_of(config, DESK, "wait").fields if field.first}


def test_field_defaults_follow_the_clusters_resource_defaults() -> None:
    config = configured(BASE + "\nrsc_defaults resource-stickiness=100")
    for what in ("ocf:heartbeat:IPaddr2", "group"):
        fields = {field.name: field for field in new_form(config, DESK, what).fields}
        assert fields["resource-stickiness"].default == "100" and fields["priority"].default == "0"


def test_new_server_listens_on_an_unused_virtual_ip() -> None:
    config = configured("primitive vip IPaddr2 params ip=192.0.2.9")
    form = new_form(config, DESK, "ocf:hashell:webserver")
    assert "listenaddress=192.0.2.9" in form.statement(form.values)
    taken = "\nprimitive web ocf:hashell:webserver params listenaddress=192.0.2.9"
    second = new_form(configured("primitive vip IPaddr2 params ip=192.0.2.9" + taken), DESK, "ocf:hashell:webserver")
    assert "listenaddress" not in second.statement(second.values)
    alone = new_form(configured(), DESK, "ocf:hashell:webserver")
    assert "listenaddress" not in alone.statement(alone.values)


@pytest.mark.parametrize("name", ["standby", "maintenance"])
def test_node_standby_and_maintenance_accept_only_booleans(name: str) -> None:
    form = new_form(configured(BASE), DESK, "node")
    assert f"{name}=on" in form.statement({"id": "n9", f"attributes.{name}": "on"})
    with pytest.raises(HashellError, match=f"{name} cannot be '3'"):
        form.statement({"id": "n9", f"attributes.{name}": "3"})


def test_role_form_explains_that_deny_overrides() -> None:
    assert "deny overrides" in new_form(configured(BASE), DESK, "role").about


def test_inherited_parameters_are_defaults_with_secrets_redacted() -> None:
    config = configured("rsc_template ipmi stonith:fence_ipmilan params username=admin password=hunter2")
    defaults = {field.name: field.default for field in new_form(config, DESK, "@ipmi").fields}
    assert (defaults["username"], defaults["password"]) == ("admin", "******")
