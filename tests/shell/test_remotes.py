"""Argument checks of `cluster add-remote` and `remove-remote`, before any host is contacted."""

from __future__ import annotations

import pytest

from tests.support.hashellcommand import Hashell


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["add-remote"], "expected one host"),
        (["add-remote", "a", "b"], "expected one host"),
        (["add-remote", "-p", "many", "a"], "invalid port 'many'"),
        (["add-remote", "a", "-n"], "-n needs a value"),
        (["add-remote", "--fast", "a"], "'--fast' is not an option"),
        (["remove-remote"], "expected one node"),
        (["start", "--embedded", "3", "--remotes", "some"], "'some' is not a number of remote nodes"),
        (["start", "--embedded", "3", "--remotes"], "--remotes needs a value"),
    ],
)
def test_invalid_arguments_are_usage_errors(hashell: Hashell, words: list[str], said: str) -> None:
    result = hashell("cluster", *words)
    assert result.code == 64 and said in result.err
