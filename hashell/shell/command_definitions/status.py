"""The top-level commands that inspect the cluster: status, verify and why."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command

OUTPUT = "--output-as=text|json|xml selects the output format."
#: The crm_mon option for each keyword of `status` (docs/protocols/crm-language.md 8). The options work directly too.
STATUS_KEYWORDS = {
    "bynode": "-n", "inactive": "-r", "ops": "-o", "timing": "-t", "failcounts": "-f", "verbose": "", "quiet": "",
    "simple": "", "tickets": "-c", "noheaders": "-D", "detail": "-R", "brief": "-b", "full": "-ncrft",
}  # fmt: skip
STATUS_FORMS = ("xml", "json", "html")


def status_commands() -> tuple[Command, ...]:
    words = (*STATUS_KEYWORDS, *STATUS_FORMS)
    return (
        Command("status", "toplevel.status:status", "show the state of the cluster",
                (Argument("OPTION", "", words, optional=True, repeat=True),),
                f"status [{'|'.join(words)}] [--output-as=text|json|xml]\n\n{OUTPUT} The display options of "
                "crm_mon also work,\nsuch as --node NODE and --resource RESOURCE.", ("st",), formats_output=True,
                read_only=True, example="status bynode inactive",
                crmsh="better: lists the problems, except with a filter such as --node; `quiet` and `verbose` have no "
                      "effect",
                parser="hashell.shell.commands.toplevel.status"),
        Command("verify", "toplevel.status:verify", "check the configuration of the cluster for errors",
                (Argument("scores", "", ("scores",), optional=True),), "verify [scores]", read_only=True,
                example="verify", crmsh="same", ignores_after=0),
        Command("why", "toplevel.status:why", "explain the state of a resource or node",
                (Argument("RESOURCE|NODE", "members"), Argument("NODE", "nodes", optional=True)),
                "why RESOURCE|NODE [NODE] [--output-as=text|json|xml]\n\nFor a resource, shows the scheduler's "
                "reasons for its placement, each with the command that removes\nit. For a node, shows its state and "
                "when it was last fenced.", formats_output=True, read_only=True, example="why web", crmsh="new"),
    )  # fmt: skip
