"""User preferences: their names, defaults, validation and file.

See docs/protocols/crm-language.md 7.
"""

from __future__ import annotations

import os
from pathlib import Path

from hashell.client.diagnostics import Warned, failed
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.values.scalars import boolean


@dataclass(frozen=True)
class Preference:
    """The definition of a user preference: its name, default, description and allowed values.

    If the allowed values are 'yes' and 'no', any boolean spelling is accepted.
    """

    name: str
    default: str
    about: str
    choices: tuple[str, ...] = ()

    def normalize(self, value: str) -> str:
        """Validate a value and return its normalized form. Raises HashellError."""
        if self.name == "color.scheme":
            # crmsh has a sixth colour, for scores, and the colour name `normalize`.
            names = value.replace("normal", "white").split(",")
            if len(names) not in (5, 6) or any(name not in COLOURS for name in names):
                raise failed(
                    f"'{value}' is not a colour scheme",
                    f"expected five comma-separated colours (for keywords, ids, names, values and references), "
                    f"chosen from {', '.join(COLOURS)}",
                    reason="invalid-value",
                )
            return ",".join(names[:5])
        if self.name == "color.style":
            value = value.removeprefix("uppercase,").removesuffix(",uppercase")
        if self.choices == ("yes", "no"):
            if (chosen := boolean(value)) is not None:
                return "yes" if chosen else "no"
        elif not self.choices or value in self.choices:
            return value
        raise failed(
            f"invalid value '{value}' for {self.name}",
            f"expected one of {', '.join(self.choices)}",
            reason="invalid-value",
        )


_BOOLEAN = ("yes", "no")
COLOURS = ("black", "red", "green", "yellow", "blue", "magenta", "cyan", "white")
PREFERENCES: dict[str, Preference] = {
    p.name: p
    for p in (
        Preference("core.editor", "", "the editor for `edit`; default: $VISUAL, $EDITOR, vim, vi, emacs, nano"),
        Preference("core.pager", "", "the pager for long output; default: $PAGER, less, more; cat disables paging"),
        Preference("core.user", "", "the user to switch to with sudo when the shell starts"),
        Preference(
            "core.skill_level",
            "expert",
            "your skill level, which limits the available commands: operator, administrator or expert",
            ("operator", "administrator", "expert"),
        ),
        Preference("core.add_quotes", "yes", "keep command-line arguments that contain spaces as one word", _BOOLEAN),
        Preference(
            "core.manage_children",
            "ask",
            "whether starting or stopping a group overrides conflicting settings of its members",
            ("ask", "always", "never"),
        ),
        Preference("core.sort_elements", "yes", "whether `configure show` sorts objects by id", _BOOLEAN),
        Preference(
            "core.check_frequency",
            "always",
            "when to run semantic checks of the configuration",
            ("always", "on-verify", "never"),
        ),
        Preference(
            "core.check_mode",
            "strict",
            "whether semantic errors block a commit (strict) or are only warnings (relaxed)",
            ("strict", "relaxed"),
        ),
        Preference("core.wait", "no", "wait after each change until the cluster has settled", _BOOLEAN),
        Preference("core.strict", "no", "check a script's syntax before running it, as --strict does", _BOOLEAN),
        Preference("core.debug", "no", "print debugging details", _BOOLEAN),
        Preference("core.force", "no", "answer yes to all prompts", _BOOLEAN),
        Preference(
            "core.obscure_pattern", "passw*", "further names whose values are redacted: globs separated by spaces or |"
        ),
        Preference(
            "color.style",
            "color",
            "the output style: plain, color (on terminals) or color-always; uppercase is treated as plain",
            ("plain", "color", "color-always", "uppercase"),
        ),
        Preference(
            "color.scheme",
            "cyan,white,green,yellow,blue",
            "colours of keywords, ids, names, values and references, joined by commas",
        ),
    )
}
_SHORT = {name.partition(".")[2].replace("_", "-"): name for name in PREFERENCES}


#: Names of commands that set an option of another name.
_OTHER_NAMES = {"output": "color.style", "colorscheme": "color.scheme"}
#: Options of crmsh that are safe to ignore. Others, such as core.no_ssh and the paths, are refused.
UNUSED_PREFERENCES = ("core.dot", "core.dotty", "core.ptest", "core.ignore_missing_metadata")


def preferences_file() -> Path:
    base = os.environ.get("XDG_CONFIG_HOME") or str(Path(os.environ.get("HOME", "/")) / ".config")
    return Path(base) / "hashell" / "hashell.conf"


def lookup_preference(name: str) -> Preference | None:
    """Return the preference with this name, whose section prefix is optional, or None."""
    name = _OTHER_NAMES.get(name, name)
    return PREFERENCES.get(name) or PREFERENCES.get(_SHORT.get(name.replace("_", "-"), ""))


def find_preference(name: str) -> Preference:
    """Return the result of `lookup_preference`. Raises HashellError if there is none."""
    found = lookup_preference(name)
    if found is None:
        names = " ".join(PREFERENCES)
        raise failed(f"there is no option {name}", f"options: {names}", reason="no-such-preference")
    return found


class Preferences:
    """The effective preferences: defaults, overridden by the file, overridden by this session's settings."""

    def __init__(self) -> None:
        self.values: dict[str, str] = {}
        self.problems: list[Warned] = []
        self._read()

    def _read(self) -> None:
        if not preferences_file().exists():
            return
        import configparser

        from hashell.system.limited_reads import read_settings_text

        parser = configparser.ConfigParser(interpolation=None)
        try:
            parser.read_string(read_settings_text(preferences_file()), str(preferences_file()))
        except (configparser.Error, OSError) as error:
            reason = str(error).splitlines()[0]
            message = f"cannot read {preferences_file()}: {reason}"
            self.problems.append(
                Warned(message=message, hint="the saved options are ignored until you correct the file")
            )
            return
        for section in parser.sections():
            for name, value in parser.items(section):
                try:
                    self.set(f"{section}.{name}", value)
                except HashellError as error:
                    cause = error.diagnostics[0]
                    self.problems.append(Warned(message=f"{preferences_file()}: {cause.text()}", hint=cause.remedy()))

    def get(self, name: str) -> str:
        return self.values.get(name, PREFERENCES[name].default)

    def on(self, name: str) -> bool:
        return self.get(name) == "yes"

    def set(self, name: str, value: str) -> None:
        preference = find_preference(name)
        self.values[preference.name] = preference.normalize(value)

    def save(self) -> Path:
        """Write the non-default values to the preferences file and return its path. Raises HashellError."""
        from hashell.system.atomicfile import write_atomically

        sections: dict[str, str] = {}
        for name, value in sorted(self.values.items()):
            section, _, key = name.partition(".")
            if value != PREFERENCES[name].default:
                sections[section] = sections.get(section, "") + f"{key} = {value}\n"
        path = preferences_file()
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            write_atomically(path, "".join(f"[{section}]\n{lines}\n" for section, lines in sections.items()))
        except OSError as error:
            raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None
        return path
