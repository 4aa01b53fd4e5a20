"""The JSON messages in which a node announces its fencing lease duration and state to its peers.

Unknown fields are ignored, so that later releases can add fields.
"""

from __future__ import annotations

import json
from math import ceil
from typing import Any

from hashell.stack.fencing_lease.state_machine import Terms

GROUP = b"hashell-lease\0"
_VERSION = 1
_MAX_BYTES = 1 << 18
_MAX_SECONDS = 300.0  # leases are pointless with longer timeouts
_MAX_NODES = 1024


def encode(terms: Terms) -> bytes:
    told = {
        "version": _VERSION,
        "number": terms.number,
        "ring": terms.ring,
        "lease_us": ceil(terms.lease * 1e6),
        "silence_us": round(terms.silence * 1e6),
        "late_us": round(terms.late * 1e6),
        "nodes": terms.nodes,
        "company": terms.company,
        "addresses": terms.addresses,
        "lost": [(node, ceil(lease * 1e6)) for node, lease in terms.lost],
        "doubles": terms.doubles,
    }
    return json.dumps(told, separators=(",", ":")).encode()


def decode(data: bytes) -> Terms | None:
    """Parse lease terms, or return None if the message is malformed or has an unsupported version."""
    if len(data) > _MAX_BYTES:
        return None
    try:
        told = json.loads(data)
        if not isinstance(told, dict) or _number(told["version"]) < _VERSION:
            return None
        return Terms(
            number=_number(told["number"]),
            ring=_pair(told["ring"]),
            lease=_seconds(told["lease_us"]),
            silence=_seconds(told["silence_us"]),
            late=_seconds(told["late_us"]),
            nodes=tuple(_number(node) for node in told["nodes"][:_MAX_NODES]),
            company=tuple(_pair(pair) for pair in told["company"][:_MAX_NODES]),
            addresses=tuple(_text(address) for address in told["addresses"]),
            lost=tuple((_number(node), _seconds(lease)) for node, lease in told["lost"][:_MAX_NODES]),
            doubles=tuple(_text(address) for address in told["doubles"]),
        )
    except (ValueError, KeyError, TypeError, RecursionError):
        return None


def _number(value: Any) -> int:
    if type(value) is not int or not 0 <= value < 1 << 64:
        raise ValueError
    return value


def _pair(value: Any) -> tuple[int, int]:
    first, second = (_number(part) for part in value)
    return first, second


def _seconds(value: Any) -> float:
    seconds = _number(value) / 1e6
    if seconds > _MAX_SECONDS:
        raise ValueError
    return seconds


def _text(value: Any) -> str:
    if not isinstance(value, str) or not value.isascii() or not value.isprintable():
        raise ValueError
    return value
