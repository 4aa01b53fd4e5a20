"""A fixture for tests that open cluster connections in helper functions."""

from contextlib import ExitStack

import pytest

from hashell.client.connection import Connection


@pytest.fixture(autouse=True)
def close_connections(monkeypatch):
    """Close each connection after the test, because its event loop holds three file descriptors."""
    initialize = Connection.__init__
    with ExitStack() as stack:

        def initialize_and_register(connection, *arguments, **options):
            initialize(connection, *arguments, **options)
            stack.callback(connection.close)

        monkeypatch.setattr(Connection, "__init__", initialize_and_register)
        yield
