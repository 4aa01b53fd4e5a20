"""A part of the standing adversary's blows, always the same; `make fuzz` deals them all.

What did harm once is dealt each time.
"""

from __future__ import annotations

import importlib
import random
from functools import cache
from typing import Any

import pytest

from hashell.model.schema.element_definitions import shapes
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
    """Its cases by name. Made when the first is dealt: those of peers come from the life of a whole cluster."""
    return {case.name: case for case in importlib.import_module(f"tests.adversary.{part}").every()}


@pytest.mark.parametrize(("part", "name"), [(part, name) for part, names in HARMED.items() for name in names])
def test_what_did_harm_once_does_none(part: str, name: str) -> None:
    importlib.import_module(f"tests.adversary.{part}").play(blows(part)[name])


@pytest.mark.parametrize(("part", "number"), [(part, number) for part, many in DEALT.items() for number in range(many)])
def test_a_blow_does_no_harm(part: str, number: int) -> None:
    """A failure names the case."""
    name = random.Random(SEED).sample(list(blows(part)), DEALT[part])[number]
    importlib.import_module(f"tests.adversary.{part}").play(blows(part)[name])


def test_the_sample_has_every_element_of_the_schema() -> None:
    """One that is new in the table is tried only when it is there."""
    assert set(shapes((4, 0))) - {element.tag for element in rich_cib().iter()} == {"master"}  # an old name of clone


def test_nothing_absurd_does_no_harm() -> None:
    """The judges find a sound cluster sound."""
    cib.play(cib.Case("nothing", lambda root: None))
    for world in peers.WORLDS.values():
        world().judge()
