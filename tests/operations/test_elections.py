"""The commands for an agent that keeps its own election."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.authoring.record_keeping import is_same_configuration
from hashell.grammar.editable_cib import Cib
from hashell.grammar.record_requests import may_overwrite_records, merge_into_result
from hashell.model.cib_requests.processing import CibRequest
from hashell.model.diagnostics import HashellError
from hashell.model.election import read_record
from hashell.model.secrets import redact_configuration, redact_value
from hashell.operations.actions import Action
from hashell.operations.drill import read_placement
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from tests.operations.elections import ALL, CLONE, RECORD, SERVER, get_record, run_database, site, write_record
from tests.operations.site import FENCING, OVERRIDE, Site
from tests.workloads.paf.conftest import BINDIR

__all__ = ["site"]  # fixtures


def read_parameters(site: Site) -> dict[str, str]:
    cib = Cib(site.cib())
    return dict(cib.query.parameters(cib.resource("pg")))


def test_a_setting_is_changed_through_the_clone(site: Site) -> None:
    site.run("resource", "param", "db", "set", "conf.work_mem", "16MB")
    site.run("resource", "param", "db", "set", "hba.10", "host all all 10.0.0.0/8 scram-sha-256")
    assert read_parameters(site)["conf.work_mem"] == "16MB"
    assert "16MB" in site.hashell("resource", "param", "db", "show", "conf.work_mem").out
    assert "not known" not in site.hashell("configure", "verify").err
    site.run("resource", "param", "db", "delete", "conf.work_mem")
    assert read_parameters(site).keys() == {"bindir", "datadir", "hba.10"}


def test_a_parameter_of_the_primitive_is_changed_through_the_clone(site: Site) -> None:
    site.run("-y", "resource", "param", "db", "set", "bindir", "/elsewhere")
    assert read_parameters(site)["bindir"] == "/elsewhere"


@pytest.mark.parametrize(
    "option",
    ["ldapbindpasswd=sesame", '"ldapbindpasswd=open sesame"', 'radiussecrets="""a sesame"",""b sesame"""',
     "password='open sesame'"],
)  # fmt: skip
def test_a_secret_inside_a_rule_is_redacted(option: str) -> None:
    rule = f"host all all all ldap {option} map=staff"
    statement = 'params hba.10="{}"'.format(rule.replace('"', '\\"'))
    for shown in (redact_value("hba.10", rule), redact_configuration(statement)):
        assert "sesame" not in shown and "map=staff" in shown


def test_the_password_method_is_no_secret() -> None:
    assert redact_value("conf.password_encryption", "md5") == "md5"
    assert redact_configuration("conf.password_encryption=md5") == "conf.password_encryption=md5"


@pytest.mark.parametrize("record", [RECORD, None])
@pytest.mark.parametrize("running", ["node2", ""])
def test_force_promote_names_the_node(site: Site, record, running: str) -> None:
    run_database(site, record, running)
    written = read_record(Action("force-promote", "db", "node2").predict(site.cib()), "pg")
    assert written is not None and written.members == {"node2"}
    assert written.timeline == (record.timeline if record else 0) and written.lineage not in ("", RECORD.lineage)


@pytest.mark.parametrize(("running", "scored"), [(ALL, ALL), ("node2 node3", "node3"), ("node3", "")])
def test_force_promote_is_refused_if_needless_or_futile(site: Site, running: str, scored: str) -> None:
    if running != ALL:
        site.run("resource", "demote", "db")
    run_database(site, RECORD, running, scored)
    assert bool(build_board(site.cib()).primaries("db")) is (running == ALL)
    with pytest.raises(HashellError):
        Action("force-promote", "db", "node2").predict(site.cib())


def refuse(site: Site, *words: str) -> str:
    """Run a command that must fail without a change, and return its errors."""
    before = site.path.read_bytes()
    result = site.hashell(*words)
    assert result.code and site.path.read_bytes() == before, result
    return result.err


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("conf.fsync", "off", "manages"),
        ("conf.synchronous_commit", "local", "a failover needs"),
        ("hba.first", "host all all all md5", "number"),
        ("hba.10", "hots all all all md5", "did you mean 'host'"),
        ("hba.10", "host all all 10.0.0.0/8 scram-sha256", "did you mean 'scram-sha-256'"),
        ("hba.10", "host all all 10.0.0.1 md5", "10.0.0.1/32"),
        ("hba.10", "host all all 10.0.0.0/33 md5", "not a network"),
        ("hba.10", "host all all md5", "missing"),
        ("hba.10", "local all all 10.0.0.0/8 md5", "no address"),
        ("hba.10", "host all all all cert", "hostssl"),
        ("hba.10", 'host "all all all md5', "quote"),
        ("hba.10", "host all all all md5 clientcert", "NAME=VALUE"),
        ("ident.10", "staff alice", "three fields"),
    ],
)
def test_an_unusable_parameter_is_refused(site: Site, name: str, value: str, cause: str) -> None:
    error = refuse(site, "-F", "resource", "param", "db", "set", name, value)
    assert name in error and cause in error and error.count("error") == 1


@pytest.mark.parametrize(
    "rule",
    [
        "local all all peer map=staff",
        'hostssl "my db", shop +staff .example.org cert # a comment',
        "host all all 10.0.0.0 255.0.0.0 md5",
        'host all all fe80::/10 ldap ldapprefix="cn=" ldapsuffix=", dc=example"',
        "# only a comment",
    ],
)
def test_a_valid_rule_is_accepted(site: Site, rule: str) -> None:
    site.run("resource", "param", "db", "set", "hba.10", rule)
    assert read_parameters(site)["hba.10"] == rule


@pytest.mark.skipif(BINDIR is None, reason="needs Debian's postgresql package")
@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("conf.wrok_mem", "8MB", "did you mean 'conf.work_mem'"),
        ("conf.work_mem", "8mb", "Valid units"),
        ("conf.work_mem", "1kB", "outside the valid range"),
        ("conf.log_statement", "some", "Available values"),
    ],
)
def test_a_setting_that_the_server_rejects_is_refused(site: Site, tmp_path, name: str, value: str, cause: str) -> None:
    site.run("resource", "param", "pg", "set", "bindir", str(BINDIR))
    assert cause in refuse(site, "resource", "param", "db", "set", name, value)
    (file := tmp_path / "new.crm").write_text(
        SERVER.replace("/nowhere", str(BINDIR)).replace("conf.work_mem=8MB", f"conf.jit=off {name}={value}")
    )
    assert cause in refuse(site, "-F", "configure", "load", "update", str(file))
    site.run("--accept-risk=misread-value", "resource", "param", "db", "set", name, value)
    assert "not tested" not in site.hashell("resource", "param", "db", "set", "conf.jit", "off").err
    assert read_parameters(site)["conf.jit"] == "off"


def test_a_program_that_others_can_replace_is_not_run(site: Site, tmp_path) -> None:
    (program := tmp_path / "postgres").write_text("#!/bin/sh\nexit 1\n")
    program.chmod(0o777)
    site.run("resource", "param", "pg", "set", "bindir", str(tmp_path))
    result = site.hashell("resource", "param", "db", "set", "conf.jit", "off")
    assert result.code == 0 and "not tested" in result.err and "others than root" in result.err


@pytest.mark.parametrize(
    ("script", "cause"),
    [
        (SERVER, "by itself"),
        (SERVER + "clone db pg meta promotable=false", "must be promotable"),
        (SERVER + "clone db pg meta promotable=true promoted-max=2", "one primary"),
        (SERVER + "clone db pg meta promotable=true clone-max=6", "at most 5"),
        (SERVER + "group both pg\nclone db both meta promotable=true", "in a group"),
        (SERVER.partition(" op monitor role=Unp")[0] + f"\n{CLONE}", "each role"),
        (f"{SERVER}{CLONE}primitive far ocf:pacemaker:remote", "remote node far"),
    ],
)
def test_an_unusable_clone_is_refused(site: Site, tmp_path, script: str, cause: str) -> None:
    (file := tmp_path / "new.crm").write_text(f"{FENCING}{script}\n")
    assert cause in refuse(site, "-F", "configure", "load", "replace", str(file))


def test_the_advised_constraint_allows_a_remote_node(site: Site) -> None:
    error = refuse(site, "-F", "configure", "primitive", "far", "ocf:pacemaker:remote")
    site.load(f"primitive far ocf:pacemaker:remote\n{error.partition('add: ')[2]}")


def test_rolling_is_refused_for_other_agents(site: Site) -> None:
    assert "in place" in refuse(site, "resource", "restart", "power", "--rolling")
    assert "--node" in refuse(site, "resource", "restart", "db", "--rolling", "--node", "node1")


LATER = RECORD._replace(primary="node2", standbys=frozenset(), copies=0, timeline=5)


@pytest.mark.parametrize("command", ["configure load replace", "configure load update", "apply"])
@pytest.mark.parametrize("present", [LATER, None])
def test_a_file_never_sets_the_record(site: Site, tmp_path, command: str, present) -> None:
    bare = site.path.read_bytes()
    write_record(site, RECORD)
    (file := tmp_path / "old.crm").write_text(site.hashell("configure", "show").out.replace("8MB", "9MB"))
    site.path.write_bytes(bare)
    if present:
        write_record(site, present)
    site.run("-F", "-y", *command.split(), str(file))
    assert get_record(site) == present and read_parameters(site)["conf.work_mem"] == "9MB"


def test_a_replacement_of_the_cib_keeps_the_record_while_its_resource_stays(site: Site) -> None:
    write_record(site, RECORD)
    old = site.cib()
    write_record(site, LATER)
    request = CibRequest("cib_replace", data=old)
    assert may_overwrite_records(site.cib(), request)
    assert read_record(merge_into_result(site.cib(), request, old).root, "pg") == LATER
    assert is_same_configuration(old, site.cib())
    old.find("configuration/resources").clear()
    assert read_record(merge_into_result(site.cib(), request, old).root, "pg") is None


def test_a_renamed_primitive_loses_its_record_for_good(site: Site) -> None:
    write_record(site, RECORD)
    refuse(site, "-F", "configure", "rename", "pg", "other")
    site.run("-F", OVERRIDE, "configure", "rename", "pg", "other")
    site.run("-F", "configure", "rename", "other", "pg")
    assert get_record(site) is None


def test_a_deleted_resource_takes_its_record_along(site: Site) -> None:
    write_record(site, RECORD)
    result = site.hashell("-y", "resource", "delete", "db")
    assert result.code == 0 and "node1 and node2 and node3" in result.err and get_record(site) is None
    write_record(site, RECORD)
    site.load(SERVER + CLONE)
    assert get_record(site) is None


ALONE = RECORD._replace(standbys=frozenset(), copies=0)


@pytest.mark.parametrize(
    ("record", "running", "cause", "remedy"),
    [
        (None, ALL, "no record names the node", "force-promote db node1"),
        (ALONE, "node2 node3", "node1, was writing alone", "node online node1"),
        (RECORD, "node2", "waits for node1 or for node3", "node online node3"),
    ],
)
def test_a_missing_primary_is_explained_from_the_record(site: Site, record, running, cause, remedy) -> None:
    run_database(site, record, running)
    why = site.hashell("why", "db").out
    assert cause in why and remedy in why and "last resort" in why and "promotion score" not in why
    assert cause in site.hashell("status").out


def test_no_commit_is_given_up_until_the_starting_servers_are_in_standby(site: Site) -> None:
    run_database(site, RECORD, "node2 node3")
    why = site.hashell("why", "db").out
    assert "waits for the server on node2 and node3" in why and "force-promote" not in why
    error = refuse(site, "-y", "resource", "force-promote", "db", "node2")
    site.run(*error.partition("first run: hashell ")[2].rstrip(")\n").split())
    site.path.write_bytes(etree.tostring(cib_after_transition(site.cib())))
    assert "force-promote db node2" in site.hashell("why", "db").out
    assert read_record(Action("force-promote", "db", "node2").predict(site.cib()), "pg").members == {"node2"}


def test_a_lone_primary_is_a_problem(site: Site) -> None:
    run_database(site, ALONE, "node1", "node1")
    assert sum("writes alone" in each.what for each in problems_of(build_board(site.cib()))) == 1


def test_a_forced_move_to_an_unlisted_standby_is_refused(site: Site) -> None:
    run_database(site, RECORD._replace(standbys=frozenset({"node2"})), ALL, "node1 node2")
    assert "outdated" in refuse(site, "resource", "move", "db", "node3", "force")


def test_moving_the_primitive_as_a_drill_advises_moves_the_primary(site: Site) -> None:
    run_database(site, scored=ALL)
    site.run("resource", "move", "pg", "node3")
    assert read_placement(cib_after_transition(site.cib()))["pg (promoted)"] == ("node3",)
