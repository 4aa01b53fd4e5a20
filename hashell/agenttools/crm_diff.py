"""`crm_diff`: create and apply CIB patches. DRBD 9's fence handler uses one as a compare-and-swap."""

from __future__ import annotations

import argparse

from lxml import etree

from hashell.agenttools.errors import ToolError, exit_code_for
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.agenttools.xml_io import read_xml
from hashell.model.cib import patchset
from hashell.model.cib.document import rc_text
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_diff", "Compare two CIB files, or apply a patch to one.")
    options.value("-o", "--original", text="read the original CIB from this file")
    options.value("-O", "--original-string", text="use this string as the original CIB")
    options.command("-N", "--new-string", operand="XML", text="compare the original CIB with this string")
    options.command("-n", "--new", operand="FILE", text="compare the original CIB with the CIB in FILE")
    options.command("-p", "--patch", operand="FILE", text="apply the patch in FILE to the original CIB")
    options.switch("-u", "--no-version", text="create a patch that applies to any version of the CIB")
    options.switch("-c", "--cib", text="add the new CIB's digest to the patch, or check the version when applying one")
    options.add_output(to_file=True)
    given = options.parse(words)
    if not given.command:
        options.error("--new or --patch is required")
    if given.original is None and given.original_string is None:
        options.error("--original is required")
    if given.cib and given.no_version:
        options.error("--cib and --no-version exclude each other")
    return given


def run(settings: NodeSettings, words: list[str]) -> int:
    """Print the patch or the patched CIB. Like diff(1), return 1 if the inputs differ."""
    given = _parse(words)
    with Output("crm_diff", words, given) as out:
        _perform(given, out)
    return out.code


def _perform(given: argparse.Namespace, out: Output) -> None:
    original = read_xml(file=given.original, text=given.original_string, code=ExitCode.DATAERR)
    text = given.operand if given.command == "new-string" else None
    other = read_xml(file=given.operand, text=text, code=ExitCode.DATAERR)
    if given.command == "patch":
        if rc := patchset.apply(original, other, check=given.cib):
            raise ToolError(f"cannot apply {given.operand}: {rc_text(rc)}", exit_code_for(rc))
        out.add_document("updated", pretty(original))
        return
    if given.no_version:
        patch = _create_unversioned(original, other)
    else:
        patch = patchset.create(original, other, digest=given.cib)
    if patch is not None:
        out.add_document("patchset", pretty(patch))
        out.code = ExitCode.ERROR


def _create_unversioned(original: etree._Element, new: etree._Element) -> etree._Element | None:
    for counter in ("admin_epoch", "epoch", "num_updates"):
        if value := original.get(counter):
            new.set(counter, value)
    patch = patchset.create(original, new)
    if patch is not None and (version := patch.find("version")) is not None:
        patch.remove(version)
    return patch
