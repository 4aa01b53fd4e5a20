"""What `cluster add-remote` and `remove-remote` refuse before they look at any machine."""

from __future__ import annotations

import pytest

from tests.hashellcommand import Hashell


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["add-remote"], "name one machine"),
        (["add-remote", "a", "b"], "name one machine"),
        (["add-remote", "-p", "many", "a"], "'many' is no port"),
        (["add-remote", "a", "-n"], "-n needs a value"),
        (["add-remote", "--fast", "a"], "'--fast' is not an option"),
        (["remove-remote"], "name one node"),
        (["start", "--embedded", "3", "--remotes", "some"], "'some' is not a number of remote nodes"),
        (["start", "--embedded", "3", "--remotes"], "--remotes needs a value"),
    ],
)
def test_wrong_words_are_told(hashell: Hashell, words: list[str], said: str) -> None:
    result = hashell("cluster", *words)
    assert result.code == 64 and said in result.err
