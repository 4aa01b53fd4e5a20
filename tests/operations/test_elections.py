"""The commands for an agent that keeps its own election."""

from __future__ import annotations

import pytest

from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.model.election import read_record
from hashell.model.secrets import redact_configuration, redact_value
from hashell.operations.actions import Action
from hashell.status.dashboard.board_builder import build_board
from tests.operations.elections import ALL, RECORD, run_database, site
from tests.operations.site import Site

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
