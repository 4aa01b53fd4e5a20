"""Redaction of secrets in agent output."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from hashell.model.operation import Operation
from hashell.model.secrets import HIDDEN, PLACEHOLDER, list_secret_parts, redact_configuration
from hashell.model.text.excerpts import extract_excerpt
from hashell.model.values.scalars import boolean

#: Shorter values are redacted only as whole words: they also occur inside ordinary ones.
_DISTINCTIVE_LENGTH = 4


def redact_values(text: str, params: Mapping[str, str], stored: Iterable[str]) -> str:
    """Redact stored CIB secrets, and the values of parameters such as `password`, in an agent's output."""
    named = [part for name, value in params.items() for part in list_secret_parts(name, value) if boolean(part) is None]
    parts = {line.strip() for value in (*named, *stored) for line in value.splitlines()} - {"", PLACEHOLDER}
    for part in sorted(parts, key=lambda part: (-len(part), part)):
        if len(part) >= _DISTINCTIVE_LENGTH:
            text = text.replace(part, HIDDEN)
        else:
            text = re.sub(rf"(?<!\w){re.escape(part)}(?!\w)", HIDDEN, text)
    return text


def extract_evidence(op: Operation, private: Iterable[str], *, remote: bool) -> str:
    """Return a redacted excerpt of a failed operation's output, to be stored in the CIB.

    Returns "" if the operation did not fail. `private` names the parameters that the agent's metadata marks as private;
    their values are redacted.

    The result is also "" for a resource on a remote node that uses CIB secrets (`lrm://`). Only that node's executor
    knows the secret values, and if it is Pacemaker's executor, it does not redact them.
    """
    if not (op.result.output and op.outcome == "failed") or (remote and PLACEHOLDER in op.parameters.values()):
        return ""
    values = [op.parameters.get(name, "") for name in private]
    return extract_excerpt(redact_values(op.result.output, op.parameters, values), redact_configuration)
