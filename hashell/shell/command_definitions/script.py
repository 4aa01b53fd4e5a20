"""The script level (configuration wizards) and the template level (saved wizard parameters)."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

_SCRIPT = Argument("SCRIPT", "scripts")
_VALUES = Argument("NAME=VALUE", "script_values", optional=True, repeat=True)
_NAME = Argument("NAME", "templates")


def script_level() -> Level:
    return Level("script", "run configuration wizards", (
        Command("list", "script.wizards:list_", "list the configuration wizards",
                (Argument("all|names", "", ("all", "names"), optional=True, repeat=True),), "list [all] [names]",
                read_only=True, example="list",
                crmsh="other: there are fewer scripts, some also under crmsh's names; set SAP, DB2, Oracle and GFS2 "
                      "up with `configure primitive`"),
        Command("show", "script.wizards:show", "describe a configuration wizard and its parameters",
                (_SCRIPT, Argument("all", "", ("all",), optional=True)), "show SCRIPT", ("info", "describe"),
                example="show web-server", crmsh="same"),
        Command("verify", "script.wizards:verify", "preview a wizard's configuration without applying it", (_SCRIPT,
                _VALUES),
                "verify SCRIPT NAME=VALUE…",
                example="verify virtual-ip id=web-ip ip=192.0.2.7",
                crmsh="better: also shows what the cluster would do"),
        Command("run", "script.wizards:run", "run a wizard and commit its configuration", (_SCRIPT, _VALUES),
                "run SCRIPT NAME=VALUE…\n\nShows the statements and the resulting actions, asks for confirmation at "
                "a terminal, and commits.\nWith the global option -n, nothing is committed.\n\nWith prepare=yes, some "
                "wizards first check and prepare the hosts: they install packages, write\nfiles and set up the "
                "replication. `script verify` prints those commands and files.", changes=True,
                example="run virtual-ip id=web-ip ip=192.0.2.7",
                crmsh="other: shows the statements and what the cluster would do, then asks at a terminal; it "
                      "installs packages only with prepare=yes"),
        Command("json", "script.json_api:json_", "list, describe or run configuration wizards, with JSON output",
                (Argument("SCRIPT|REQUEST", "scripts", optional=True, repeat=True),),
                "json [SCRIPT…]\njson REQUEST\n\nREQUEST is a JSON array in crmsh's format: [\"list\"], [\"show\", "
                "NAME], [\"verify\", NAME, VALUES] or\n[\"run\", NAME, VALUES]. The reply is one object per line, "
                "followed by \"end\".", example="json virtual-ip", crmsh="same"),
    ))  # fmt: skip


def template_level() -> Level:
    chosen = Argument("NAME", "templates", optional=True)
    return Level("template", "save wizard parameters to edit and apply later", (
        Command("new", "configure.template:new", "save a configuration wizard's parameters as a template",
                (Argument("NAME"), Argument("SCRIPT|params|NAME=VALUE", "scripts", optional=True, repeat=True)),
                "new [NAME] SCRIPT… [params NAME=VALUE…]\n\nNAME defaults to the wizard's name. A NAME that you "
                "give also becomes the id of the generated\nresource, unless you set id=.",
                example="new intranet virtual-ip params id=net-ip ip=192.0.2.7", crmsh="same"),
        Command("list", "configure.template:list_", "list wizards and saved templates",
                (Argument("templates|configs", "", ("templates", "configs"), optional=True),),
                "list [templates|configs]\n\n`templates` lists only the wizards, and `configs` only the saved "
                "templates.",
                example="list", crmsh="same"),
        Command("show", "configure.template:show", "show the configuration that a saved template generates", (chosen,),
                "show [NAME]",
                example="show kept", crmsh="same"),
        Command("load", "configure.template:load", "select a saved template for later commands and show its values",
                (chosen,),
                "load [NAME]\n\n`show`, `edit` and `apply` then default to this template. Without NAME, clears the "
                "selection.",
                example="load kept\napply update", crmsh="same"),
        Command("edit", "configure.template:edit", "edit the parameter values of a saved template", (chosen,),
                "edit [NAME]", example="edit kept", needs="terminal", crmsh="same"),
        Command("apply", "configure.template:apply", "load a saved template's configuration as uncommitted changes",
                (Argument("replace|update|NAME", "templates", ("replace", "update"), optional=True), chosen),
                "apply [replace|update] [NAME]\n\nreplace, the default, first erases everything except the nodes.",
                example="apply update kept", crmsh="same"),
        Command("delete", "configure.template:delete", "delete a saved configuration template",
                (_NAME, Argument("force", "", ("force",), optional=True)), "delete NAME [force]",
                example="delete kept", crmsh="same"),
    ))  # fmt: skip
