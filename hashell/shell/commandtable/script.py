"""The script level (configuration wizards) and the template level (saved wizard parameters)."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_SCRIPT = Argument("SCRIPT", "scripts")
_VALUES = Argument("NAME=VALUE", "script_values", optional=True, repeat=True)
_NAME = Argument("NAME", "templates")


def script_level() -> Level:
    return Level("script", "make common set-ups of a few values", (
        Command("list", "script:list_", "list the scripts",
                (Argument("all|names", "", ("all", "names"), optional=True, repeat=True),), "list [all] [names]",
                tells=True, example="list",
                crmsh="other: there are fewer scripts, some also under crmsh's names; set SAP, DB2, Oracle and GFS2 "
                      "up with `configure primitive`"),
        Command("show", "script:show", "explain a script and its parameters",
                (_SCRIPT, Argument("all", "", ("all",), optional=True)), "show SCRIPT", ("info", "describe"),
                example="show web-server", crmsh="same"),
        Command("verify", "script:verify", "show what a script would make, and change nothing", (_SCRIPT, _VALUES),
                "verify SCRIPT NAME=VALUE…",
                example="verify virtual-ip id=web-ip ip=192.0.2.7",
                crmsh="better: also shows what the cluster would do"),
        Command("run", "script:run", "make the set-up", (_SCRIPT, _VALUES),
                "run SCRIPT NAME=VALUE…\n\nShows the statements and what the cluster would do, asks at a terminal, "
                "and commits. -n only shows.", changes=True,
                example="run virtual-ip id=web-ip ip=192.0.2.7",
                crmsh="other: shows the statements and what the cluster would do, then asks at a terminal; it "
                      "installs no packages"),
        Command("json", "scriptjson:json_", "describe scripts for other programs",
                (Argument("SCRIPT|REQUEST", "scripts", optional=True, repeat=True),),
                "json [SCRIPT…]\njson REQUEST\n\nREQUEST is a JSON array as crmsh takes it: [\"list\"], "
                "[\"show\", NAME], or\n[\"verify\", NAME, VALUES] and [\"run\", NAME, VALUES]; the answer has one "
                "object a line, then \"end\".", example="json virtual-ip", crmsh="same"),
    ))  # fmt: skip


def template_level() -> Level:
    chosen = Argument("NAME", "templates", optional=True)
    return Level("template", "values of scripts, kept in files", (
        Command("new", "template:new", "make a template of one or more scripts",
                (Argument("NAME"), Argument("SCRIPT|params|NAME=VALUE", "scripts", optional=True, repeat=True)),
                "new [NAME] SCRIPT… [params NAME=VALUE…]\n\nWithout NAME that of the script. The id of what it makes "
                "is NAME, unless id= is given.",
                example="new intranet virtual-ip params id=net-ip ip=192.0.2.7", crmsh="same"),
        Command("list", "template:list_", "list scripts and templates",
                (Argument("templates|configs", "", ("templates", "configs"), optional=True),),
                "list [templates|configs]\n\ntemplates: the scripts they are made of; configs: those made.",
                example="list", crmsh="same"),
        Command("show", "template:show", "show the statements a template makes", (chosen,), "show [NAME]",
                example="show kept", crmsh="same"),
        Command("load", "template:load", "take a template for the commands that follow, and show its values", (chosen,),
                "load [NAME]\n\n`show`, `edit` and `apply` then need no name; without NAME none is taken.",
                example="load kept\napply update", crmsh="same"),
        Command("edit", "template:edit", "edit the values of a template", (chosen,), "edit [NAME]",
                example="edit kept", needs="terminal", crmsh="same"),
        Command("apply", "template:apply", "put a template into the working copy",
                (Argument("replace|update|NAME", "templates", ("replace", "update"), optional=True), chosen),
                "apply [replace|update] [NAME]\n\nreplace, the default, starts from nothing but the nodes.",
                example="apply update kept", crmsh="same"),
        Command("delete", "template:delete", "delete a template",
                (_NAME, Argument("force", "", ("force",), optional=True)), "delete NAME [force]",
                example="delete kept", crmsh="same"),
    ))  # fmt: skip
