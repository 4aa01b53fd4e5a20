"""The tools on a CIB file. `data/session.txt` is a recording of Pacemaker 3.0.0 (`record_session.sh`)."""

from __future__ import annotations

import shlex
import shutil
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from lxml import etree

from tests.agenttools.conftest import DATA, Run
from tests.stack.pengine.cibs import cib, options


def test_session_matches_pacemaker(run: Run) -> None:
    recorded, replayed = (DATA / "session.txt").read_text(), ""
    for line in recorded.splitlines():
        if line.startswith("$ "):
            # Only an agent may override a promotion score without --force, which Pacemaker's tool lacks.
            code, output, _ = run(line[2:] + " --force" * ("-p db -v" in line))
            replayed += f"{line}\n{output}" + (f"exit {code}\n" if code else "")
    assert replayed == recorded


def test_patch_applies_only_to_the_version_it_was_made_from(run: Run) -> None:
    run("crm_attribute -n owner -v Alpha")
    code, patch, _ = run(f"crm_diff -o {DATA}/cib.xml -n cib.xml")
    assert code == 1
    Path("patch").write_text(patch)
    shutil.copy(DATA / "cib.xml", ".")
    assert run("cibadmin --patch -x patch")[0] == 0
    assert run("crm_attribute -n owner -q")[1] == "Alpha\n"
    shutil.copy(DATA / "cib.xml", ".")
    run("crm_attribute -n owner -v beta")
    assert run("cibadmin --patch -x patch")[0] == 103
    assert run("crm_attribute -n owner -q")[1] == "beta\n"


def test_deleting_an_xpath_attribute_keeps_its_element(run: Run) -> None:
    before = Path("cib.xml").read_text()
    code, _, err = run("cibadmin --delete --xpath //primitive/@type")
    assert code != 0 and "replace its element" in err
    assert Path("cib.xml").read_text() == before


def test_quotes_in_a_name_stay_text(run: Run) -> None:
    name = shlex.quote("""x' or "1"="1""")
    assert run(f"crm_attribute -n {name}")[0] == 105
    assert run(f"crm_attribute -n {name} -v 1")[0] == 0
    assert run(f"crm_attribute -n {name} -q")[1] == "1\n"


def test_agent_in_a_bundle_can_keep_attributes_on_its_host(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in (("on_node", "far"), ("physical_host", "beta"), ("container_attribute_target", "host")):
        monkeypatch.setenv(f"OCF_RESKEY_CRM_meta_{name}", value)
    run("crm_attribute -p db -v 9")
    assert run("crm_attribute -p db -N beta -q")[1] == "9\n"
    assert run("crm_attribute -p db -N far -q")[0] == 105


@pytest.mark.parametrize(("lifetime", "hours"), [("PT2H", 2), ("P1D", 24), ("P1W", 168), ("P2DT1H", 49)])
def test_ban_lasts_for_its_lifetime(run: Run, lifetime: str, hours: int) -> None:
    assert run(f"crm_resource --ban -r ip --lifetime {lifetime}")[0] == 0
    end = datetime.fromisoformat(next(etree.parse("cib.xml").iter("date_expression")).get("end", ""))
    assert abs(end - datetime.now(UTC) - timedelta(hours=hours)) < timedelta(minutes=5)


@pytest.mark.parametrize(
    ("call", "code"),
    [
        ("cibadmin -R -o resorces -X '<resources/>'", 64),
        ("cibadmin -C -o resources -x missing.xml", 78),
        ("cibadmin -C -o resources -X '<primitive id=\"x\"/>'", 78),
        ("crm_attribute -P '(' -D", 64),
        ("crm_attribute -n a -v '\x01'", 64),
        ("crm_attribute -N '' -n a -v 1", 105),
        ("crm_resource -r ip --delete fake", 64),
        ("crm_resource -r ip --force-start", 64),
        ("crm_resource -r ip --ban --lifetime soon", 1),
        ("crm_mon -1 --external-agent x", 64),
        ("crm_mon -1 --include nonsense", 64),
        ("stonith_admin --register x", 64),
        ("corosync-cmapctl -s a str", 64),
        ("corosync-quorumtool -e 0", 64),
        ("crm_resource -r ip --cleanup --expired", 64),
        ("crm_resource --cleanup resource=ip", 64),
        ("crm_resource -r ip --force-check -N beta", 64),
        ("crm_resource -r ip --element -d type", 78),
        ("crm_resource -r ip --element -p 'a b' -v c", 78),
        ("crm_shadow -b -c ../escape", 64),
        ("crm_ticket -t a --grant --info", 64),
        ("crm_failcount -G -r ip -N nowhere", 105),
        ("crm_failcount -G -r ip -n monitor -I 1month", 64),
        ("crm_mon --daemonize --output-to status.txt --interval 1month", 64),
        ("crm_node --remove beta", 64),
        ("pacemaker-fenced", 64),
        ("pacemakerd", 64),
        ("pacemakerd --features", 64),
    ],
)
def test_invalid_or_unsupported_call_fails_and_changes_nothing(run: Run, call: str, code: int) -> None:
    returned, output, errors = run(call)
    assert (returned, output) == (code, "") and errors.startswith(call.split()[0])
    assert Path("cib.xml").read_text() == (DATA / "cib.xml").read_text()


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ("""-C -o constraints -X '<rsc_location id="l" rsc="ip" node="beta" score="1" rol="Promoted"/>'""", "rol "),
        ("""-M -c -o constraints -X '<rsc_colocation id="c" rsc="ip" score="1"/>'""", "two resources"),
        ("""-R -o constraints -X '<constraints><rsc_location id="l" rsc="ip"/></constraints>'""", 'id="l"'),
        ("""-M -X '<primitive id="ip" is-managed="false"/>'""", "is-managed"),
    ],
)
def test_schema_violation_is_rejected_with_its_cause(run: Run, change: str, cause: str) -> None:
    code, _, errors = run(f"cibadmin {change}")
    assert code == 78 and cause in errors
    assert Path("cib.xml").read_text() == (DATA / "cib.xml").read_text()


@pytest.mark.parametrize("role", ["Master", "Promoted"])
def test_existing_violation_does_not_block_a_fence_peer_constraint(run: Run, role: str) -> None:
    cib = etree.parse("cib.xml")
    next(cib.iter("primitive")).set("misspelled", "1")
    cib.write("cib.xml")
    expression = '<expression id="e" attribute="#uname" operation="ne" value="beta"/>'
    rule = f'<rule id="r" role="{role}" score="-INFINITY">{expression}</rule>'
    assert run(f"""cibadmin -C -o constraints -X '<rsc_location id="l" rsc="ip">{rule}</rsc_location>'""")[0] == 0
    assert run("""cibadmin -D -X '<rule id="r"/>'""")[0] == 78
    assert run("""cibadmin -D -X '<rsc_location id="l"/>'""")[0] == 0


def test_validation_can_be_disabled(run: Run) -> None:
    assert run("""cibadmin -M -X '<cib validate-with="none"/>'""")[0] == 0
    assert run("""cibadmin -M -X '<primitive id="ip" own="1"/>'""")[0] == 0


@pytest.mark.parametrize(
    ("call", "command"), [("corosync-cfgtool -H", "cluster stop"), ("stonith_admin -R x", "configure primitive")]
)
def test_unsupported_option_names_the_shell_command(run: Run, call: str, command: str) -> None:
    code, _, errors = run(call)
    assert code == 64 and f"`hashell help {command}`" in errors


def test_cluster_options_are_listed_with_their_defaults(run: Run) -> None:
    entries = run("crm_attribute --list-options=cluster")[1].split("\n\n")
    policy = next(entry for entry in entries if entry.startswith("  * no-quorum-policy:"))
    assert "freeze" in policy and 'default: "stop"' in policy


def test_promotion_score_is_set_and_read_as_saphanasr_does(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "hana")
    assert run('crm_attribute "" "" -N alpha -v 150 --promotion')[0] == 0
    assert run('crm_attribute "" "" -N alpha -G -q --promotion')[:2] == (0, "150\n")


@pytest.mark.parametrize("extra", ['""', '"" ""', "word", "--"])
@pytest.mark.parametrize("call", ["crm_attribute -n owner -d nobody", "crm_mon -1 --include none,nodes", "crmadmin -N"])
def test_positional_arguments_change_nothing(run: Run, call: str, extra: str) -> None:
    expected = run(call)
    assert expected[0] == 0 and run(f"{call} -V {extra}") == expected


def test_empty_option_values_are_kept(run: Run) -> None:
    assert run('crm_attribute "" -n owner -v "" ""')[0] == 0
    assert run("crm_attribute -n owner -q")[:2] == (0, "\n")
    assert run('crmadmin -N ""') == run("crmadmin -N")


@pytest.mark.parametrize("call", ['crm_attribute "" -n a --nonsense', 'crm_resource --cleanup ""', "cibadmin -Q word"])
def test_arguments_that_pacemaker_rejects_are_usage_errors(run: Run, call: str) -> None:
    assert run(call)[0] == 64


def test_acl_for_a_renamed_option_must_cover_the_name_that_older_nodes_read(run: Run, monkeypatch) -> None:
    def allow(*names: str) -> None:
        rights = "".join(
            f'<acl_permission id="{name}" kind="write" xpath="//nvpair[@name=\'{name}\']"/>' for name in names
        )
        acls = (
            f'<acls><acl_role id="tuner">{rights}<acl_permission id="all" kind="read" xpath="/cib"/></acl_role>'
            '<acl_target id="kim"><role id="tuner"/></acl_target></acls></configuration>'
        )
        Path("cib.xml").write_text(cib("", config=options(enable_acl="true")).replace("</configuration>", acls))

    monkeypatch.setenv("CIB_user", "kim")
    allow("fencing-timeout")
    code, _, error = run("crm_attribute -n fencing-timeout -v 90")
    assert code == 4 and "stonith-timeout" in error
    allow("fencing-timeout", "stonith-timeout")
    assert run("crm_attribute -n fencing-timeout -v 90")[0] == 0
    assert run("crm_attribute -n fencing-timeout -q")[1] == "90\n"


@pytest.mark.parametrize(("code", "name"), [("-X 114", "CRM_EX_NO_DC"), ("-r -- -1043", "pcmk_rc_digest_mismatch")])
def test_codes_of_newer_releases_have_names(run: Run, code: str, name: str) -> None:
    assert run(f"crm_error -n {code}")[1].startswith(name)
