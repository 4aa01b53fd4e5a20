"""Working copies of a configuration that are loaded from text."""

from __future__ import annotations

from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.objects import erase
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser

PARSER = CrmParser()
EMPTY = """<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="node1"/></nodes>
<resources/><constraints/></configuration><status/></cib>"""


def config(text: str = "", mode: Mode = Mode.UPDATE) -> Configuration:
    made = Configuration(etree.fromstring(EMPTY, etree.XMLParser(remove_blank_text=True)), parser=PARSER)
    return load(made, text, mode)


def load(made: Configuration, text: str, mode: Mode = Mode.UPDATE) -> Configuration:
    apply_statements(made, PARSER.parse_text(text).check(), mode)
    return made


def reloaded(text: str) -> str:
    made = config()
    erase(made)
    return load(made, text).show(reveal=True)
