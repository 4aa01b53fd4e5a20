"""Reads the nodes' reports about their replicas, and has them checked before a planned change of the primary."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
from collections.abc import Collection

from hashell.model.replica_state import REPORT_PREFIX, REQUEST_ATTRIBUTE, Answer, Report, State, describe_gap
from hashell.stack.wire.attrd.client import AttrdClient

#: Seconds between two looks of an executor for a request.
REQUEST_SECONDS = 0.25
_LOOKS_PER_REQUEST = 10
#: About 5 s, in which a server must answer, or a standby must receive the last writes. A pause of the host adds to it.
_LOOKS = 20 * _LOOKS_PER_REQUEST


async def read_reports(client: AttrdClient, resource: str) -> dict[str, Report]:
    """Return the reports about a primitive by node, without any that this release cannot read."""
    from hashell.model.text.typed_json import from_json  # slow to import, and most clusters have no replicas

    reports = {}
    for node, value in (await client.query(REPORT_PREFIX + resource) or {}).items():
        with contextlib.suppress(ValueError, RecursionError):
            reports[node] = from_json(Report, json.loads(value or ""))
    return reports


async def request_answers(client: AttrdClient) -> str:
    """Make every node ask its servers now, and return the token that the resulting reports will have."""
    token = os.urandom(4).hex()
    await client.update(REQUEST_ATTRIBUTE, token, private=True)
    return token


async def find_gaps(
    client: AttrdClient, resource: str, primary: str, standbys: Collection[str]
) -> dict[str, str] | None:
    """Return the cause for each standby that does not get all that a primary has now, or None if that gives no answer.

    The primary may already be demoted, if its server still runs.
    """
    goal = (await _await_answers(client, resource, [primary]))[primary]
    if goal.state is State.UNKNOWN:
        return None
    answers = await _await_answers(client, resource, standbys, goal)
    return {node: gap for node, answer in answers.items() if (gap := describe_gap(goal, answer))}


async def _await_answers(
    client: AttrdClient, resource: str, nodes: Collection[str], goal: Answer | None = None
) -> dict[str, Answer]:
    """Ask some nodes until each has given a new answer that reaches any `goal`, and return their last answers."""
    answers = dict.fromkeys(nodes, Answer(State.UNKNOWN, "it does not answer"))
    waiting, tokens = set(nodes), set()
    for look in range(_LOOKS):
        if look % _LOOKS_PER_REQUEST == 0:  # repeated, also because another client can replace the token
            tokens.add(await request_answers(client))
        await asyncio.sleep(REQUEST_SECONDS / _LOOKS_PER_REQUEST)
        for node, report in (await read_reports(client, resource)).items():
            if node in waiting and not tokens.isdisjoint(report.requests):
                answers[node] = report.answer
                if goal is None or not describe_gap(goal, report.answer):
                    waiting.remove(node)
        if not waiting:
            break
    return answers
