"""`cibadmin`: query and edit the CIB as XML."""

from __future__ import annotations

import argparse
import asyncio
from copy import deepcopy

from lxml import etree

from hashell.agenttools.cib_access import open_cib, query_all, select_source
from hashell.agenttools.errors import ToolError
from hashell.agenttools.hazard_gate import add_risk_option, read_accepted, rehearse
from hashell.agenttools.options import Options, duration
from hashell.agenttools.output import Output
from hashell.agenttools.xml_io import read_xml
from hashell.model.cib.document import CallOption, Rc, empty_cib, ensure_section, section_path
from hashell.model.cib.sections import HIGHEST_SCHEMA
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import HIDDEN
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibError

#: Requests that are not called cib_COMMAND.
_REQUESTS = {"patch": "cib_apply_diff", "delete-all": "cib_delete"}
_NEED_FORCE = ("erase", "delete-all", "upgrade")
_VALIDATED = ("create", "modify", "replace", "patch", "delete", "delete-all")
_DEFAULT_TIMEOUT = 30.0


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("cibadmin", "Query and edit the CIB as XML.")
    options.command("-Q", "--query", text="show the CIB or a part of it")
    options.command("-C", "--create", text="add the input XML to the CIB as a new element")
    options.command("-M", "--modify", text="merge the input XML into the matching CIB element")
    options.command("-R", "--replace", text="replace the matching CIB element with the input XML")
    options.command("-P", "--patch", text="apply a patch from crm_diff")
    options.command("-D", "--delete", text="remove the first CIB element that matches the input XML or --xpath")
    options.command("-d", "--delete-all", text="remove all matches of --xpath")
    options.command("-E", "--erase", text="remove the whole configuration")
    options.command("-B", "--bump", text="increment the epoch (configuration version) of the CIB")
    options.command("-u", "--upgrade", text="convert the CIB to the newest schema")
    options.command("-5", "--md5-sum", text="show the digest of the input XML, as used for CIB files")
    options.command("-6", "--md5-sum-versioned", text="show the digest of the input XML, as used between nodes")
    options.add_argument(
        "-a",
        "--empty",
        nargs="?",
        const=HIGHEST_SCHEMA,
        metavar="SCHEMA",
        help="print the XML of an empty CIB for SCHEMA (default: the newest schema)",
    )
    options.value("-X", "--xml-text", text="use this string as the input XML")
    options.value("-x", "--xml-file", text="read the input XML from this file")
    options.switch("-p", "--xml-pipe", text="read the input XML from standard input")
    options.value("-o", "--scope", text="limit the command to a section, such as resources")
    options.value("-A", "--xpath", text="limit the command to the matches of an XPath")
    options.switch("-e", "--node-path", text="with --xpath: show the path of each matching element instead of its XML")
    options.switch("-n", "--no-children", text="show elements without their children")
    options.switch("-c", "--allow-create", text="with --modify: create the element if it does not exist")
    options.switch("-f", "--force", text="confirm --erase, --delete-all or --upgrade; otherwise accept all risks")
    add_risk_option(options)
    options.value("-t", "--timeout", text="seconds to wait for the result", type=duration)
    options.value("-U", "--user", text="apply the ACLs of this user")
    options.switch(
        "-s",
        "--sync-call",
        "-l",
        "--local",
        "--score",
        text="accepted for compatibility with Pacemaker; this behaviour is always enabled",
    )
    options.add_output(to_file=True)
    given = options.parse(words)
    if not given.command and not given.empty:
        options.error("a command such as --query is required")
    # Pacemaker warns and applies the command to the whole CIB, which turns a typo into data loss.
    if given.scope and section_path(given.scope) is None:
        options.error(f"invalid --scope '{given.scope}': expected a section such as resources or constraints")
    return given


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    with Output("cibadmin", words, given) as out:
        await _perform(settings, given, out)
    return out.code


async def _perform(settings: NodeSettings, given: argparse.Namespace, out: Output) -> None:
    if given.empty:
        empty = empty_cib(given.empty)
        empty.set("epoch", "1")
        out.add_document("output", pretty(empty))
        return
    if given.command in _NEED_FORCE and not given.force:
        raise ToolError(f"--{given.command} cannot be undone; add --force to confirm it", ExitCode.UNSAFE)
    data = _read_input(given)
    if given.command.startswith("md5-sum"):
        _print_digest(data, out, versioned=given.command != "md5-sum")
        return
    op = _REQUESTS.get(given.command, f"cib_{given.command}")
    section = given.scope if given.xpath is None else given.xpath
    options = _call_options(given)
    try:
        async with (
            asyncio.timeout(given.timeout or _DEFAULT_TIMEOUT),
            open_cib(settings, "cibadmin", given.user) as cib,
        ):
            if data is not None and HIDDEN in etree.tostring(data, encoding="unicode"):
                from hashell.authoring.declarative_config.secret_masking import restore_secrets_by_id

                restore_secrets_by_id(data, await query_all(cib))  # the XML may come from `configure show xml`
            if given.command in _VALIDATED and section != "status":
                # Imported late, because agents query far more often than they write.
                from hashell.agenttools.schema_validation import validate_request

                await validate_request(cib, op, section, data, options, accepted=read_accepted(given))
            copy = None
            if given.command in (*_VALIDATED, "erase"):
                # With --force too, because the copy shows which records are kept.
                copy = await rehearse(
                    cib,
                    select_source(settings),
                    given,
                    lambda client: client.call(op, section=section, data=deepcopy(data), options=options),
                    always_forced=given.command in _NEED_FORCE,
                )
            if copy is not None and copy.spared:
                out.warn(
                    f"cibadmin: only a command that names a record about data changes it: {', '.join(copy.spared)}"
                )
            output = await cib.call(op, section=section, data=data, options=options)
    except CibError as error:
        if error.rc == Rc.SCHEMA_UNCHANGED:
            out.print("Upgrade unnecessary: Schema is already the latest available")
            return
        if error.rc == Rc.EEXIST and error.output is not None:
            out.add_document("output", pretty(error.output))
        if error.rc == Rc.EINVAL and given.xpath and op in ("cib_delete", "cib_replace"):
            out.warn("cibadmin: --xpath must select elements below /cib; to change an attribute, replace its element")
        raise
    if output is None or given.command != "query":
        return
    if given.node_path and not out.is_xml:
        out.print(*(match.get("id", "") for match in output.iter("xpath-query-path")))
    else:
        out.add_document("output", pretty(output))


def _print_digest(data: etree._Element | None, out: Output, *, versioned: bool) -> None:
    from hashell.model.cib.digest import digest_v1, digest_v2

    if data is None:
        raise ToolError("a digest needs --xml-text, --xml-file or --xml-pipe")
    digest = digest_v2(data) if versioned else digest_v1(data)
    out.print(digest)
    out.add("md5-sum", digest=digest)


def _read_input(given: argparse.Namespace) -> etree._Element | None:
    if given.xml_text is None and given.xml_file is None and not given.xml_pipe:
        return None
    data = read_xml(file=given.xml_file, text=given.xml_text, code=ExitCode.CONFIG)
    if given.command == "replace" and data.tag == "cib":
        ensure_section(data, "status")
    return data


def _call_options(given: argparse.Namespace) -> int:
    wanted = {
        CallOption.XPATH: given.xpath is not None,
        CallOption.XPATH_ADDRESS: given.node_path,
        CallOption.NO_CHILDREN: given.no_children,
        CallOption.CAN_CREATE: given.allow_create,
        CallOption.MULTIPLE: given.command == "delete-all",
        CallOption.SCORE_UPDATE: given.command == "modify",
    }
    return sum(option for option, is_on in wanted.items() if is_on)
