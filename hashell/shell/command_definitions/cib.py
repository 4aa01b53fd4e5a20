"""The cib level: shadow CIBs, which are copies of the configuration for trying out changes."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, LazyLevel, Level

_NAME = Argument("NAME", "shadows")
_OPT = Argument("NAME", "shadows", optional=True)
_WORDS = Argument("OPTION", "", ("withstatus", "force", "empty"), optional=True, repeat=True)
_STATUS = Argument("withstatus", "", ("withstatus",), optional=True)


def cib_level() -> Level:
    return Level("cib", "work on copies of the configuration (shadow CIBs)", (
        Command("new", "cib.shadow:new", "create a shadow CIB and switch to it", (_OPT, _WORDS),
                "new [NAME] [withstatus] [force] [empty]\n\nCopies the live configuration. `configure` then changes "
                "only the copy, until `use live`. If you run\n`new` from the login shell, select the copy in later "
                "commands with `hashell -c NAME configure`.\nPlans use the live status, unless withstatus "
                "stores the present one in the copy.",
                switches_cib=True, example="new trial withstatus",
                crmsh=
                    "better: as a single command it explains how to select the copy (-c NAME); unknown arguments "
                    "are rejected"),
        Command("use", "cib.shadow:use", "switch to a shadow CIB, or back to the live CIB", (_OPT, _STATUS),
                "use [NAME|live] [withstatus]\n\nwithstatus copies the live status section into the shadow CIB.",
                switches_cib=True, example="use trial", crmsh="same"),
        Command("commit", "cib.shadow:commit", "apply a shadow CIB to the cluster", (_OPT,),
                "commit [NAME]\n\nReplaces the live configuration, but keeps a stop, standby, maintenance or ban made "
                "since `new`.\nIt asks before it reverts other changes made since then; a script needs -y for that.",
                changes=True, example="commit trial",
                crmsh=
                    "better: asks before deleting running resources (use -y in scripts), and never replaces them "
                    "with an empty shadow CIB"),
        Command("diff", "cib.shadow:diff", "compare the current shadow CIB with the live CIB", (), "diff",
                spares_cib=True, example="use trial\ndiff",
                crmsh="better: reports an error if no shadow CIB is in use"),
        Command("reset", "cib.shadow:reset", "overwrite a shadow CIB with the live configuration", (_NAME,),
                "reset NAME", spares_cib=True, example="reset trial",
                crmsh="better: does not create a missing shadow CIB"),
        Command("delete", "cib.shadow:delete", "delete a shadow CIB", (_NAME,), "delete NAME",
                spares_cib=True, example="delete trial",
                crmsh="better: reports an error if the shadow CIB does not exist"),
        Command("list", "cib.shadow:list_", "list shadow CIBs", (), "list", read_only=True, example="list",
                crmsh="same"),
        Command("import", "cib.shadow:import_", "create a shadow CIB from a file", (Argument("FILE", "files"), _OPT),
                "import FILE|NUMBER [NAME]\n\nFILE is a CIB or a scheduler input, such as pe-input-12.bz2. NUMBER "
                "selects a scheduler input from\nthe history.",
                switches_cib=True, example="import pe-input-1.bz2 yesterday", crmsh="same"),
    ), (LazyLevel("cibstatus", "cibstatus:cibstatus_level"),), skill="administrator")  # fmt: skip
