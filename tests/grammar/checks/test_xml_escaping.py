"""Values that older Pacemaker releases escape incorrectly in XML."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.grammar.checks.objects import check_old_pacemaker_values
from hashell.grammar.configuration import Configuration


def findings(value: str, feature_set: str = "3.16.1") -> list[str]:
    cib = etree.fromstring(
        f'<cib crm_feature_set="{feature_set}"><configuration><crm_config/><nodes/><resources>'
        '<primitive id="r"><instance_attributes id="i"><nvpair id="n" name="text"/></instance_attributes></primitive>'
        "</resources><constraints/></configuration><status/></cib>"
    )
    (pair,) = cib.iter("nvpair")
    pair.set("value", value)
    config = Configuration(cib)
    return [str(found) for element in config.objects() for found in check_old_pacemaker_values(config, element)]


@pytest.mark.parametrize("value", ["Büro & Lager", "€ <", 'ü\n"', "a\tb", "a\nb"])
def test_value_that_pacemaker_2_1_5_corrupts_is_refused_only_for_old_feature_sets(value: str) -> None:
    (found,) = findings(value)
    assert found.startswith("error: r: text has ") and "2.1.5" in found
    assert not findings(value, "3.20.0")


@pytest.mark.parametrize("value", ["Lager & Büro", "a & b < c", "Büro > Lager", "l'été"])
def test_value_that_pacemaker_2_1_5_escapes_correctly_is_accepted(value: str) -> None:
    assert not findings(value)
