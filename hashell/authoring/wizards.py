"""Wizards: descriptions of common set-ups with parameters, and the generator that makes configure text of them.

A wizard is a TOML file of `library/`. Its text is configure statements, one a line: `${name}` is a value, a word
`x=${name}` without a value vanishes; a line that begins with `?name ` is kept if the parameter has a value, `!name ` if
not; `*name ` repeats the line for each item of a list, with `${item}`, and `${other.item}` the item of another list.
"""

from __future__ import annotations

import difflib
import ipaddress
import json
import os
import re
import tomllib
from collections.abc import Mapping
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.grammar.quoting import quote
from hashell.grammar.valuekinds import KINDS
from hashell.lightclass import dataclass

LIBRARY = Path(__file__).with_name("library")
_PLACE = re.compile(r"\$\{([\w.-]+)\}")
_CONDITION = re.compile(r"([?!*])(\w+) (.*)\Z")
_ID = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*\Z")


@dataclass(frozen=True)
class WizardParameter:
    """One parameter. kind: string, id, ip, netmask, number, node, resource or list; `like` names a list that must have
    as many items.

    names: what crmsh's script calls it.
    """

    name: str
    about: str
    required: bool = False
    default: str = ""
    kind: str = "string"
    like: str = ""
    names: tuple[str, ...] | list[str] = ()

    def problem(self, value: str) -> str:
        """What is wrong with a value, '' if nothing is."""
        if self.kind == "number" and not re.fullmatch(r"[+-]?\d+|[+-]?INFINITY", value):
            return "is not a number"
        if self.kind == "id" and not _ID.match(value):
            return "is not an id: letters, digits, _ . - and a letter first"
        if self.kind == "ip":
            try:
                ipaddress.ip_address(value)
            except ValueError:
                return "is not an IP address"
        if self.kind == "netmask" and not KINDS["netmask"].test(value):
            return "is not a number of network bits"
        if any(c in value for c in "\n\r\\"):
            return "has a line break or backslash in it"
        return ""


@dataclass(frozen=True)
class Wizard:
    """One set-up."""

    name: str
    summary: str
    about: str
    text: str
    parameters: tuple[WizardParameter, ...]

    def has(self, name: str) -> bool:
        return any(name == p.name or name in p.names for p in self.parameters)

    def parameter(self, name: str) -> WizardParameter:
        """Raises HashellError with the nearest name."""
        names = [p.name for p in self.parameters]
        for parameter in self.parameters:
            if name == parameter.name or name in parameter.names:
                return parameter
        near = difflib.get_close_matches(name, names, 1)
        raise failed(
            f"{self.name} has no parameter {name}",
            f"did you mean '{near[0]}'?" if near else f"parameters: {' '.join(names)}",
            reason="no-such-parameter",
        )

    def values(self, given: Mapping[str, str]) -> dict[str, str]:
        """Every parameter's value, defaults filled in. Raises HashellError naming all faults."""
        given = {self.parameter(name).name: value for name, value in given.items()}
        found = {p.name: given.get(p.name, "") or p.default for p in self.parameters}
        missing = [p.name for p in self.parameters if p.required and not found[p.name]]
        if missing:
            raise failed(
                f"{self.name} needs {', '.join(missing)}",
                f"`script show {self.name}` explains the parameters",
                reason="missing-argument",
            )
        for parameter in self.parameters:
            value = found[parameter.name]
            if value and (problem := parameter.problem(value)):
                raise failed(
                    f"{self.name}: {parameter.name}={value} {problem}", parameter.about, reason="invalid-value"
                )
            if parameter.like and len(items(value)) != len(items(found[parameter.like])):
                raise failed(
                    f"{self.name}: {parameter.name} has {len(items(value))} items and {parameter.like} has "
                    f"{len(items(found[parameter.like]))}",
                    "give both lists the same number of items",
                    reason="conflicting-arguments",
                )
        return found

    def generate(self, given: Mapping[str, str]) -> str:
        """The configure text for these values. Raises HashellError."""
        values = self.values(given)
        lines: list[str] = []
        for line in self.text.strip().splitlines():
            lines += _line(line, values)
        from hashell.grammar.formatter import format_text

        return format_text("\n".join(lines) + "\n")


def items(value: str) -> list[str]:
    """The items of a list value: separated by commas or blanks."""
    return [item for item in re.split(r"[,\s]+", value) if item]


def _line(line: str, values: Mapping[str, str]) -> list[str]:
    match = _CONDITION.match(line)
    if match is None:
        return [_filled(line, values)]
    sign, name, rest = match.groups()
    if sign == "*":
        lists = {f"{key}.item": items(value) for key, value in values.items()}
        return [
            _filled(
                rest,
                {**values, "item": item, **{key: found[index] for key, found in lists.items() if index < len(found)}},
            )
            for index, item in enumerate(items(values[name]))
        ]
    return [_filled(rest, values)] if bool(values[name]) == (sign == "?") else []


def _filled(line: str, values: Mapping[str, str]) -> str:
    words = []
    for word in line.split(" "):
        name, equals, template = word.partition("=")
        target = template if equals else word
        if equals and _PLACE.fullmatch(target) and not values[_PLACE.fullmatch(target)[1]]:  # type: ignore[index]
            continue
        text = _PLACE.sub(lambda m: values[m[1]], target)
        words.append(f"{name}={quote(text)}" if equals else text if ":" in text or text == target else quote(text))
    return " ".join(words)


#: What crmsh's scripts do that are none here, and what does it instead.
_ELSEWHERE = {"health": "cluster health", "check-uptime": "cluster run uptime"}


def _files() -> dict[str, Path]:
    """The wizards' files by name: of the folders that --scriptdir names, then of the library."""
    own = [Path(name) for name in os.environ.get("HASHELL_SCRIPTS", "").split(";") if name]
    return {path.stem: path for folder in (LIBRARY, *reversed(own)) for path in folder.glob("*.toml")}


def _also_called(name: str) -> str:
    """The wizard that does what crmsh's script of that name does, '' if none does."""
    for stem, path in sorted(_files().items()):
        first = path.read_text(encoding="utf-8", errors="replace").partition("\n")[0]
        if re.match(r"names = .*" + re.escape(json.dumps(name)), first):
            return stem
    return ""


def is_wizard(name: str) -> bool:
    """Whether there is a wizard of that name, or one that crmsh calls so."""
    return name in _files() or bool(_also_called(name))


def load_wizard(name: str) -> Wizard:
    """The wizard of that name, or of the name that crmsh has for it. Raises HashellError."""
    files = _files()
    if name not in files:
        name = _also_called(name) or name
    path = files.get(name)
    if path is None:
        near = difflib.get_close_matches(name, wizard_names(), 1)
        if name in _ELSEWHERE:
            raise failed(f"there is no script {name}", f"this does it: {_ELSEWHERE[name]}", reason="no-such-script")
        raise failed(
            f"there is no script {name}",
            f"did you mean '{near[0]}'?" if near else "`script list` lists them",
            reason="no-such-script",
        )
    try:
        data = tomllib.loads(path.read_text(encoding="utf-8"))
        parameters = tuple(WizardParameter(**p) for p in data.get("param", ()))
        return Wizard(name, data["summary"], data["about"], data["text"], parameters)
    except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError, KeyError, TypeError) as error:
        raise failed(f"{path} is not a wizard: {error}", "correct the file", reason="invalid-file") from None


def wizard_names() -> list[str]:
    return sorted(_files())
