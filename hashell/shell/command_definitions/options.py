"""The options level: the user's preferences."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

_NAME = Argument("OPTION", "options")


#: Options with a command of their own, and the value of the example.
_SINGLE = (("add-quotes", "no"), ("check-frequency", "on-verify"), ("check-mode", "relaxed"),
           ("colorscheme", "cyan,white,green,yellow,blue"), ("editor", "nano"), ("manage-children", "always"),
           ("output", "plain"), ("pager", "less"), ("skill-level", "operator"), ("sort-elements", "no"),
           ("user", "hacluster"), ("wait", "yes"))  # fmt: skip


def _setter_command(name: str, value: str) -> Command:
    from hashell.shell.preferences import find_preference

    preference = find_preference(name)
    return Command(
        name,
        f"options:set_one {preference.name}",
        f"set the shell preference {preference.name}",
        (Argument("VALUE", "", preference.choices, optional=name == "user"),),
        f"{name} VALUE\n\n{preference.about}",
        (name.replace("-", "_"),) if "-" in name else (),
        example=f"{name} {value}",
        crmsh="other: `uppercase` has no effect" if name == "output" else "same",
    )


def options_level() -> Level:
    return Level("options", "show and set shell preferences", (
        Command("show", "options:show", "show the shell preferences",
                (Argument("all|OPTION", "options", optional=True),),
                "show [all|OPTION]\n\nWithout arguments, shows the options that differ from their defaults.", ("list",),
                read_only=True, example="show all",
                crmsh="other: shows what differs from the defaults; `show all` has every option"),
        Command("set", "options:set_", "set a shell preference", (_NAME, Argument("VALUE")),
                "set OPTION VALUE\n\nInteractively or in a script, the value lasts until the session ends, unless "
                "you `save` it. As a\nsingle command, `set` saves it immediately.", example="set check-mode relaxed",
                crmsh="other: options are kept in ~/.config/hashell, so you can use both shells side by side; only "
                      "`colorscheme` sets colours"),
        Command("save", "options:save",
            "save the shell preferences for future sessions", (), "save", example="set check-mode relaxed\nsave",
                crmsh="same"),
        Command("reset", "options:reset",
            "reset all shell preferences to their defaults", (), "reset", example="reset", crmsh="same"),
        *(_setter_command(name, value) for name, value in _SINGLE),
    ))  # fmt: skip
