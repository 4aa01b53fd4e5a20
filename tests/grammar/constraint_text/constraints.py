"""Configurations that supply constraints, from the language cases, examples and scheduler cases."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.model.cib.document import empty_cib
from hashell.model.text.xml_format import parse
from tests.conformance import crm_vectors
from tests.conformance.scheduler_runner import cases_dir
from tests.support.examples import CONFIGURATIONS


def configured(text: str) -> Configuration:
    """Return a configuration built from the statements in `text`."""
    config = Configuration(empty_cib())
    apply_statements(config, config.parser.parse_text(text).check(), Mode.UPDATE)
    return config


def recorded() -> Iterator[tuple[str, Configuration]]:
    """Yield the name and configuration of each language case with constraints, and of each example."""
    for name, case in crm_vectors.load().items():
        if "<constraints>" in case["cib.xml"]:
            yield name, Configuration(parse(case["cib.xml"].encode()))
    for path in CONFIGURATIONS:
        yield path.name, configured(path.read_text(encoding="utf-8"))


def of_the_scheduler() -> Iterator[tuple[str, Configuration]]:
    """Yield the name and configuration of each scheduler case."""
    for path in sorted((cases_dir() / "xml").glob("*.xml")):
        yield path.name, Configuration(parse(path.read_bytes()))
