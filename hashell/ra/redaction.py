"""Removal of secrets from what an agent prints."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from hashell.model.secrets import HIDDEN, PLACEHOLDER, SECRET_PARAMETERS, is_secret, masked
from hashell.model.values import boolean

#: Shorter values are redacted only as whole words: they also occur inside ordinary ones.
_DISTINCTIVE_LENGTH = 4


def redact_values(text: str, params: Mapping[str, str], stored: Iterable[str]) -> str:
    """Hide the values of parameters with names such as `password`, and the `stored` secrets, wherever they occur."""
    named = [value for name, value in params.items() if is_secret(name) and boolean(value) is None]
    parts = {line.strip() for value in (*named, *stored) for line in value.splitlines()} - {"", PLACEHOLDER}
    for part in sorted(parts, key=lambda part: (-len(part), part)):
        if len(part) >= _DISTINCTIVE_LENGTH:
            text = text.replace(part, HIDDEN)
        else:
            text = re.sub(rf"(?<!\w){re.escape(part)}(?!\w)", HIDDEN, text)
    return text


def redact_assignments(line: str) -> str:
    """Hide secrets that the cluster does not know by their form: `password=VALUE`, and passwords in URLs."""
    return masked(line, SECRET_PARAMETERS, "=") if "=" in line or "@" in line else line
