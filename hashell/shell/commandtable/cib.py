"""The cib level: shadow CIBs, which are copies of the configuration for trying out changes."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Below, Command, Level

_NAME = Argument("NAME", "shadows")
_OPT = Argument("NAME", "shadows", optional=True)
_WORDS = Argument("OPTION", "", ("withstatus", "force", "empty"), optional=True, repeat=True)
_STATUS = Argument("withstatus", "", ("withstatus",), optional=True)


def cib_level() -> Level:
    return Level("cib", "work on copies of the configuration (shadow CIBs)", (
        Command("new", "cib:new", "make a shadow CIB and use it", (_OPT, _WORDS),
                "new [NAME] [withstatus] [force] [empty]\n\nCopies the configuration. From then on `configure` "
                "changes only the copy, until `use live`.\nAfter `new` as a single command, name the copy in later "
                "ones: hashell -c NAME configure.\nwithstatus copies the state as well, so that `commit --plan` can "
                "tell what would happen.",
                example="new trial withstatus",
                crmsh="better: as a single command it says how to go on with the copy (-c NAME); unknown words are "
                      "refused"),
        Command("use", "cib:use", "work on a shadow CIB, or on the cluster again", (_OPT, _STATUS),
                "use [NAME|live] [withstatus]\n\nwithstatus copies the state of the cluster into the shadow CIB.",
                example="use trial", crmsh="same"),
        Command("commit", "cib:commit", "make a shadow CIB the configuration of the cluster", (_OPT,), "commit [NAME]",
                changes=True, example="commit trial",
                crmsh="better: asks before it deletes resources that run, in scripts say yes with -y; never takes an "
                "empty one in the place of what runs"),
        Command("diff", "cib:diff", "show how the shadow CIB in use differs from the cluster", (), "diff",
                example="use trial\ndiff",
                crmsh="better: says so when no copy is in use"),
        Command("reset", "cib:reset", "copy the cluster's configuration into a shadow CIB again", (_NAME,),
                "reset NAME", example="reset trial",
                crmsh="better: does not create a copy that does not exist"),
        Command("delete", "cib:delete", "delete a shadow CIB", (_NAME,), "delete NAME", example="delete trial",
                crmsh="better: says so when there is no such copy"),
        Command("list", "cib:list_", "list shadow CIBs", (), "list", tells=True, example="list", crmsh="same"),
        Command("import", "cib:import_", "make a shadow CIB of a file", (Argument("FILE", "files"), _OPT),
                "import FILE|NUMBER [NAME]\n\nFILE may be an input of the policy engine, such as pe-input-12.bz2; "
                "NUMBER is the number of one.",
                example="import pe-input-1.bz2 yesterday", crmsh="same"),
    ), (Below("cibstatus", "cibstatus:cibstatus_level"),), skill="administrator")  # fmt: skip
