"""Quoted values are read back unchanged."""

from itertools import product

from hashell.grammar.render.quoting import quote
from hashell.grammar.tokenizer import logical_lines, split_words


def test_backslashes_and_quotes_survive_in_every_position() -> None:
    for value in map("".join, product(["", "a", " ", "\\", '"', "'"], repeat=4)):
        assert [word.text for word in split_words(logical_lines(quote(value))[0])] == [value]
