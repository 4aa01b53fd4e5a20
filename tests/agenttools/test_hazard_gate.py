"""A tool refuses a change with a hazard, unless it is forced or an agent makes it."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from hashell.model.exit_codes import ExitCode
from hashell.model.replica_list import DC_VERSION
from tests.agenttools.conftest import Run

BAN_ID = "drbd-fence-by-handler-r0-dbs"
BAN = f"""<rsc_location id="{BAN_ID}" rsc="dbs"><rule id="ban" role="Promoted" score="-INFINITY">
  <expression id="ban-node" attribute="#uname" operation="ne" value="n1"/></rule></rsc_location>"""
CIB = f"""<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config>
  <cluster_property_set id="cib-bootstrap-options"><nvpair id="fencing" name="stonith-enabled" value="true"/>
    <nvpair id="version" name="dc-version" value="{DC_VERSION}"/><nvpair id="batch" name="batch-limit" value="1"/>
  </cluster_property_set>
  <cluster_property_set id="hashell-replicas"><nvpair id="list" name="current-replicas-db" value="n1"/>
  </cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"><instance_attributes id="nodes-2">
  <nvpair id="state" name="db-data-status" value="STREAMING|ASYNC"/><nvpair id="score" name="master-db" value="5"/>
  <nvpair id="hook" name="hana_abc_site_srHook_B" value="SOK"/></instance_attributes></node></nodes>
<resources><primitive id="power" class="stonith" type="fence_embedded"/>
  <clone id="dbs"><meta_attributes id="meta"><nvpair id="promotable" name="promotable" value="true"/>
  </meta_attributes><primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/></clone></resources>
<constraints>{BAN}</constraints></configuration><status/></cib>"""
UNFENCED = """'<nvpair id="fencing" name="stonith-enabled" value="false"/>'"""
HAZARDS = [
    ("crm_attribute -n stonith-enabled -v false", "unfenced-data"),
    ("crm_attribute -P 'batch-limit|stonith-enabled' -v 0", "unfenced-data"),
    ("crm_attribute -t rsc_defaults -n requires -v quorum", "unfenced-data"),
    ("crm_attribute -n current-replicas-db -v n2", "outdated-replica"),
    ("crm_attribute -N n2 -n db-data-status -v LATEST", "outdated-replica"),
    ("crm_attribute -N n2 -n db-data-status -D", "outdated-replica"),
    ("crm_master -r db -N n2 -v 2000", "outdated-replica"),
    ("crm_resource -r dbs --meta -p track-replicas -v false", "outdated-replica"),
    (f"cibadmin -M -X {UNFENCED}", "unfenced-data"),
    (f"cibadmin -R -o crm_config -X {UNFENCED}", "unfenced-data"),
    (f"""cibadmin -D -X '<rsc_location id="{BAN_ID}"/>'""", "outdated-replica"),
]


@pytest.fixture(autouse=True)
def path(run: Run) -> Path:
    Path("cib.xml").write_text(CIB)
    return Path("cib.xml")


@pytest.mark.parametrize(("call", "hazard"), HAZARDS)
def test_a_hazard_is_refused_unless_it_is_forced(run: Run, path: Path, call: str, hazard: str) -> None:
    code, _, error = run(call)
    assert (code, path.read_text()) == (ExitCode.UNSAFE, CIB)
    assert hazard in error and "--force" in error
    assert run(f"{call} --force")[0] == 0 and 'epoch="1"' not in path.read_text()


@pytest.mark.parametrize("value", ["******", "db://web:******@db1"])
@pytest.mark.parametrize("place", ["", "-N n1", "-t rsc_defaults", "--force"])
def test_crm_attribute_refuses_a_masked_password(run: Run, path: Path, place: str, value: str) -> None:
    code, _, error = run(f"crm_attribute {place} -n db_password -v '{value}'")
    assert code != 0 and "db_password" in error and path.read_text() == CIB
    assert run(f"crm_attribute {place} -n db_password -v '{value.replace('******', 'Hush')}'")[0] == 0
    assert "Hush" in path.read_text()


@pytest.mark.parametrize("variable", ["OCF_RESOURCE_INSTANCE", "DRBD_RESOURCE"])
@pytest.mark.parametrize("call", [call for call, hazard in HAZARDS if hazard == "outdated-replica"])
def test_agents_and_handlers_are_never_refused(run: Run, path: Path, monkeypatch, call: str, variable: str) -> None:
    monkeypatch.setenv(variable, "db")
    assert run(call)[0] == 0 and 'epoch="1"' not in path.read_text()


@pytest.mark.parametrize(
    "call",
    [
        ["crm_master", "-N", "n2", "-v", "1001"],
        ["crm_resource", "-B", "-r", "db", "-N", "n2", "-Q"],
        ["cibadmin", "-D", "-X", f'<rsc_location id="{BAN_ID}"/>'],
    ],
)
def test_a_call_of_an_agent_does_not_load_the_checks(monkeypatch, call: list[str]) -> None:
    monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "db")
    script = (
        "import sys; from hashell.agenttools.__main__ import main; assert not main(sys.argv[1:]); print(*sys.modules)"
    )
    modules = subprocess.run([sys.executable, "-c", script, *call], capture_output=True, text=True, check=True).stdout
    assert "hashell.operations" not in modules and "hashell.authoring" not in modules


@pytest.mark.parametrize(
    "call",
    [
        "crm_attribute -n batch-limit -v 7",
        "crm_standby -N n1 -v on",
        "crm_attribute -N n2 -n db-data-status -v DISCONNECT",
        "crm_master -r db -N n2 -v -INFINITY",
        "crm_attribute -N n2 -n hana_abc_site_srHook_B -v SFAIL",
    ],
)
def test_harmless_changes_and_the_hooks_of_hana_need_no_force(run: Run, call: str) -> None:
    assert run(call)[0] == 0


def test_an_existing_hazard_does_not_block_other_changes(run: Run) -> None:
    assert run("crm_attribute -n stonith-enabled -v false --force")[0] == 0
    assert run("crm_attribute -n batch-limit -v 7")[0] == 0


@pytest.mark.parametrize("call", ["crm_shadow --commit draft", """cibadmin --delete-all -A "//*[@id='{}']" """])
def test_a_mandatory_force_accepts_no_hazard(run: Run, path: Path, monkeypatch, call: str) -> None:
    monkeypatch.setenv("CIB_shadow_dir", str(Path.cwd()))
    Path("shadow.draft").write_text(CIB.replace('enabled" value="true"', 'enabled" value="false"'))
    call, hazard = f"{call.format(BAN_ID)} --force", "unfenced-data" if "shadow" in call else "outdated-replica"
    code, _, error = run(call)
    assert (code, path.read_text()) == (ExitCode.UNSAFE, CIB) and f"--accept-risk {hazard}" in error
    assert run(f"{call} --accept-risk no-quorum")[0] == ExitCode.UNSAFE
    assert run(f"{call} --accept-risk {hazard}")[0] == 0


@pytest.mark.parametrize("force", ["", "--force"])
def test_replacing_a_section_keeps_the_records_and_names_them(run: Run, path: Path, force: str) -> None:
    Path("old.xml").write_text(CIB.replace('db" value="n1"', 'db" value="n2"').replace('value="1"', 'value="7"'))
    code, _, note = run(f"cibadmin --replace -o crm_config -x old.xml {force}")
    assert code == 0 and "current-replicas-db=n1" in note
    assert [run(f"crm_attribute -q -n {name}")[1] for name in ("current-replicas-db", "batch-limit")] == ["n1\n", "7\n"]


@pytest.mark.parametrize("change", ["--grant", "--revoke", "-S granted -v true", "-D granted"])
def test_granting_or_revoking_a_ticket_needs_force(run: Run, path: Path, change: str) -> None:
    assert run("crm_ticket -t site --standby")[0] == 0
    before = path.read_text()
    code, _, error = run(f"crm_ticket -t site {change}")
    assert (code, path.read_text()) == (ExitCode.UNSAFE, before) and "--force" in error
    assert run(f"crm_ticket -t site {change} --force") == (0, "", "")
