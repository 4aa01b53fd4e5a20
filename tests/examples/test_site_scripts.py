"""The site scripts, and the agreement of their wizards with the recipes' configurations."""

from __future__ import annotations

import re

import pytest

from hashell.authoring.wizards import load_wizard
from hashell.cli import main
from hashell.grammar.render.formatter import format_text
from hashell.shell.commands.cluster import setup
from tests.examples.test_examples import EXAMPLES
from tests.support.examples import SITE_SCRIPTS

ADDRESSES = "node1=192.0.2.201 node2=192.0.2.202"
RECIPES = {
    "web-systemd": ("nginx", "ip=192.0.2.100 cidr_netmask=24"),
    "postgresql-paf": ("postgresql-paf", "ip=192.0.2.104 cidr_netmask=24"),
    "nfs-drbd": ("nfs-drbd", "ip=192.0.2.105 cidr_netmask=24 clients=192.0.2.0/24 disk=/dev/x"),
    "fencing-redfish": ("fencing-redfish", "username=lab password=secret delay=10s password_file=/x"),
}


def normalize(text):
    """Return the statements and the stickiness of a configuration, without the constraints' ids and id prefixes."""
    stickiness = re.findall(r"resource-stickiness=\d+", text)
    text = re.sub(r"^(#|rsc_defaults).*", "", text, flags=re.MULTILINE)
    lines = [" ".join(line.split()) for line in format_text(text).replace("\\\n", " ").splitlines() if line.strip()]
    ignored = r"^(order|colocation) \S+|( meta)? resource-stickiness=\d+|\bnfs-(?=disk|files|share)"
    return sorted(re.sub(ignored, "", line) for line in lines), stickiness


@pytest.mark.parametrize("example", RECIPES)
def test_wizard_generates_the_configuration_of_the_recipe(example):
    name, words = RECIPES[example]
    wizard, given = load_wizard(name).with_preparation(), dict(word.split("=") for word in words.split())
    if wizard.has("controllers"):
        given["controllers"] = ADDRESSES
    assert normalize(wizard.generate(given)) == normalize((EXAMPLES / f"{example}.crm").read_text())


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
