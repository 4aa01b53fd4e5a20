"""`crm_error`: show the names and meanings of exit codes and of the result codes in Pacemaker's logs."""

from __future__ import annotations

import errno
import os

from hashell.agenttools.errors import describe_status
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.model.cib.document import Rc, rc_text
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings

#: Pacemaker's legacy codes, from 201 upwards.
_LEGACY_NAMES = (
    "generic", "no_quorum", "schema_validation", "transform_failed", "old_data", "diff_failed", "diff_resync",
    "cib_modified", "cib_backup", "cib_save", "schema_unchanged", "cib_corrupt", "multiple", "node_unknown", "already",
    "bad_nvpair", "unknown_format",
)  # fmt: skip
#: Pacemaker's standard codes, from -1001 downwards.
_STANDARD_NAMES = (
    "error", "unknown_format", "bad_nvpair", "already", "node_unknown", "multiple", "cib_corrupt", "cib_save",
    "cib_backup", "cib_modified", "diff_resync", "diff_failed", "old_data", "transform_failed", "schema_unchanged",
    "schema_validation", "no_quorum", "ipc_unauthorized", "ipc_unresponsive", "ipc_pid_only", "op_unsatisfied",
    "undetermined", "before_range", "within_range", "after_range", "no_output", "no_input", "underflow", "dot_error",
    "graph_error", "invalid_transition", "unpack_error", "duplicate_id", "disabled", "bad_input", "bad_xml_patch",
    "no_transaction", "ns_resolution", "compression", "no_dc", "ipc_more", "cs_internal", "digest_mismatch",
)  # fmt: skip

Codes = dict[int, tuple[str, str]]


def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("crm_error", "Show the meaning of result codes. By default, they are Pacemaker's legacy codes.")
    options.add_argument("codes", nargs="*", type=int, metavar="CODE", help="the codes to explain (default: all)")
    options.command("-X", "--exit", text="explain exit codes")
    options.command("-r", "--rc", text="explain Pacemaker's standard return codes")
    options.switch("-n", "--name", text="show each code's name too")
    options.switch("-l", "--list", text="list all known codes")
    options.add_output()
    given = options.parse(words)
    known = _list_exit_codes() if given.command == "exit" else _list_return_codes(legacy=not given.command)
    is_list = given.list or not given.codes
    with Output("crm_error", words, given) as out:
        for code in sorted(known) if is_list else given.codes:
            name, text = _look_up(known, code, given.command)
            element = out.add("result-code", code=str(code))
            if given.name:
                element.set("name", name)
            element.set("description", text)
            if is_list:
                out.print(f"{code:5}: {name:<26}  {text}" if given.name else f"{code:5}: {text}")
            else:
                out.print(f"{name} - {text}" if given.name else text)
    return out.code


def _look_up(known: Codes, code: int, kind: str | None) -> tuple[str, str]:
    if kind == "exit":
        return known.get(code, ("CRM_EX_UNKNOWN", describe_status(code)))
    number = code if kind else abs(code)
    return known.get(number, ("Unknown", "Error" if number < 0 else f"Unknown error {number}"))


def _list_exit_codes() -> Codes:
    names = {int(code): code.name for code in ExitCode if code not in (ExitCode.DRIFT, ExitCode.REFUSED)}
    names |= {114: "NO_DC", 190: "DEGRADED", 191: "DEGRADED_PROMOTED", 193: "NONE"}
    return {code: (f"CRM_EX_{name}", describe_status(code)) for code, name in names.items()}


def _list_return_codes(*, legacy: bool) -> Codes:
    known = {code: (name, os.strerror(code)) for code, name in errno.errorcode.items()}
    known[0] = ("pcmk_rc_ok", "OK")
    if legacy:
        return known | {201 + n: (f"pcmk_err_{name}", _describe(name)) for n, name in enumerate(_LEGACY_NAMES)}
    return known | {-1001 - n: (f"pcmk_rc_{name}", _describe(name)) for n, name in enumerate(_STANDARD_NAMES)}


def _describe(name: str) -> str:
    """Return the message for a result code, or its name in words if hashell never returns that code."""
    code = Rc.__members__.get(name.upper())
    return name.replace("_", " ").capitalize() if code is None else rc_text(code)
