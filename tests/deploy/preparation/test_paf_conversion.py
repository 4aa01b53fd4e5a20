"""The commit that replaces PAF, and the choice of its last primary."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from lxml import etree

from hashell.authoring.wizards import load_wizard
from hashell.cli import main
from hashell.model.election import read_record
from hashell.model.query import CibQuery
from hashell.shell.commands.cluster import paf_conversion
from hashell.shell.commands.script import wizards
from tests.deploy.preparation.sites import StubHost, build_site

NODE = """<node id="{0}" uname="node{0}"><instance_attributes id="n{0}">
<nvpair id="s{0}" name="master-pgsqld" value="{1}"/></instance_attributes></node>"""
CIB = f"""<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config/><nodes>{NODE.format(1, 1000)}{NODE.format(2, 1001)}</nodes><resources>
<clone id="db"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone>
</resources><constraints/></configuration><status/></cib>"""
CONTROL = "Database_cluster_state {}\nLatest_checkpoint's_TimeLineID {}\nLatest_checkpoint_location {}\n"
CLEAN = CONTROL.format("shut_down_in_recovery", 2, "0/A000028")


@pytest.fixture
def convert(tmp_path, monkeypatch):
    """Return a function that converts a CIB file, given each node's control data, and returns the result."""
    path = tmp_path / "cib.xml"
    path.write_text(CIB)
    monkeypatch.setenv("CIB_file", str(path))
    for name in ("take_baseline", "wait_for_goals"):
        monkeypatch.setattr(paf_conversion, name, lambda *arguments, **options: None)

    def run(*controls):
        hosts = (StubHost(f"node{number}", {"pg_controldata": each}) for number, each in enumerate(controls, 1))
        preparation = SimpleNamespace(
            primary="node1", values={"id": "db"}, paf="pgsqld", server="db-server", site=build_site(*hosts)
        )
        preparation.derive_values = lambda: {"bindir": "/bin", "datadir": "/data"}

        def steps(session, words, commit):
            text = load_wizard("postgresql-ha").generate({"ip": "192.0.2.104"})
            paf_conversion.check_database(session, preparation, text)
            paf_conversion.commit_database(session, preparation, text, paf_conversion.stop_paf(session, preparation))

        monkeypatch.setattr(wizards, "_run", steps)
        main(["-F", "--accept-risk=unfenced-data", "script", "run", "postgresql-ha"])
        return etree.parse(path).getroot()

    return run


def test_record_of_the_last_primary_replaces_those_of_paf(convert, capsys):
    cib = convert(CLEAN, CLEAN)
    assert read_record(cib, "db-server").members == {"node2"}
    assert not CibQuery(cib).is_stopped(cib.find(".//primitive[@id='db-server']"))
    assert not cib.findall("configuration/nodes/node/*")
    assert "outdated" not in capsys.readouterr().err


@pytest.mark.parametrize(
    "controls",
    [
        (CLEAN, CONTROL.format("in_production", 2, "0/A000028")),
        (CLEAN, CONTROL.format("shut_down", 2, "0/9000028")),
        (CLEAN, CONTROL.format("shut_down", 1, "1/0")),
        (CLEAN, ""),
    ],
)
def test_primary_that_may_lack_commits_is_not_recorded(convert, controls):
    cib = convert(*controls)
    assert read_record(cib, "db-server") is None and cib.find(".//primitive[@type='pgsqlms']") is not None
