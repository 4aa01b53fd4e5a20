"""Schema and semantic checks before a commit, and which findings block it."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.grammar.agent_metadata import AgentInfo, Parameter, find_similar_agent
from hashell.grammar.checks.exact_values import judge_values, rewrite_values
from hashell.grammar.checks.objects import check
from hashell.grammar.checks.schema_rules import find_schema_errors
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.model.agent_metadata import Action

PARSER = CrmParser()
CIB = """<cib validate-with="{schema}" epoch="1" admin_epoch="0" num_updates="0">
<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes>
<node id="1" uname="node1"/></nodes><resources/><constraints/></configuration><status/></cib>"""


class Agents:
    """An agent source with only ocf:test:Thing, which has a required and a unique parameter.

    With `logs_in`, it has a second required parameter, whose former name is `login`.
    """

    def __init__(self, logs_in: bool = False, holders: list[str] | None = None) -> None:
        self.logs_in = logs_in
        self.found = holders

    def providers(self, agent: str) -> list[str]:
        return ["test"] if agent == "Thing" else []

    def info(self, standard: str, provider: str, agent: str) -> AgentInfo | None:
        if agent != "Thing":
            return None
        parameters = {
            "ip": Parameter("ip", True, True),
            "nic_name": Parameter("nic_name"),
            "host": Parameter("host", unique=True, group="at"),
            "door": Parameter("door", unique=True, default="80", group="at"),
            "user": Parameter("user", True, former="login") if self.logs_in else Parameter("user"),
            "login": Parameter("login"),
            "port": Parameter("port", kind="integer", default="80"),
            "depth": Parameter("depth", kind="integer"),
            "damp": Parameter("damp", kind="integer", default="x"),
            "quick": Parameter("quick", kind="boolean", default="true"),
            "how": Parameter("how", kind="select", default="a", choices=("a", "b")),
        }
        return AgentInfo(
            parameters, (Action(name="start", timeout="20s"), Action(name="monitor", timeout="20s", interval="10s"))
        )

    def near(self, standard: str, agent: str) -> str:
        return find_similar_agent(
            standard, agent, ["ocf:heartbeat:IPaddr2", "ocf:pacemaker:Dummy", "stonith:fence_apc"]
        )

    def holders(self, standard: str, provider: str, agent: str) -> list[str] | None:
        return self.found

    def has_network(self, address: str) -> bool | None:
        return None

    def owner_of(self, address: str) -> str:
        return ""


def findings(text: str, schema: str = "pacemaker-4.0", agents: Agents | None = None) -> list[str]:
    config = Configuration(etree.fromstring(CIB.format(schema=schema)), agents or Agents(), PARSER)
    before = config.root
    apply_statements(config, PARSER.parse_text(text).check(), Mode.UPDATE)
    rewrite_values(before, config)
    errors, warnings = find_schema_errors(config)
    errors += judge_values(before, config.root)
    return [str(d) for d in (*errors, *warnings, *check(config, config.objects()))]


def test_clean_configuration_has_no_findings() -> None:
    assert (
        findings(
            "primitive p Thing params ip=1 nic-name=x op monitor interval=10s timeout=20s\n"
            "location l p 10: node1\nrsc_defaults resource-stickiness=1"
        )
        == []
    )


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (
            "op monitor interval=abc",
            "error: p: interval of its monitor operation cannot be 'abc' (expected a duration such as",
        ),
        ("op monitor interval=10s timeout=soon", "error: p: timeout of its monitor operation cannot be 'soon'"),
        ("op start interval=0 start-delay=later", "start-delay of its start operation cannot be 'later'"),
        ("op monitor interval=10s enabled=maybe", "enabled cannot be 'maybe' (expected true or false)"),
        ("op monitor interval=10s record-pending=2", "record-pending cannot be '2'"),
        ("op monitor interval=10s interval-origin=noon", "interval-origin of its monitor operation cannot be 'noon'"),
        ("op monitor interval=10s op_meta enabled=maybe", "enabled of its monitor operation cannot be 'maybe'"),
        ("op monitor interval=10s op_meta on-fail=perhaps", "on-fail of its monitor operation cannot be 'perhaps'"),
        (
            "meta target-role=Foo",
            "error: p: target-role cannot be 'Foo' (expected Started, Stopped, Promoted or Unpromoted)",
        ),
        ("meta is-managed=hm", "error: p: is-managed cannot be 'hm'"),
        ("meta migration-threshold=few", "error: p: migration-threshold cannot be 'few'"),
        (
            "meta resource-stickiness=high",
            "error: p: resource-stickiness cannot be 'high' (expected an integer or INFINITY",
        ),
        ("meta failure-timeout=never", "error: p: failure-timeout cannot be 'never'"),
        ("meta fencing-lease=auto", "error: p: fencing-lease cannot be 'auto'"),
        ("meta multiple-active=both", "error: p: multiple-active cannot be 'both'"),
        ("port=80a", "error: p: parameter port cannot be '80a' (the agent expects an integer)"),
        ("depth=deep", "warning: p: parameter depth is 'deep', which may not work"),
        ("quick=maybe", "warning: p: parameter quick is 'maybe', which may not work"),
        ("how=c", "error: p: parameter how cannot be 'c' (expected a or b)"),
    ],
)
def test_invalid_value_is_reported_once(words: str, message: str) -> None:
    found = findings(f"primitive p Thing ip=1 {words}")
    assert len([f for f in found if message in f]) == 1, found


@pytest.mark.parametrize(
    "text",
    [
        "op monitor interval=PT10S timeout=1min start-delay=500ms enabled=false on-fail=fence role=Promoted",
        "op monitor interval=10 timeout=20 interval-origin='2026-01-31 02:00:00' record-pending=1",
        "meta target-role=master is-managed=off resource-stickiness=-INFINITY migration-threshold=3 "
        "failure-timeout=P1W fencing-lease=yes",
        "port=0x50 depth='80,443' quick=YES how=b",
        "port=lrm:// depth=5s",
        "port=$PORT depth=512M",
        "damp=soon",
    ],
)
def test_valid_value_is_accepted(text: str) -> None:
    assert not [f for f in findings(f"primitive p Thing ip=1 {text}") if "cannot be" in f]


def test_invalid_values_in_defaults_and_containers_are_reported() -> None:
    found = findings(
        "primitive p Thing ip=1\nclone c p meta clone-max=all\nrsc_defaults priority=high\nop_defaults timeout=soon"
    )
    for wanted in ("c: clone-max cannot be 'all'", "priority cannot be 'high'", "timeout cannot be 'soon'"):
        assert any(wanted in f for f in found), found


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("primitive p Thing", 'error: p: required parameter "ip" not defined'),
        ("primitive p Thing params ip=1 zz=2", 'error: p: parameter "zz" is not known'),
        ("primitive p Other", "error: p: ocf:heartbeat:Other: no such resource agent"),
        ("primitive p Thing params ip=1 op frob interval=1s", "error: p: action 'frob' is not in the metadata"),
        ("primitive p Thing params ip=1 op start timeout=1s", "warning: p: timeout too short for start 1s"),
        (
            "primitive p Thing params ip=1 op monitor interval=1s timout=30",
            "'timout' is ignored (did you mean 'timeout'?)",
        ),
        ("primitive p Thing params ip=1 op monitor timeout=30s", "error: p: the monitor operation has no interval"),
        ("primitive p Thing params ip=1 op monitor interval=1s timeout=20s on-fail=maybe", "on-fail cannot be 'maybe'"),
        ("primitive p Thing params ip=1 meta foo=1", "warning: p: unknown attribute 'foo'"),
        ("primitive p @nosuch", "error: p: nosuch: no such resource template"),
        ("primitive p Thing params ip=1\nlocation l p 1: elsewhere", "warning: l: referenced node elsewhere"),
        ("primitive p Thing params ip=1\nlocation l p rule 1: #uname EQ node1", "is 'EQ'"),
        ("primitive p Thing params ip=1\nprimitive q Thing params ip=1", "p and q have ip=1, which the agent requires"),
        (
            "primitive p Thing params ip=1 host=a\nprimitive q Thing params ip=2 host=a door=80",
            "have host=a, door=80, which the agent requires",
        ),
        ("location l /x(/ 1: node1", "not a valid regular expression"),
        ("property stonith-enabled=true", "no fencing device"),
        ("property no-quorum-policy=maybe", "no-quorum-policy cannot be 'maybe'"),
        ("property fencing-lease=off", "fencing-lease cannot be 'off'"),
        ("primitive p Thing params ip=1\nfencing_topology node1: p", "p not a stonith resource"),
        ("primitive p IPadr2", "installed here (did you mean 'ocf:heartbeat:IPaddr2'?)"),
        ("primitive p fence_acp", "installed here (did you mean 'stonith:fence_apc'?)"),
        ("primitive p systemd:IPaddr2", "installed here (`ra list ocf` shows the agents"),
    ],
)
def test_faulty_configuration_gives_the_expected_finding(text: str, message: str) -> None:
    assert any(message in f for f in findings(text)), findings(text)


@pytest.mark.parametrize(("given", "found"), [("user=u", []), ("login=u", []), ("", ["user"])])
def test_former_name_satisfies_a_required_parameter(given: str, found: list[str]) -> None:
    told = findings(f"primitive p Thing params ip=1 {given}", agents=Agents(logs_in=True))
    assert [name for name in ("user", "login") if any(f'required parameter "{name}"' in line for line in told)] == found


@pytest.mark.parametrize(
    ("holders", "told"),
    [
        (None, "error: p: ocf:heartbeat:Other: no such resource agent is installed here"),
        (
            [],
            "error: p: ocf:heartbeat:Other is not installed on any node (apt-get install resource-agents on every node",
        ),
        (["node2"], "warning: p: ocf:heartbeat:Other is not installed here, but on node2"),
    ],
)
def test_missing_agent_is_reported(holders: list[str] | None, told: str) -> None:
    (found,) = findings("primitive p Other op monitor interval=10s", agents=Agents(holders=holders))
    assert told in found


def test_resources_without_a_monitor_share_one_warning() -> None:
    told = findings(
        "primitive a Thing params ip=1\nprimitive b Thing params ip=2 op monitor interval=0 timeout=20s\n"
        "primitive c Thing params ip=3 op monitor interval=10s timeout=20s\n"
        "rsc_template t Thing op monitor interval=10s timeout=20s\nprimitive d @t params ip=4"
    )
    assert [line for line in told if "no monitor operation" in line] == [
        "warning: a, b have no monitor operation, so failures will not be detected (`configure monitor a 10s` adds one)"
    ]


def test_older_schema_accepts_the_ms_statement() -> None:
    assert not any("schema" in f for f in findings("primitive p Thing params ip=1\nms m p", "pacemaker-3.9"))


_PARTS = "".join(f"primitive {name} ocf:test:Thing params ip={name}\n" for name in "abz")


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("clone c a\nlocation l a 10: node1", "a inside c"),
        ("group g a b\nclone c g\nlocation l g 10: node1", "g inside c"),
        ("group g a b\nclone c g\ncolocation l inf: z b", "b inside c"),
        ("clone c a\norder o a z", "a inside c"),
        ("clone c a\ntag t a z\nlocation l t 10: node1", "a inside c"),
        ("group g a b\nlocation l a 10: node1", ""),
        ("clone c a\nlocation l c 10: node1", ""),
    ],
)
def test_constraint_on_a_resource_inside_a_clone_is_an_error(text: str, found: str) -> None:
    """The cluster would ignore the constraint, and Pacemaker's verification also rejects it."""
    errors = [said for said in findings(_PARTS + text) if said.startswith("error: ")]
    assert [found in said for said in errors] == ([True] if found else []), errors


@pytest.mark.parametrize(
    "constraint", ["colocation k inf: d e", "order k d e", "location k d 10: node1", "rsc_ticket k T: d"]
)
def test_constraint_on_a_clone_member_is_an_error_whether_or_not_it_runs(constraint: str) -> None:
    config = Configuration(etree.fromstring(CIB.format(schema="pacemaker-4.0")), Agents(), PARSER)
    apply_statements(
        config,
        PARSER.parse_text(
            f"primitive d Thing params ip=1\nprimitive e Thing params ip=2\nclone c d\n{constraint}\n"
        ).check(),
        Mode.UPDATE,
    )
    idle = [str(d) for d in check(config, [config.get("k")])]
    status = config.root.find("status")
    assert status is not None
    status.append(
        etree.fromstring(
            '<node_state id="1"><lrm id="1"><lrm_resources><lrm_resource id="d">'
            '<lrm_rsc_op id="d_last_0"/></lrm_resource></lrm_resources></lrm></node_state>'
        )
    )
    assert any(
        text.startswith("error: k: the cluster would ignore the constraint, because the scheduler cannot resolve d")
        for text in idle
    )
    assert [str(d) for d in check(config, [config.get("k")])] == idle


@pytest.mark.parametrize(
    ("properties", "found"),
    [
        ("stonith-enabled=true stonith-watchdog-timeout=10s", []),
        ("fencing-watchdog-timeout=10s have-watchdog=true dc-version=3.0.0-x", []),
        ("stonith-watchdog-timeout=0 have-watchdog=false dc-version=3.0.0-x", []),
        ("stonith-watchdog-timeout=10s have-watchdog=false dc-version=3.0.0-hashell", ["warning: each node needs"]),
        ("fencing-watchdog-timeout=10s have-watchdog=false dc-version=3.0.0-x", ["error: would shut down Pacemaker"]),
    ],
)
def test_watchdog_fencing_properties_are_checked(properties: str, found: list[str]) -> None:
    told = findings(f"property {properties}")
    assert len(told) == len(found), told
    for text, wanted in zip(told, found):
        severity, _, words = wanted.partition(": ")
        assert text.startswith(severity) and words in text


@pytest.mark.parametrize(
    ("rule", "said"),
    [
        ("'#kind' ne romote", "#kind is never 'romote'|cluster, remote or container; did you mean 'remote'?"),
        ("'#kind' eq Remote", ""),
        ("'#knd' eq remote", "no node has an attribute #knd|did you mean '#kind'?"),
        ("'#unmae' eq node1", "no node has an attribute #unmae|did you mean '#uname'?"),
        ("'#uname' eq nod1", "referenced node nod1 does not exist|did you mean node1?"),
        ("'#uname' eq node2", "referenced node node2 does not exist|until that node joins"),
        ("'#is_dc' eq yes", "#is_dc is never 'yes'|expected true or false"),
        ("defined '#kind'", ""),
        ("'#health-disk' eq red", ""),
        ("'#colour' eq red", ""),
        ("'#kid' eq 7", ""),
        ("pingd lt 100", ""),
    ],
)
def test_rule_on_a_built_in_node_attribute_is_checked(rule: str, said: str) -> None:
    """A typo would stop the service on every node. `#kid` is a user-defined attribute of node1."""
    config = Configuration(etree.fromstring(CIB.format(schema="pacemaker-4.0")), Agents(), PARSER)
    text = f"node 1: node1 attributes '#kid'=7\nprimitive p Thing params ip=1\nlocation l p rule -inf: {rule}"
    apply_statements(config, PARSER.parse_text(text).check(), Mode.UPDATE)
    found = [finding for finding in check(config, config.objects()) if getattr(finding, "owner", "") == "l"]
    text, _, remedy = said.partition("|")
    assert [text in one.text() and remedy in one.remedy() for one in found] == ([True] if said else [])


def test_parameters_that_are_unique_as_a_group_may_share_one_value() -> None:
    text = "primitive p Thing params ip=1 host=a\nprimitive q Thing params ip=2 host=a door=81"
    assert not any("requires to be unique" in one for one in findings(text))


@pytest.mark.parametrize(("value", "warnings"), [("6000", 1), ("10min", 1), ("6000ms", 0), ("5min", 0), ("0", 0)])
def test_very_long_dropout_tolerance_gives_a_warning(value: str, warnings: int) -> None:
    found = findings(f"property dropout-tolerance={value}")
    assert [text.partition(":")[0] for text in found] == ["warning"] * warnings
