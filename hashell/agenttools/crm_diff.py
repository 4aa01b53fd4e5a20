"""`crm_diff`: create and apply CIB patches. DRBD 9's fence handler uses one as a compare-and-swap."""

from __future__ import annotations

import sys

from lxml import etree

from hashell.agenttools.errors import ToolError, exit_code_for
from hashell.agenttools.options import Options
from hashell.agenttools.xml_io import read_xml
from hashell.model.cib import patchset
from hashell.model.cib.document import rc_text
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.settings import NodeSettings


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return no variable, because this tool never changes the cluster."""
    return ()


def run(settings: NodeSettings, words: list[str]) -> int:
    """Print the patch or the patched CIB. Like diff(1), return 1 if the inputs differ."""
    options = Options("crm_diff", "Compare two CIB files, or apply a patch to one.")
    options.value("-o", "--original", text="read the original CIB from this file", required=True)
    options.command("-n", "--new", operand="FILE", text="compare the original CIB with the CIB in FILE")
    options.command("-p", "--patch", operand="FILE", text="apply the patch in FILE to the original CIB")
    options.switch("-u", "--no-version", text="create a patch that applies to any version of the CIB")
    given = options.parse(words)
    if not given.command:
        options.error("--new or --patch is required")
    original, other = (read_xml(file=name, code=ExitCode.DATAERR) for name in (given.original, given.operand))
    if given.command == "patch":
        if rc := patchset.apply(original, other, check=False):
            raise ToolError(f"cannot apply {given.operand}: {rc_text(rc)}", exit_code_for(rc))
        sys.stdout.write(pretty(original))
        return ExitCode.OK
    patch = _create_unversioned(original, other) if given.no_version else patchset.create(original, other)
    if patch is None:
        return ExitCode.OK
    sys.stdout.write(pretty(patch))
    return ExitCode.ERROR


def _create_unversioned(original: etree._Element, new: etree._Element) -> etree._Element | None:
    for counter in ("admin_epoch", "epoch", "num_updates"):
        if value := original.get(counter):
            new.set(counter, value)
    patch = patchset.create(original, new)
    if patch is not None and (version := patch.find("version")) is not None:
        patch.remove(version)
    return patch
