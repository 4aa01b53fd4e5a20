"""`apply` accepts the output of `configure show` as unchanged, and ignores the values that agents write."""

from __future__ import annotations

import json
import random
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.cib.feature_set import RENAMED
from tests.conformance.scheduler_runner import cases_dir
from tests.lab.harness.fuzz_scheduler import generate
from tests.support.hashellcommand import Hashell

OLD_PROPERTIES = (("default-action-timeout", "9s"), ("crmd-transition-delay", "1s"), ("stonith-max-attempts", "5"))
SECRETS = ("lrm://", "hunter2", "two words", "https://admin:hunter2@example.org/")


def find_drift(hashell: Hashell, *options: str) -> object:
    """Return what `apply --check` would change in, or objects to, the exported configuration; [] if nothing."""
    shown = hashell("configure", "show")
    assert shown.code == 0 and "hunter2" not in shown.out
    result = hashell("--output-as=json", "apply", "--check", *options, "-", stdin=shown.out)
    return [] if result.code == 0 else json.loads(result.out).get("changes") or result.out


def disturb(cib: etree._Element, seed: int) -> None:
    """Add secrets, old properties and fencing levels, and vary the order of entries and the white space."""
    chance = random.Random(seed)
    for number, block in enumerate(cib.findall(".//primitive/instance_attributes[@id]")):
        etree.SubElement(block, "nvpair", id=f"secret-{number}", name="password", value=chance.choice(SECRETS))
    configuration = cib.find("configuration")
    cib.set("crm_feature_set", chance.choice(("3.16.2", "3.20.0", RENAMED)))
    name, value = chance.choice(OLD_PROPERTIES)
    options = etree.SubElement(configuration.find("crm_config"), "cluster_property_set", id="old-options")
    etree.SubElement(options, "nvpair", id="old-property", name=name, value=value)
    etree.strip_elements(configuration, "fencing-topology")
    if devices := cib.xpath("//primitive[@class='stonith']/@id"):
        topology = etree.SubElement(configuration, "fencing-topology")
        for node in cib.xpath("//nodes/node/@uname"):
            for index in chance.sample("1234", 2) if seed % 3 == 0 else "12":
                level = {"id": f"level-{node}-{index}", "target": node, "index": index}
                etree.SubElement(topology, "fencing-level", level, devices=chance.choice(devices))
    for parent in configuration.iter("fencing-topology", "constraints", "nodes"):
        parent[:] = chance.sample(list(parent), len(parent))
    for element in configuration.iter("primitive", "op", "nvpair", "node"):
        if not len(element) and chance.random() < 0.2:
            element.text = "\n  "


@pytest.mark.parametrize("seed", range(15))
def test_a_random_configuration_matches_its_export(hashell: Hashell, cib_file: Path, seed: int) -> None:
    cib, _ = generate(seed)
    disturb(cib, seed)
    cib_file.write_bytes(etree.tostring(cib))
    assert find_drift(hashell, *["--prune"] * (seed % 2)) == []


@pytest.mark.scheduler_cases
@pytest.mark.parametrize("part", range(8))
def test_each_scheduler_case_matches_its_export(hashell: Hashell, cib_file: Path, part: int) -> None:
    drift = {}
    for case in sorted(cases_dir().glob("xml/*.xml"))[part::8]:
        cib_file.write_bytes(case.read_bytes())
        if found := find_drift(hashell, "--prune"):
            drift[case.stem] = found
    assert drift == {}


@pytest.mark.parametrize(
    ("resource", "name", "is_kept"),
    [
        ("VirtualDomain params config=/vm.xml", "cpu", True),
        ("VirtualDomain params config=/vm.xml utilization gpu=1", "host_memory", True),
        ("Xen params xmfile=/vm.cfg", "hv_memory", True),
        ("VirtualDomain params config=/vm.xml autoset_utilization_cpu=false", "cpu", False),
        ("VirtualDomain params config=/vm.xml utilization cpu=2", "cpu", False),
        ("VirtualDomain params config=/vm.xml", "gpu", False),
        ("Dummy", "cpu", False),
    ],
)
def test_only_utilization_that_the_agent_writes_is_kept(
    hashell: Hashell, cib_file: Path, resource: str, name: str, is_kept: bool
) -> None:
    text = f"primitive vm ocf:heartbeat:{resource}\n"
    assert hashell("--accept-risk=unfenced-data", "apply", "--force", "-", stdin=text).code == 0
    assert hashell("resource", "utilization", "vm", "set", name, "4").code == 0
    assert hashell("apply", "--check", "--force", "-", stdin=text).code == (0 if is_kept else 10)
    assert hashell("apply", "--force", "-", stdin=text.replace("\n", " meta priority=1\n")).code == 0
    assert bool(etree.parse(cib_file).xpath(f"//utilization/nvpair[@name='{name}'][@value='4']")) == is_kept


def test_a_later_drill_is_not_drift(hashell: Hashell) -> None:
    def prove(when: str) -> str:
        assert hashell("node", "attribute", "node1", "set", "hashell-fencing-proved", when).code == 0
        return hashell("configure", "show").out

    exports = [hashell("configure", "show").out, prove("2026-01-01T00:00:00Z")]
    prove("2026-02-01T00:00:00Z")
    assert [hashell("apply", "--check", "--prune", "-", stdin=text).code for text in exports] == [0, 0]
