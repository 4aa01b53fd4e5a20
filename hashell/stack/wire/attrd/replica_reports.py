"""Reads the nodes' reports about their replicas, and has them checked before a planned change of the primary."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
from collections.abc import Collection
from typing import TypeVar

from hashell.model.election import STANDING_PREFIX, Standing
from hashell.model.replica_state import REPORT_PREFIX, REQUEST_ATTRIBUTE, Answer, Report, State, describe_gap
from hashell.stack.wire.attrd.client import AttrdClient

#: Seconds between two looks of an executor for a request.
REQUEST_SECONDS = 0.25
_T = TypeVar("_T")
_LOOKS_PER_REQUEST = 10
#: About 5 s, in which a server must answer, or a standby must receive the last writes. A pause of the host adds to it.
_LOOKS = 20 * _LOOKS_PER_REQUEST


async def read_reports(client: AttrdClient, resource: str) -> dict[str, Report]:
    """Return the reports about a primitive by node."""
    return await _read_values(client, REPORT_PREFIX + resource, Report)


async def read_standings(client: AttrdClient, resource: str) -> dict[str, Standing]:
    """Return what each node's electing agent has published about a primitive."""
    return await _read_values(client, STANDING_PREFIX + resource, Standing)


async def _read_values(client: AttrdClient, attribute: str, kind: type[_T]) -> dict[str, _T]:
    """Return the values of an attribute by node, without any that this release cannot read."""
    from hashell.model.text.typed_json import from_json  # slow to import, and most clusters have no replicas

    values = {}
    for node, value in (await client.query(attribute) or {}).items():
        with contextlib.suppress(ValueError, RecursionError):
            values[node] = from_json(kind, json.loads(value or ""))
    return values


async def request_answers(client: AttrdClient) -> str:
    """Make every node ask its servers now, and return the token that the resulting reports will have."""
    token = os.urandom(4).hex()
    await client.update(REQUEST_ATTRIBUTE, token, private=True)
    return token


async def await_answers(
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
