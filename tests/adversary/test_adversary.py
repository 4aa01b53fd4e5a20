"""A fixed sample of the fuzz cases, and every case that once failed. `make fuzz` runs all of them."""

from __future__ import annotations

import importlib
import random
from functools import cache
from typing import Any

import pytest

from hashell.model.schema.shapes import NEWEST, load_shapes
from tests.adversary import cib, peers
from tests.adversary.richcib import rich_cib

SEED = 20261217
#: So many blows of each part.
DEALT = {"cib": 30, "peers": 16, "files": 24}
HARMED = {
    "cib": (
        "cib num_updates: 18 nines",
        "rules nested 300 times",
        "rules nested 2000 times",
        "configuration : gone",
        "meta clone-max: 2^31-1",
        "docker replicas: 2^31-1",
        "nvpair a-mon-i-d name: range",
        "nvpair f-i-a name: plus",
        "nvpair a-mon-m-t name: list",
        "option dc-deadtime: 5000 nines",
        "option migration-limit: 5000 nines",
        "node uname: 5000 nines",
        "nvpair n1-u-c value: 5000 nines",
        "lrm_rsc_op last-rc-change: 5000 nines",
        "fencing-level index: 5000 nines",
    ),
    "peers": (
        "crmd message vote: message version long",
        "crmd message join_offer: message crm_sys_from later date",
        "cib cib_command cib_commit_transact: lrm id 1",
    ),
    "files": (
        "settings.json: env NUL",
        "settings.json: env nested",
        "cluster.json: nodes endless",
        "cluster.json: name half a pair",
        "cib.xml: cib validate-with: -INFINITY",
        "corosync.conf: totem.knet_compression_level 2^32-1",
        "agents: ones",
    ),
}


@cache
def blows(part: str) -> dict[str, Any]:
    """Return a part's cases by name, built on first use because the peer cases need a cluster simulation."""
    return {case.name: case for case in importlib.import_module(f"tests.adversary.{part}").every()}


@pytest.mark.parametrize(("part", "name"), [(part, name) for part, names in HARMED.items() for name in names])
def test_case_that_once_failed_passes(part: str, name: str) -> None:
    importlib.import_module(f"tests.adversary.{part}").play(blows(part)[name])


@pytest.mark.parametrize(("part", "number"), [(part, number) for part, many in DEALT.items() for number in range(many)])
def test_sampled_fuzz_case_passes(part: str, number: int) -> None:
    """A failure names the case."""
    name = random.Random(SEED).sample(list(blows(part)), DEALT[part])[number]
    importlib.import_module(f"tests.adversary.{part}").play(blows(part)[name])


def test_the_sample_has_every_element_of_the_schema() -> None:
    """A new element in the schema table is fuzzed only if the sample contains it."""
    shapes, used = load_shapes(), {element.tag for element in rich_cib().iter()}
    allowed = {
        name for tag in used & set(shapes) for name, child in shapes[tag].children.items() if child.is_in(NEWEST)
    }
    assert allowed <= used


def test_checks_pass_without_a_fault() -> None:
    """The checks must accept a healthy cluster."""
    cib.play(cib.Case("nothing", lambda root: None))
    for world in peers.WORLDS.values():
        world().judge()
