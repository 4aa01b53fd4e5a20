"""The schema table against Pacemaker's RELAX NG files, on random CIBs of each schema version.

HASHELL_SCHEMA_SEED and HASHELL_SCHEMA_DOCUMENTS choose other or more CIBs.
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from lxml import etree
from lxml.etree import _Element as Element

from hashell.model.cib.sections import parse_schema_version
from hashell.model.schema import (
    CibProblem,
    MissingAttribute,
    UnknownElement,
    UnknownReference,
    find_cib_problems,
    schema_names,
)
from hashell.model.schema.elements import find_violations
from tests.lab.differential.random_cibs import Generator
from tests.lab.harness import peerlab

pytestmark = [pytest.mark.smoke, pytest.mark.full]

SEED = int(os.environ.get("HASHELL_SCHEMA_SEED", "1"))
DOCUMENTS = int(os.environ.get("HASHELL_SCHEMA_DOCUMENTS", "100"))
MUTANTS = 18
OLD_PERMISSIONS = ("read", "write", "deny")


@pytest.fixture(scope="module")
def directory() -> Path:
    return Path(peerlab.peerlab("image").strip()) / "usr/share/pacemaker"


def normalize(cib: Element) -> Element:
    """Remove the spaces around values, and the signs of the version counters. The manual states that strictness."""
    for element in cib.iter():
        for name, value in element.items():
            element.set(name, value.strip())
    for name in ("admin_epoch", "epoch", "num_updates"):
        if cib.get(name, "").startswith(("+", "-0")):
            cib.set(name, cib.attrib[name][1:])
    return cib


def is_stated_strictness(cib: Element, problem: CibProblem) -> bool:
    """Return whether the manual says that the CIB manager refuses this, although the schema allows it."""
    if isinstance(problem, MissingAttribute):
        return bool(cib.xpath(f"//@{problem.attribute} = ''"))
    if isinstance(problem, UnknownReference):
        return problem.ident in cib.xpath("//acl_user/@id | //acl_group/@id")
    is_old_permission = isinstance(problem, UnknownElement) and problem.tag in OLD_PERMISSIONS
    return is_old_permission and cib.get("validate-with") in ("pacemaker-1.2", "pacemaker-1.3")


def list_objections(cib: Element, *, with_stated: bool) -> list[str]:
    version = parse_schema_version(cib.get("validate-with", ""))
    assert version is not None
    problems = [each for each in find_cib_problems(cib) if with_stated or not is_stated_strictness(cib, each)]
    violations = list(find_violations(cib, version))
    if version in ((1, 2), (1, 3)) and not with_stated:
        violations = [
            each for each in violations if each.element.tag != "acl_role" or each.subject not in OLD_PERMISSIONS
        ]
    return [str(each) for each in (*problems, *violations)]


def test_every_installed_schema_is_known(directory: Path) -> None:
    assert {path.stem for path in directory.glob("pacemaker-*.rng")} == set(schema_names())


@pytest.mark.parametrize("schema", schema_names())
def test_table_and_relax_ng_give_the_same_verdicts(directory: Path, schema: str) -> None:
    relax_ng = etree.RelaxNG(file=str(directory / f"{schema}.rng"))
    generator = Generator(directory, f"{SEED} {schema}")
    verdicts, differences = [], []
    for text in generator.cases(schema, schema_names(), DOCUMENTS, MUTANTS):
        cib = etree.fromstring(text)
        is_valid = relax_ng.validate(etree.fromstring(text))
        verdicts.append(is_valid)
        if is_valid and (objections := list_objections(normalize(cib), with_stated=False)):
            differences.append(f"refused although valid: {objections[0]}\n{text.decode()}")
        if not is_valid and not list_objections(cib, with_stated=True):
            differences.append(f"accepted although invalid: {relax_ng.error_log.last_error}\n{text.decode()}")
    assert not differences, f"{len(differences)} differences; the shortest:\n{min(differences, key=len)}"
    assert 0.2 < sum(verdicts) / len(verdicts) < 0.8
