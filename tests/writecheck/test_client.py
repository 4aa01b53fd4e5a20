"""The client records exactly the answers that the store gave."""

from __future__ import annotations

import threading
from types import SimpleNamespace

import pytest

from tests.support.patience import DEADLINE
from tests.writecheck.client import Client


def test_hanging_node_neither_blocks_others_nor_enters_the_history():
    contents, enough = {}, threading.Event()

    def write(node, key, value):
        if node == "hanging":
            enough.wait(DEADLINE)
            raise TimeoutError
        if node == "owner":
            contents[key] = value
            if len(contents) == 5:
                enough.set()
        return node == "owner"

    with Client(SimpleNamespace(write=write), ["hanging", "owner", "standby"], interval=0.001) as client:
        assert enough.wait(DEADLINE)
    assert {a.key: a.value for a in client.history if a.acknowledged} == contents
    assert {a.node for a in client.history if not a.acknowledged} == {"standby"}


def test_bug_in_the_store_fails_the_run():
    def write(node, key, value):
        raise KeyError(node)

    with pytest.raises(KeyError), Client(SimpleNamespace(write=write), ["a"]):
        pass
