"""The calls of administrators, pcs and crmsh that need no cluster.

`data/administration.txt` is a recording of Pacemaker 3.0.0 on `data/site.xml` (`record_session.sh`).
"""

from __future__ import annotations

import os
import pty
import re
import select
import shutil
import subprocess
import sys
from pathlib import Path
from unittest.mock import patch

import pytest
from lxml import etree

from hashell.model.options.cluster import PROPERTIES
from hashell.settings import NodeSettings
from tests.agenttools.conftest import DATA, Run
from tests.agenttools.transcripts import read_results

AGENT = """#!/bin/sh
[ "$1" = meta-data ] && exec echo '<resource-agent name="Echo"><parameters/><actions/></resource-agent>'
echo "$1 $OCF_RESOURCE_INSTANCE $OCF_RESKEY_word $OCF_RESKEY_CRM_meta_timeout $OCF_CHECK_LEVEL" >&2
[ "$OCF_RESKEY_word" ] || exit 6
"""
FENCE_AGENT = """#!/bin/sh
input=$(cat)
case "$input $*" in
*metadata*)
    echo '<resource-agent name="fence_echo"><parameters><parameter name="plug"/></parameters></resource-agent>';;
*) echo "$input" >&2;;
esac
"""


@pytest.fixture(autouse=True)
def _own_host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, text in (("resource.d/test/Echo", AGENT), ("bin/fence_echo", FENCE_AGENT)):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("HASHELL_SETTINGS", NodeSettings(ocf_root=tmp_path).to_json())
    monkeypatch.setenv("PATH", f"{tmp_path}/bin", prepend=":")
    monkeypatch.setenv("CIB_shadow_dir", str(tmp_path))


def test_results_match_pacemaker(run: Run) -> None:
    shutil.copy(DATA / "site.xml", "cib.xml")
    expected, transcript = read_results((DATA / "administration.txt").read_text()), ""
    for call, _ in expected:
        shadow, command = re.findall(r"(?:CIB_shadow=(\w+) )?(.+)", call)[0]
        with patch.dict(os.environ, CIB_shadow=shadow):
            code, output, _ = run(command)
        transcript += f"$ {call}\n{output}" + (f"exit {code}\n" if code else "")
    for actual, recorded in zip(read_results(transcript), expected, strict=True):
        assert actual == recorded


def test_agent_is_listed_and_described(run: Run) -> None:
    assert "ocf" in run("crm_resource --list-standards")[1].split()
    assert run("crm_resource --list-ocf-alternatives Echo")[1] == "test\n"
    assert run("crm_resource --list-agents ocf:test")[1] == "Echo\n"
    assert etree.fromstring(run("crm_resource --show-metadata ocf:test:Echo")[1]).get("name") == "Echo"


def test_short_name_of_a_bundled_agent_is_unambiguous(run: Run) -> None:
    providers = run("crm_resource --list-ocf-providers")[1].split()
    owners = [name for name in providers if "IPaddr2" in run(f"crm_resource --list-agents ocf:{name}")[1].split()]
    assert owners == ["heartbeat"]


@pytest.mark.parametrize(("option", "code"), [("", 6), ("--option word=a=b", 0)])
def test_validation_returns_the_agents_result(run: Run, option: str, code: int) -> None:
    result = run(f"crm_resource --validate --output-as xml --class ocf --provider test --agent Echo {option}")
    assert result[0] == code
    assert etree.fromstring(result[1]).findtext("*/command/output[@source='stderr']").startswith("validate-all")


def test_forced_check_passes_overrides_timeout_and_level(run: Run) -> None:
    run("""cibadmin --force -M -X '<primitive id="db" provider="test" type="Echo"/>'""")
    run("crm_resource -r db -p word -v stored")
    assert "monitor db stored 20000" in run("crm_resource -r dbs --force-check")[1]
    assert "monitor db other 50000 10" in run("crm_resource --force-check=10 -r db -T 50 word=other")[1]


def test_validation_of_a_fence_agent_cannot_fence(run: Run) -> None:
    code, output, _ = run("stonith_admin --validate -a fence_echo -o action=off -o ip=a -o pcmk_host_list=b")
    assert (code, re.findall(r"\S+=\S+", output)) == (0, ["ip=a", "plug=unspecified", "action=validate-all"])


def test_option_metadata_covers_every_cluster_option(run: Run) -> None:
    def list_names(call: str) -> list[str]:
        return etree.fromstring(run(call)[1]).xpath("//parameter/@name")

    listed = list_names("crm_attribute --list-options cluster --output-as xml")
    daemons = [
        name for each in ("based", "controld", "schedulerd") for name in list_names(f"pacemaker-{each} metadata")
    ]
    assert sorted(listed) == sorted(daemons) and set(listed) > set(PROPERTIES)
    assert "pcmk_host_map" in list_names("pacemaker-fenced metadata")


def test_option_metadata_has_the_types_and_flags_that_pcs_reads(run: Run) -> None:
    cluster = etree.fromstring(run("crm_attribute --list-options cluster --output-as xml")[1])
    assert cluster.xpath("//*[@name='load-threshold'][@advanced=0]/content/@type") == ["percentage"]
    assert cluster.xpath("//*[@name='startup-fencing']/@advanced") == ["1"]
    primitive = etree.fromstring(run("crm_resource --list-options primitive --output-as xml")[1])
    assert primitive.xpath("//*[@name='resource-stickiness']/content[not(@default)]")


@pytest.mark.parametrize(
    ("earlier", "first", "scope", "xml"),
    [
        ("1.2", "1.3", "configuration", "<tags/>"),
        ("3.1", "3.2", "resources", '<bundle id="b"><podman image="i"/></bundle>'),
        ("2.5", "2.6", "constraints", '<rsc_location id="l" rsc-pattern="r" node="n" score="1"/>'),
        ("3.6", "3.7", "constraints", '<rsc_location id="l" rsc-pattern="r" node="n" score="1" role="Promoted"/>'),
    ],
)
def test_syntax_needs_the_schema_that_added_it(run: Run, earlier: str, first: str, scope: str, xml: str) -> None:
    for schema, code in ((earlier, 78), (first, 0)):
        Path("cib.xml").write_text(run(f"cibadmin --empty pacemaker-{schema}")[1])
        assert run(f"cibadmin -C -o {scope} -X '{xml}'")[0] == code


@pytest.mark.parametrize("options", ["--expired", "-r ip", "-r ip -N beta"])
def test_move_with_the_rule_ids_of_earlier_releases_is_cleared(run: Run, options: str) -> None:
    shutil.copy(DATA / "site.xml", "cib.xml")
    location = (
        '<rsc_location id="cli-prefer-ip" rsc="ip" role="Started"><rule id="cli-prefer-ip-rule" score="INFINITY">'
        '<expression id="cli-prefer-ip-expr" attribute="#uname" operation="eq" value="beta"/>'
        '<date_expression id="cli-prefer-ip-lifetime" operation="lt" end="2001-01-01 00:00:00Z"/></rule></rsc_location>'
    )
    assert run(f"cibadmin -C -o constraints -X '{location}'")[0] == 0
    assert run(f"crm_resource --clear {options}")[0] == 0
    assert "cli-prefer-ip" not in Path("cib.xml").read_text()


@pytest.mark.parametrize(
    ("tool", "option"),
    [("crm_attribute", "--list-options"), ("crm_resource", "--expired"), ("stonith_admin", "--broadcast")],
)
def test_pcs_finds_a_feature_in_the_help(run: Run, tool: str, option: str) -> None:
    assert option in run(f"{tool} --help-all")[1]


@pytest.mark.parametrize(
    "call", ["crm_attribute -n owner -v me", "crm_resource --ban -r ip", "crm_simulate -LS --save-output cib.xml"]
)
def test_caller_that_holds_the_file_open_sees_every_change(run: Run, call: str) -> None:
    with open("cib.xml") as held:
        for change in (call, "crm_resource -D -r far -t primitive"):
            before = Path("cib.xml").read_text()
            assert run(change)[0] == 0
            held.seek(0)
            assert before != held.read() == Path("cib.xml").read_text()
    assert not list(Path().glob(".cib.xml*"))


def test_failed_rewrite_leaves_a_complete_file(run: Run) -> None:
    def tear(path: Path, data: bytes) -> None:
        path.write_bytes(data[:10])
        raise OSError("disk full")

    with patch("hashell.system.atomicfile._overwrite", tear):
        assert run("crm_attribute -n owner -v me")[0] == 1
    assert run("crm_verify -L")[0] == 0


def test_unreadable_status_is_an_xml_error(run: Run) -> None:
    Path("cib.xml").unlink()
    code, output, _ = run("crm_mon --output-as xml")
    assert code == 105 and etree.fromstring(output).xpath("status[errors]/@code") == ["105"]


def test_shadow_diff_lists_the_changes(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    run("crm_shadow -b -c draft")
    monkeypatch.setenv("CIB_shadow", "draft")
    run("crm_resource -D -r web -t primitive")
    code, output, _ = run("crm_shadow --diff")
    assert code == 1 and "-- /cib/configuration/resources/group[@id='site']/primitive[@id='web']\n" in output


def test_failure_and_lost_quorum_leave_the_configuration_valid(run: Run) -> None:
    failed = Path("cib.xml").read_text().replace('rc-code="0"', 'rc-code="1"', 1)
    Path("cib.xml").write_text(failed.replace('have-quorum="1"', 'have-quorum="0"'))
    assert run("crm_verify --live-check") == (0, "", "")


def test_invalid_shadow_is_not_committed(run: Run) -> None:
    original = Path("cib.xml").read_text()
    Path("shadow.draft").write_text(original.replace('<group id="site"', '<group id="site" typo="1"'))
    assert run("crm_shadow -f -C draft")[0] == 78
    assert Path("cib.xml").read_text() == original


@pytest.mark.usefixtures("run")
def test_crm_mon_on_a_terminal_follows_keys_and_survives_an_error() -> None:
    terminal, device = pty.openpty()

    def wait_for(text: bytes) -> None:
        screen = b""
        while text not in screen:
            assert select.select([terminal], [], [], 60)[0], screen
            screen += os.read(terminal, 65536)

    command = [sys.executable, "-m", "hashell.agenttools", "crm_mon", "-i", "300ms"]
    environment = {**os.environ, "TERM": "vt100", "LINES": "60"}
    with subprocess.Popen(command, stdin=device, stdout=device, env=environment) as process:
        try:
            wait_for(b"Alpha")
            os.write(terminal, b"f")
            wait_for(b"Migration")
            Path("cib.xml").unlink()
            wait_for(b"retrying")
            os.write(terminal, b"q")
            assert process.wait(60) == 0
        finally:
            process.kill()
            os.close(terminal)
            os.close(device)
