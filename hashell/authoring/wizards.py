"""Configuration wizards: parameterized templates for common setups, and their expansion into crm statements.

A wizard is a TOML file in `library/` whose text has one statement per line:

- `${name}` is replaced with a value. A word `x=${name}` is dropped if the value is empty.
- A line starting with `?name ` is kept only if the parameter is set, and one with `!name ` only if it is not.
- `*name ` repeats a line for each `${item}` of a list. `${other.item}` is the matching item of another list.
  An item of the form KEY=VALUE also has `${item.key}` and `${item.value}`, and `${name.first}` is a parameter's value
  for the first item only.
- `${name.suffix}` numbers the items of a list for ids: nothing, -2, -3 and so on. In a line without `*`, the word that
  contains it is repeated for each item.
"""

from __future__ import annotations

import difflib
import json
import os
import re
import tomllib
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from hashell.authoring.parameter_kinds import Unusable, check_subnet, read_value, split_list_value
from hashell.client.diagnostics import failed
from hashell.grammar.render.quoting import quote
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import redact_value
from hashell.system.limited_reads import read_settings_text

LIBRARY = Path(__file__).with_name("library")
_PLACE = re.compile(r"\$\{([\w.-]+)\}")
_CONDITION = re.compile(r"([?!*])(\w+) (.*)\Z")
_SUFFIX = re.compile(r"\$\{(\w+)\.suffix\}")


@dataclass(frozen=True)
class WizardParameter:
    """A parameter of a configuration wizard.

    `kind` is its type: string, secret, node, resource, list, or a key of `READERS`.
    A secret must have the name of the agent's parameter; `script run` stores it outside the CIB.
    For a list, `like` may name another list parameter that must have the same number of items. `names` holds the
    parameter's names in the equivalent crmsh script, which are accepted as aliases.
    """

    name: str
    about: str
    required: bool = False
    default: str = ""
    kind: str = "string"
    like: str = ""
    names: tuple[str, ...] | list[str] = ()

    @property
    def is_secret(self) -> bool:
        return self.kind == "secret" or self.kind.endswith("-password")

    def problem(self, value: str) -> str:
        """Return why a value is invalid for this wizard parameter, such as "is not a number", or '' if it is valid."""
        try:
            read_value(self.kind, value)
        except Unusable as error:
            return error.problem
        return ""


@dataclass(frozen=True)
class Wizard:
    """A wizard: a template of crm statements, with its description and parameters."""

    name: str
    summary: str
    about: str
    text: str
    parameters: tuple[WizardParameter, ...]
    preparation: str = ""  #: names the built-in preparation of the hosts, if there is one
    host_parameters: tuple[WizardParameter, ...] = ()  #: only for that preparation
    prepared_text: str = ""  #: replaces `text` on prepared hosts

    def with_preparation(self) -> Wizard:
        """Return the wizard as it runs with prepare=yes."""
        parameters = (*self.parameters, *self.host_parameters)
        return replace(self, text=self.prepared_text or self.text, parameters=parameters, host_parameters=())

    def has(self, name: str) -> bool:
        return any(name == p.name or name in p.names for p in self.parameters)

    def parameter(self, name: str) -> WizardParameter:
        """Return a parameter by name or alias. Raises HashellError, suggesting the closest name, if it is unknown."""
        names = [p.name for p in self.parameters]
        for parameter in self.parameters:
            if name == parameter.name or name in parameter.names:
                return parameter
        if any(name == parameter.name for parameter in self.host_parameters):
            message = f"wizard {self.name} takes {name} only when it prepares the hosts"
            raise failed(message, "add prepare=yes", reason="no-such-parameter")
        near = difflib.get_close_matches(name, [*names, *(["prepare"] if self.preparation else [])], 1)
        raise failed(
            f"wizard {self.name} has no parameter {name}",
            f"did you mean '{near[0]}'?" if near else f"parameters: {' '.join(names)}",
            reason="no-such-parameter",
        )

    def values(self, given: Mapping[str, str]) -> dict[str, str]:
        """Return all values, with defaults, as their programs need them. Raises HashellError if one is unusable."""
        given = {self.parameter(name).name: value for name, value in given.items()}
        found = {p.name: given.get(p.name, "") or p.default for p in self.parameters}
        missing = [p.name for p in self.parameters if p.required and not found[p.name]]
        if missing:
            raise failed(
                f"wizard {self.name} needs a value for {', '.join(missing)}",
                f"`script show {self.name}` explains the parameters",
                reason="missing-argument",
            )
        # The netmask is read before the addresses that must suit it.
        for parameter in sorted(self.parameters, key=lambda each: each.kind != "netmask"):
            found[parameter.name] = self._read(parameter, found)
        for parameter in self.parameters:
            value = found[parameter.name]
            if parameter.like and parameter.like not in found:
                raise self._undefined_error(f"the 'like' key of parameter {parameter.name}", parameter.like)
            if parameter.like and len(split_list_value(value)) != len(split_list_value(found[parameter.like])):
                raise failed(
                    f"{self.name}: {parameter.name} has {len(split_list_value(value))} items and {parameter.like} has "
                    f"{len(split_list_value(found[parameter.like]))}",
                    "give both lists the same number of items",
                    reason="conflicting-arguments",
                )
        return found

    def _read(self, parameter: WizardParameter, values: Mapping[str, str]) -> str:
        """Return the normalized value of one parameter. Raises HashellError."""
        given = values[parameter.name]
        try:
            value = given and read_value(parameter.kind, given)
            if value and parameter.kind.endswith("virtual-ip"):
                check_subnet(value, values)
        except Unusable as error:
            message = f"{self.name}: {parameter.name}={redact_value(parameter.name, given)} {error.problem}"
            raise failed(message, error.remedy or parameter.about, reason="invalid-value") from None
        return value

    def generate(self, given: Mapping[str, str]) -> str:
        """Fill this wizard's template with the user's parameter values, and return the crm configuration text.

        Raises HashellError.
        """
        if not self.text:
            hint = f"script run {self.name} prepare=yes"
            raise failed(f"the wizard {self.name} only prepares hosts", hint, reason="missing-argument")
        values = self.values(given)
        lines: list[str] = []
        for number, line in enumerate(self.text.strip().splitlines(), 1):
            try:
                lines += _expand_line(line, values)
            except KeyError as error:
                raise self._undefined_error(f"line {number} of the wizard's text", error.args[0]) from None
        from hashell.grammar.render.formatter import format_text

        return format_text("\n".join(lines) + "\n")

    def _undefined_error(self, place: str, name: str) -> HashellError:
        """Return the error for a wizard template that refers to an undefined variable."""
        owner, _, last = name.rpartition(".")
        if last == "item" and (not owner or self.has(owner)):
            hint = "list items exist only in a line starting with `*LIST `, whose lists must have the same length"
        else:
            hint = "declare it in a [[param]] table of the wizard's file, or correct the name"
        return failed(f"wizard {self.name}: {place} refers to {name}, which is undefined", hint, reason="invalid-file")


def _expand_line(line: str, values: Mapping[str, str]) -> list[str]:
    match = _CONDITION.match(line)
    if match is None:
        return [_substitute_values(line, values)]
    sign, name, rest = match.groups()
    if sign == "*":
        count = len(split_list_value(values[name]))
        return [_substitute_values(rest, _add_item_values(values, name, index)) for index in range(count)]
    return [_substitute_values(rest, values)] if bool(values[name]) == (sign == "?") else []


def _add_item_values(values: Mapping[str, str], name: str, index: int) -> dict[str, str]:
    """Return the values for the line of one item of the list `name`."""
    found = dict(values)
    for key, value in values.items():
        found[f"{key}.first"] = "" if index else value
        if index < len(items := split_list_value(value)):
            found[f"{key}.item"], found[f"{key}.suffix"] = items[index], _format_suffix(index)
    found["item"] = found[f"{name}.item"]
    found["item.key"], _, found["item.value"] = found["item"].partition("=")
    return found


def _format_suffix(index: int) -> str:
    return f"-{index + 1}" if index else ""


def _repeat_word(word: str, values: Mapping[str, str]) -> list[str]:
    """Return a word with `${name.suffix}` once for each item, unless its whole line is being repeated."""
    found = _SUFFIX.search(word)
    if found is None or f"{found[1]}.suffix" in values:
        return [word]
    return [word.replace(found[0], _format_suffix(n)) for n in range(len(split_list_value(values[found[1]])))]


def _substitute_values(line: str, values: Mapping[str, str]) -> str:
    words = []
    for word in (each for written in line.split(" ") for each in _repeat_word(written, values)):
        name, equals, template = word.partition("=")
        target = template if equals else word
        if equals and _PLACE.fullmatch(target) and not values[_PLACE.fullmatch(target)[1]]:  # type: ignore[index]
            continue
        text = _PLACE.sub(lambda m: values[m[1]], target)
        is_bare = text == target or (":" in text and not re.search(r"""[\s"'\\]""", text))
        words.append(f"{name}={quote(text)}" if equals else text if is_bare else quote(text))
    return " ".join(words)


# crmsh scripts that have no wizard, and the commands that replace them.
_REPLACEMENT_COMMANDS = {"health": "cluster health", "check-uptime": "cluster run uptime"}


def _files() -> dict[str, Path]:
    """Return the wizard files by name. Directories given with --scriptdir take precedence over the library."""
    own = [Path(name) for name in os.environ.get("HASHELL_SCRIPTS", "").split(";") if name]
    return {path.stem: path for folder in (LIBRARY, *reversed(own)) for path in folder.glob("*.toml")}


def _resolve_alias(name: str) -> str:
    """Translate a crmsh script name to the name of the equivalent wizard, or '' if there is none."""
    for stem, path in sorted(_files().items()):
        with suppress(OSError):  # loading that wizard reports the error
            if re.match(r"names = .*" + re.escape(json.dumps(name)), read_settings_text(path)):
                return stem
    return ""


def is_wizard(name: str) -> bool:
    """Return whether `name` is a wizard or a crmsh alias for one."""
    return name in _files() or bool(_resolve_alias(name))


def load_wizard(name: str) -> Wizard:
    """Load a wizard by its name or crmsh alias. Raises HashellError."""
    files = _files()
    if name not in files:
        name = _resolve_alias(name) or name
    path = files.get(name)
    if path is None:
        near = difflib.get_close_matches(name, wizard_names(), 1)
        hint = f"did you mean '{near[0]}'?" if near else "`script list` lists them"
        if name in _REPLACEMENT_COMMANDS:
            hint = f"use this command instead: {_REPLACEMENT_COMMANDS[name]}"
        raise failed(f"there is no script {name}", hint, reason="no-such-script")
    try:
        data = tomllib.loads(read_settings_text(path))
        parameters = tuple(WizardParameter(**p) for p in data.get("param", ()))
        wizard = Wizard(name, data["summary"], data["about"], data["text"], parameters)
        if path.parent == LIBRARY:  # a preparation depends on its wizard's parameters
            wizard = replace(
                wizard,
                preparation=data.get("preparation", ""),
                host_parameters=tuple(WizardParameter(**p) for p in data.get("host_param", ())),
                prepared_text=data.get("prepared_text", ""),
            )
        _check_types(wizard)
    except KeyError as error:
        raise failed(
            f"{path} is not a wizard definition: the key {error} is missing", "add it", reason="invalid-file"
        ) from None
    except (OSError, ValueError, TypeError, RecursionError) as error:
        cause = "it is nested too deeply" if isinstance(error, RecursionError) else getattr(error, "strerror", error)
        raise failed(f"{path} is not a wizard definition: {cause}", "correct the file", reason="invalid-file") from None
    return wizard


def _check_types(wizard: Wizard) -> None:
    """Raise TypeError if a text field of a wizard definition, such as a parameter's default, is not a string."""
    values: list[tuple[str, object]] = [(key, getattr(wizard, key)) for key in ("summary", "about", "text")]
    for each in wizard.parameters:
        values += [
            (f"{key} of {each.name}", getattr(each, key)) for key in ("name", "about", "default", "kind", "like")
        ]
        values += [(f"an alias of {each.name}", alias) for alias in each.names]
    for key, value in values:
        if not isinstance(value, str):
            raise TypeError(f"{key} must be a quoted string")


def wizard_names() -> list[str]:
    return sorted(_files())
