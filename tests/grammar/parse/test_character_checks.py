"""A backslash that the tokenizer removes is reported, unless it escapes something."""

import pytest

from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.render.formatter import format_text
from tests.grammar.working_copies import config, reloaded


@pytest.mark.parametrize(
    "text", [r"location l /p\d\d/ 5: n", r"location l /a\.b/ 5: n", r"primitive p Dummy params passwd=DOM\secret"]
)
def test_removed_backslash_gives_a_warning_at_its_column(text: str) -> None:
    (warning,) = CrmParser().parse_text(text, "in.crm").check()[0].warnings
    assert warning.place is not None and warning.place.column == text.index("\\") + 1
    assert "secret" not in str(warning)
    assert format_text(text, CrmParser()).strip() == text


@pytest.mark.parametrize(
    "text",
    [
        r"location l '/p\d/' 5: n",
        r'location l "/p\d/" 5: n',
        r"location l /p\\d/ 5: n",
        r"location l p rule \$id=r 5: \#uname eq n",
        r"order o Mandatory: \( a b \) c",
        r"primitive p Dummy params fake=a\ b\"c",
        r'xml <primitive id="p" class="lsb" type="x"><!-- a\b --></primitive>',
    ],
)
def test_kept_and_escaping_backslashes_pass(text: str) -> None:
    assert not CrmParser().parse_text(text).check()[0].warnings


@pytest.mark.parametrize("text", [r"location l '/a\.b/' 5: node1", r"fencing_topology 'pattern:a\.b' f"])
def test_a_pattern_with_a_backslash_is_shown_as_a_statement(text: str) -> None:
    shown = config(f"primitive f stonith:fence_dummy\n{text}").show()
    assert "xml" not in shown and "a\\" in shown and reloaded(shown) == shown
