"""The assist level below configure: helpers for changes that involve several resources."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_RSCS = Argument("RESOURCE", "primitives", repeat=True)


def assist_level() -> Level:
    return Level("assist", "help with larger changes of the configuration", (
        Command("template", "assist:template", "make a template of what primitives have in common", (_RSCS,),
                "template RESOURCE RESOURCE…\n\nWhat is equal in all of them moves into a new rsc_template: "
                "parameters, meta attributes and\noperations.", example="template ip log",
                crmsh="better: equal operations move into the template as well"),
        Command("weak-bond", "assist:weak_bond", "keep resources together without making one depend on another",
                (_RSCS,),
                "weak-bond RESOURCE RESOURCE…\n\nCreates a dummy resource, and a colocation of the others with it. "
                "If one resource fails, all of them\nmove, but none waits for another.", ("weak_bond",),
                example="weak-bond web cache", crmsh="same"),
    ))  # fmt: skip
