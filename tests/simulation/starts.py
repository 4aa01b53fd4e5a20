"""Lets the tests of a file share the start-up of a cluster, which is about half of a typical test's CPU time.

When a test calls a function that is decorated with `shared_start`, pytest's process keeps the result, and a forked
process runs the rest of the test with its own copy. If the test fails there, pytest's process runs that part again,
so that tracebacks and `--pdb` work as usual.

A test that has already patched something with its `monkeypatch` fixture starts its own cluster, so that the patch
affects the start-up. Any other kind of patch must come after the start.
"""

from __future__ import annotations

import gc
import importlib
import os
import signal
import sys
import warnings
from collections.abc import Callable, Generator, Hashable
from functools import partial, wraps
from typing import Any, NoReturn, ParamSpec, TypeVar

import pytest

Arguments = ParamSpec("Arguments")
Started = TypeVar("Started")


class _PassedInFork(BaseException):
    """Ends a test in pytest's process, after a forked process has completed it."""


class _Starts:
    """The started clusters of the current test file, and the state of the current test."""

    def __init__(self) -> None:
        self._path: os.PathLike[str] | None = None
        self._started: dict[Hashable, Any] = {}
        self._sharing_pid: int | None = None  #: the process that may fork, until the test's first start
        self._patches: pytest.MonkeyPatch | None = None
        self._writer: int | None = None  #: in the forked process, the pipe to pytest's process
        self._has_fork_failed = False

    def run_test(self, item: pytest.Function) -> Generator[None, None, None]:
        if item.path != self._path:
            self._path, self._started = item.path, {}
        self._sharing_pid = os.getpid()
        self._patches = item.funcargs.get("monkeypatch")
        self._has_fork_failed = False
        modules = set(sys.modules)
        try:
            yield
        except _PassedInFork:
            return
        except BaseException:
            if self._writer is not None:
                os._exit(1)
            raise
        finally:
            self._sharing_pid = None
        if self._writer is not None:
            _report_pass(self._writer, modules)
        if self._has_fork_failed:
            pytest.fail("the test failed in a forked process, but passed when it was repeated", pytrace=False)

    def take(self, key: Hashable, start: Callable[[], Started]) -> Started:
        """Return a started cluster that no other test has changed, or end the test if it has passed in a fork."""
        if self._sharing_pid != os.getpid() or self._is_patched():
            return start()
        self._sharing_pid = None
        if key not in self._started:
            self._started[key] = start()
        reader, writer = os.pipe()
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # The test does not use the threads of pytest-xdist.
            child = os.fork()
        if child:
            os.close(writer)
            if _await_pass(child, reader):
                raise _PassedInFork
            self._has_fork_failed = True
        else:
            os.close(reader)
            self._writer = writer
            gc.freeze()  # A collection would copy every page of the parent.
        return self._started.pop(key)

    def _is_patched(self) -> bool:
        return self._patches is not None and bool(self._patches._setattr or self._patches._setitem)


def _report_pass(writer: int, old_modules: set[str]) -> NoReturn:
    """End the forked process, and send the names of the modules that the test has imported."""
    names = [name for name in list(sys.modules) if name not in old_modules and name.startswith("hashell.")]
    try:
        with open(writer, "w", encoding="utf-8") as pipe:
            pipe.write(" ".join(["passed", *names]))
        sys.stdout.flush()
    finally:
        os._exit(0)


def _await_pass(child: int, reader: int) -> bool:
    """Return whether the forked process has passed the test. Import its modules, so that the next one has them."""
    try:
        with open(reader, encoding="utf-8") as pipe:
            words = pipe.read().split()
    except BaseException:  # a timeout, or Ctrl-C
        os.kill(child, signal.SIGKILL)
        raise
    finally:
        os.waitpid(child, 0)
    for name in words[1:]:
        importlib.import_module(name)
    return bool(words)


_STARTS = _Starts()


def shared_start(start: Callable[Arguments, Started]) -> Callable[Arguments, Started]:
    """Decorate a function whose result depends only on its hashable arguments, so that it runs once for each file.

    Only a test's first call is shared, and no call from a fixture. The test's fixtures cannot see what it does
    afterwards, so they must not check that in their teardown.
    """

    @wraps(start)
    def take(*args: Arguments.args, **options: Arguments.kwargs) -> Started:
        return _STARTS.take((start, args, tuple(options.items())), partial(start, *args, **options))

    return take


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator[None, None, None]:
    """Enable `shared_start` for the tests below a `conftest.py` that imports this hook."""
    yield from _STARTS.run_test(item)
