"""A `Cluster` backed by a .crm text file, which need not exist yet."""

from __future__ import annotations

from lxml import etree

from hashell.client.cib_file import CibFile
from hashell.client.diagnostics import UnreadableFile, UnwritableCib
from hashell.grammar.checks.exact_values import rewrite_values
from hashell.grammar.configuration import MANDATORY_SECTIONS, Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.model.cib.limits import COUNTER_LIMIT
from hashell.model.diagnostics import HashellError
from hashell.model.schema import schema_names
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_config_text


class CrmFile(CibFile):
    """A .crm file that is read and written like a CIB file, so that the same commands work on both."""

    def read(self) -> etree._Element:
        """Parse the file of crm statements into a CIB with an empty status section. Raises HashellError.

        The CIB's version is derived from the file's modification time. A missing file gives an empty configuration.
        """
        try:
            text, changed = read_config_text(self.path), self.path.stat().st_mtime_ns // 1_000_000
        except FileNotFoundError:
            text, changed = "", 0
        except OSError as error:
            reason = getattr(error, "strerror", None) or str(error)
            raise HashellError(UnreadableFile(path=str(self.path), reason=reason)) from None
        cib = etree.Element("cib", {"validate-with": schema_names()[-1], "num_updates": "0"})
        for counter, value in zip(("admin_epoch", "epoch"), divmod(changed, COUNTER_LIMIT), strict=True):
            cib.set(counter, str(value))
        configuration = etree.SubElement(cib, "configuration")
        for section in MANDATORY_SECTIONS:
            etree.SubElement(configuration, section)
        etree.SubElement(cib, "status")
        config = Configuration(cib)
        apply_statements(config, config.parser.parse_text(text, str(self.path)).check(), Mode.UPDATE)
        rewrite_values(cib, config)
        return config.root

    def _write(self, root: etree._Element) -> None:
        config = Configuration(root)
        config.sort = False
        try:
            write_atomically(self.path, config.show(reveal=True) + "\n")
        except OSError as error:
            raise HashellError(UnwritableCib(path=str(self.path), reason=error.strerror or str(error))) from None
