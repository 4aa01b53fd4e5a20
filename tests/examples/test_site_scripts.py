"""The site scripts, and the agreement of their wizards with the recipes' configurations."""

from __future__ import annotations

import os
import re
from types import SimpleNamespace

import pytest

from hashell.authoring.wizards import load_wizard
from hashell.cli import main
from hashell.deploy import cluster_init
from hashell.grammar.render.formatter import format_text
from hashell.model.exit_codes import ExitCode
from hashell.shell.commands.cluster import setup, site_scripts
from tests.deploy.preparation.sites import StubHost, build_site
from tests.examples.sites import EXAMPLES
from tests.support.examples import SITE_SCRIPTS
from tests.support.hashellcommand import CIB

ADDRESSES = "node1=192.0.2.201 node2=192.0.2.202"
RECIPES = {
    "web-systemd": ("nginx", "ip=192.0.2.100 cidr_netmask=24"),
    "postgresql-ha": ("postgresql-ha", "ip=192.0.2.104 read_ip=192.0.2.105 cidr_netmask=24"),
    "postgresql-paf": ("postgresql-paf", "ip=192.0.2.104 cidr_netmask=24"),
    "nfs-drbd": ("nfs-drbd", "ip=192.0.2.105 cidr_netmask=24 clients=192.0.2.0/24 disk=/dev/x"),
    "fencing-redfish": ("fencing-redfish", "username=lab password=lrm:// delay=10s password_file=/x"),
}


def normalize(text):
    """Return the statements and the stickiness of a configuration, without the constraints' ids and id prefixes."""
    stickiness = re.findall(r"resource-stickiness=\d+", text)
    text = re.sub(r"^(#|rsc_defaults).*", "", text, flags=re.MULTILINE)
    lines = [" ".join(line.split()) for line in format_text(text).replace("\\\n", " ").splitlines() if line.strip()]
    ignored = r"^(order|colocation) \S+| hba\.\d+=\".*?\"|( meta)? resource-stickiness=\d+|\bnfs-(?=disk|files|share)"
    return sorted(re.sub(ignored, "", line) for line in lines), stickiness


@pytest.mark.parametrize("example", RECIPES)
def test_wizard_generates_the_configuration_of_the_recipe(example):
    name, words = RECIPES[example]
    wizard, given = load_wizard(name).with_preparation(), dict(word.split("=") for word in words.split())
    if wizard.has("controllers"):
        given["controllers"] = ADDRESSES
    assert normalize(wizard.generate(given)) == normalize((EXAMPLES / f"{example}.crm").read_text())


@pytest.mark.parametrize("name", ["fencing-redfish", "fencing-ipmi"])
def test_fencing_wizard_keeps_a_longer_timeout(name, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("CIB_file", str(tmp_path / "cib.xml"))
    (tmp_path / "cib.xml").write_text(CIB)
    assert main(["configure", "property", "stonith-timeout=144s"]) == 0
    assert main(["script", "run", name, "username=lab", "password=secret", f"controllers={ADDRESSES}"]) == 0
    capsys.readouterr()
    assert main(["configure", "get_property", "stonith-timeout"]) == 0
    assert capsys.readouterr().out.strip() == "144s"


@pytest.mark.parametrize("path", SITE_SCRIPTS, ids=lambda path: path.stem)
def test_site_script_is_short_and_valid(path):
    assert len([line for line in path.read_text().splitlines() if line and not line.startswith("#")]) <= 15
    assert main(["check", str(path)]) == 0


@pytest.mark.parametrize(
    "line",
    [
        "script run nginz prepare=yes ip=192.0.2.1",
        "script run nginx prepare=yes ip=192.0.2.300",
        "script run nginx prepare=yes",
        "script run nginx prepare=yse ip=192.0.2.1",
        "script run nginx prepare=yes ip=192.0.2.1 colour=red",
        "script run virtual-ip prepare=yes id=a ip=192.0.2.1",
        "script run nfs-drbd prepare=yes ip=192.0.2.1 clients=x disk='/dev/a; reboot'",
        "script run nginx prepare=yes ip=192.0.2.1\ncluster dril1",
    ],
)
@pytest.mark.parametrize("command", [["-f"], ["--dry-run", "-f"], ["check"]], ids=["run", "dry-run", "check"])
def test_mistake_in_a_later_line_stops_the_script_before_its_first(line, command, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(setup, "init", lambda *arguments: pytest.fail("the first line has run"))
    (tmp_path / "site.crm").write_text(f"cluster init -y -n lab\n{line}\n")
    assert main([*command, str(tmp_path / "site.crm")]) != 0
    assert re.search(r"site\.crm:[23]", capsys.readouterr().err)


@pytest.mark.parametrize("command", [["-f"], ["--dry-run", "-f"]], ids=["run", "dry-run"])
def test_missing_sudo_gives_one_error_before_any_host_is_inspected(command, monkeypatch, capsys):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr(site_scripts, "survey_new_cluster", lambda *arguments: pytest.fail("hosts were inspected"))
    assert main([*command, str(SITE_SCRIPTS[0])]) != 0
    errors = capsys.readouterr().err
    assert errors.count("error:") == 1 and "sudo" in errors


@pytest.fixture
def run_first_line(tmp_path, monkeypatch, capsys):
    """Return a function that runs a script on faultless hosts until `cluster init` has started the cluster."""

    def check_init(self, arguments):
        self._site = build_site(StubHost("node1"))
        return []

    def build_job(wizard, *arguments):
        preparation = SimpleNamespace(provides_fencing=wizard.name.startswith("fencing"))
        return SimpleNamespace(name=wizard.name, preparation=preparation, problems=[], warnings=[], describe=list)

    def init(session, words):
        cluster = SimpleNamespace(settle=lambda: None, configure=lambda statements: None)
        cluster_init.first_start(cluster, setup.read_options(session, words, "init"), session.tell)
        return ExitCode.ERROR

    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(site_scripts.Preflight, "_check_init", check_init)
    monkeypatch.setattr(site_scripts, "Job", build_job)
    monkeypatch.setattr(setup, "init", init)
    monkeypatch.setattr(cluster_init.node_control, "start", lambda progress: None)
    for name in ("enable_running", "cluster_property", "_has_resources"):
        monkeypatch.setattr(cluster_init, name, lambda *arguments: None)

    def run(*wizards):
        lines = ["cluster init -y", *(f"script run {words}" for words in wizards)]
        (tmp_path / "site.crm").write_text("\n".join(lines))
        main(["-f", str(tmp_path / "site.crm")])
        return "".join(capsys.readouterr())

    return run


NGINX = "nginx prepare=yes ip=192.0.2.100"
FENCING = "fencing-redfish username=lab password_file=/x controllers=node1=192.0.2.201"


def test_init_advises_fencing_unless_a_wizard_will_configure_it(run_first_line):
    assert "stonith-enabled=true" in run_first_line(NGINX)
    assert "stonith-enabled=true" not in run_first_line(f"{FENCING} prepare=yes", NGINX)


@pytest.mark.parametrize(("option", "warns"), [("", True), ("prepare=no", False)])
def test_forgotten_preparation_gives_a_warning(run_first_line, option, warns):
    output = run_first_line(NGINX, f"postgresql-paf ip=192.0.2.104 {option}")
    assert ("site.crm:3:1: warning" in output) == warns


@pytest.mark.parametrize(("options", "reboots"), [("", True), ("--unproved", True), ("--standby", False)])
def test_dry_run_announces_the_reboots_of_a_drill(run_first_line, tmp_path, capsys, options, reboots):
    (tmp_path / "site.crm").write_text(f"cluster init -y\nscript run {NGINX}\ncluster drill -y {options}\n")
    assert main(["--dry-run", "-f", str(tmp_path / "site.crm")]) == 0
    assert ("reboots" in capsys.readouterr().out) == reboots


def test_parameter_that_needs_preparation_stops_the_script_before_its_first_line(run_first_line):
    output = run_first_line(FENCING, NGINX)
    assert "site.crm:2:1: error" in output and "stonith-enabled=true" not in output
