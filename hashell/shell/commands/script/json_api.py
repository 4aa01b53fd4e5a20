"""The crmsh-compatible JSON interface to wizards: the request is an array, the reply one object per line."""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import Any

from hashell.authoring.wizards import Wizard, load_wizard, wizard_names
from hashell.client.diagnostics import failed
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import redact_data
from hashell.model.text.input_limits import MAX_NESTING
from hashell.shell.commands.script import wizards
from hashell.shell.session import Session

_USAGE = 'script json \'["list"]\', \'["show", NAME]\', \'["verify" or "run", NAME, {PARAMETER: VALUE}]\''


def json_(session: Session, words: list[str]) -> ExitCode | None:
    """Print wizard definitions as JSON, or answer a crmsh-style JSON request."""
    if words[:1] and words[0].startswith("["):
        return _answer(session, " ".join(words))
    wizards = [load_wizard(name) for name in (words or wizard_names())]
    session.out(json.dumps([asdict(w) for w in wizards], indent=2))
    return None


def _answer(session: Session, request: str) -> ExitCode:
    """Execute a JSON request to list, show, verify or run configuration wizards, and print the results.

    The output finishes with the line "end". Raises HashellError.
    """
    try:
        verb, *rest = json.loads(request)
    except (ValueError, RecursionError) as error:
        raise failed(f"the request is not a JSON array: {error}", _USAGE, reason="invalid-request") from None
    if verb == "list" and not rest:
        for name in wizard_names():
            _print_json(session, _head(load_wizard(name)))
    elif verb == "show" and len(rest) == 1 and isinstance(rest[0], str):
        _print_json(session, _describe_wizard(load_wizard(rest[0])))
    elif verb in ("verify", "run") and len(rest) == 2 and isinstance(rest[0], str) and isinstance(rest[1], dict):
        return _run_wizard(session, verb, rest[0], _flatten(rest[1]))
    else:
        raise failed(f"{request} is not a valid request", _USAGE, reason="invalid-request")
    _print_json(session, "end")
    return ExitCode.OK


def _print_json(session: Session, value: object) -> None:
    session.out(json.dumps(redact_data(value)))


def _head(wizard: Wizard) -> dict[str, str]:
    return {"name": wizard.name, "shortdesc": wizard.summary, "category": "wizard"}


def _describe_wizard(wizard: Wizard) -> dict[str, Any]:
    parameters = [
        {
            "name": p.name,
            "shortdesc": p.about,
            "longdesc": "",
            "required": p.required,
            "unique": False,
            "advanced": False,
            "type": "secret" if p.is_secret else p.kind,
            "value": p.default,
            "example": "",
        }
        for p in wizard.parameters
    ]
    step = {
        "name": "",
        "shortdesc": wizard.summary,
        "longdesc": "",
        "required": True,
        "parameters": parameters,
        "steps": [],
    }
    return {**_head(wizard), "longdesc": wizard.about, "steps": [step]}


def _flatten(values: dict[str, Any], before: str = "") -> dict[str, str]:
    """Flatten nested wizard parameters into one dictionary with colon-separated keys, such as `virtual-ip:ip`."""
    found: dict[str, str] = {}
    for name, value in values.items():
        if isinstance(value, dict) and before.count(":") >= MAX_NESTING:
            raise failed(f"the request is nested more than {MAX_NESTING} levels deep", _USAGE, reason="invalid-request")
        if isinstance(value, dict):
            found.update(_flatten(value, f"{before}{name}:"))
        else:
            found[before + name] = str(value).lower() if isinstance(value, bool) else str(value)
    return found


def _run_wizard(session: Session, verb: str, name: str, values: dict[str, str]) -> ExitCode:
    wizard = load_wizard(name)
    about = {"shortdesc": wizard.summary}
    if verb == "verify":
        _print_json(session, {**about, "longdesc": wizard.about, "text": wizard.generate(values), "nodes": ""})
        _print_json(session, "end")
        return ExitCode.OK
    words = [name, *(f"{key}={value}" for key, value in values.items())]
    try:
        code, lines = session.output.capture(lambda: wizards.run(session, words))
        _print_json(session, {**about, "rc": int(code), "output": "\n".join(lines)})
    except HashellError as error:
        code = error.exit_code
        _print_json(session, {**about, "rc": int(code), "error": "; ".join(d.text() for d in error.diagnostics)})
    _print_json(session, "end")
    return code
