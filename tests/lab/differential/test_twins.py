"""What the daemons really do is what Pacemaker's do: two clusters, one of each, are told the same, step by step.

The scheduler's decisions are compared elsewhere. This is about the rest: which agents are called, in which order and
with which variables, what is written down of it, which failures count, and what the tools return. Each step waits until
both clusters are idle.

A step that begins with `=` is a whole new configuration in the language of the shell. `fail NODE RESOURCE ACTION CODE`
has the next such action fail. All others are commands for a shell of node1. Steps are also drawn by
chance: HASHELL_ROUNDS says how many rows of them, and HASHELL_SEED the first.
"""

from __future__ import annotations

import os
import random
from collections.abc import Iterator

import pytest

from tests.lab.differential.twins import Twin, play, together, twins

ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "1"))
SEED = int(os.environ.get("HASHELL_SEED", "1"))
HERE = "location here a 10: node1"
MONITOR = "op monitor interval=10s"
QUICK = "op monitor interval=2s"
PROMOTABLE = f"""clone c p meta promotable=true notify=true
location here c role=Promoted 100: node1
primitive p ocf:test:P params score=5 {MONITOR} op monitor interval=11s role=Promoted"""


def a(words: str = "", agent: str = "A", further: str = HERE) -> str:
    """Return a configuration with the resource `a`."""
    return f"=primitive a ocf:test:{agent} {words}\n{further}"


STORIES = {
    "parameters and agents": [
        a(f"params color=red shape=x secret=s {MONITOR}"),
        a(f"params color=blue shape=x secret=s {MONITOR}"),
        a(f"params color=blue shape=y secret=t {MONITOR}"),
        a("params color=blue shape=y secret=t op monitor interval=20s timeout=33s"),
        a("params color=blue shape=y secret=t op monitor interval=20s timeout=33s", "B"),
        "=",
    ],
    "failures": [
        a(QUICK),
        "fail node1 a monitor 7",
        "crm_resource --cleanup -r a",
        "crm_resource --refresh -r a --force",
        "crm_resource --fail -r a -N node1",
        "crm_resource -r a --meta -p target-role -v Stopped",
        "echo 1 >/run/twins/a.start; crm_resource -r a --meta -d target-role",
        "crm_resource --cleanup -r a",
        "echo 1 >/run/twins/a.stop; crm_resource --ban -r a -N node1",
        "crm_resource --cleanup -r a",
    ],
    "a failure that is void": [
        a("params color=red meta migration-threshold=1", further=f"{HERE}\nlocation never a -inf: node2"),
        "crm_resource -r a --meta -p target-role -v Stopped",
        "echo 1 >/run/twins/a.start; crm_resource -r a --meta -d target-role",
        "crm_resource -r a --set-parameter color -v green",
    ],
    "moved and renamed": [
        a(f"params shape=x {MONITOR}", further=f"{HERE}\nprimitive b ocf:test:A params shape=y {MONITOR}"),
        a(MONITOR, further=f"primitive b ocf:test:A {MONITOR}\ngroup g a b\nlocation here g 10: node1"),
        a(MONITOR, further="clone c a\nlocation here c 10: node1"),
        a(MONITOR),
        f"=primitive renamed ocf:test:A {MONITOR} meta is-managed=false\nlocation here renamed 10: node1",
        "=",
    ],
    "left alone": [
        a(QUICK),
        "crm_resource -r a --meta -p is-managed -v false",
        "fail node1 a monitor 7",
        "crm_resource -r a --meta -d is-managed",
        "crm_attribute -n maintenance-mode -v true; rm /run/twins/a",
        "crm_attribute -n maintenance-mode -D",
        "crm_standby -N node1 -v on",
        "crm_standby -N node1 -D",
    ],
    "what a failure does": [
        a(f"{QUICK} on-fail=block"),
        "fail node1 a monitor 1",
        "crm_resource --cleanup",
        a(f"{QUICK} on-fail=stop"),
        "fail node1 a monitor 1",
        "crm_resource --cleanup",
        a(f"{QUICK} on-fail=standby"),
        "fail node1 a monitor 1",
        "crm_resource --cleanup",
    ],
    "tickets": [
        a(MONITOR, further=f"""primitive b ocf:test:A {MONITOR}
rsc_ticket ta T: a loss-policy=stop
rsc_ticket tb T: b loss-policy=freeze"""),
        "crm_ticket -t T -g --force",
        "crm_ticket -t T -s",
        "crm_ticket -t T -a",
        "crm_ticket -t T -r --force",
    ],
    "promoted": [
        f"={PROMOTABLE}",
        "fail node1 p monitor 9",
        "fail node2 p monitor 7",
    ],
    "demoted": [
        f"={PROMOTABLE}",
        "OCF_RESOURCE_INSTANCE=p crm_attribute --promotion=p -N node2 -v 500",
        "crm_resource -r c --meta -p promoted-max -v 0",
    ],
}  # fmt: skip
#: Of these any may follow any.
ANY = [
    *(a(words, agent) for words in (MONITOR, QUICK, f"params shape=x {QUICK}") for agent in "AB"),
    "crm_resource -r a --set-parameter color -v blue",
    "crm_resource -r a --set-parameter shape -v z",
    "crm_resource -r a --meta -p target-role -v Stopped",
    "crm_resource -r a --meta -d target-role",
    "crm_resource --ban -r a -N node1",
    "crm_resource --clear -r a",
    "crm_resource --cleanup -r a",
    "crm_standby -N node1 -v on",
    "crm_standby -N node1 -D",
    "crm_attribute -n maintenance-mode -v true",
    "crm_attribute -n maintenance-mode -D",
]


@pytest.fixture(scope="module")
def both() -> Iterator[list[Twin]]:
    with twins(Twin) as made:
        yield made


@pytest.mark.parametrize("story", STORIES)
def test_scenario_matches_pacemaker(both: list[Twin], story: str) -> None:
    unlike = play(both, STORIES[story])
    assert not unlike, "\n".join(unlike)


@pytest.mark.parametrize("seed", range(SEED, SEED + ROUNDS))
def test_random_steps_match_pacemaker(both: list[Twin], seed: int) -> None:
    chance = random.Random(seed)
    unlike = play(both, [ANY[0], *chance.choices(ANY, k=8)])
    assert not unlike, "\n".join(unlike)


def test_only_hashell_passes_parameters_when_demoting_a_removed_resource(both: list[Twin]) -> None:
    """Pacemaker passes no parameters to the demote action of an orphan."""
    assert not play(both, [f"={PROMOTABLE}"])
    theirs, ours = together(both, "=")
    assert "score=5" not in _demotes(theirs.parts["node1 p"])
    assert "score=5" in _demotes(ours.parts["node1 p"]) and "score=5" in ours.parts["node1 p"][-1]


def test_only_pacemaker_restarts_a_recovered_instance_after_its_demotion(both: list[Twin]) -> None:
    """The demotion overwrites the record of the recovery, so Pacemaker's next transition handles the failure again."""
    assert not play(both, [f"={PROMOTABLE}", "fail node1 p monitor 9"])
    commands = (
        "OCF_RESOURCE_INSTANCE=p crm_attribute --promotion=p -N node2 -v 500",
        "until crm_resource -r c --locate | grep -q 'node2 Promoted'; do sleep 1; done",
        "OCF_RESOURCE_INSTANCE=p crm_attribute --promotion=p -N node2 -v 600",
    )
    theirs, ours = together(both, "; ".join(commands))
    assert _role_changes(theirs.parts["node1 p"]) == ["demote", "stop", "start"]
    assert _role_changes(ours.parts["node1 p"]) == ["demote"]


def _role_changes(calls: list[str]) -> list[str]:
    actions = (call.split()[1] for call in calls)
    return [action for action in actions if action not in ("monitor", "notify")]


def _demotes(calls: list[str]) -> str:
    return next(call for call in calls if call.startswith("P demote"))
