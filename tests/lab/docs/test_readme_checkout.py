"""README.md in a fresh checkout: `make demo` sets everything up, from the package index, and the rest works as well."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path

import pytest

from tests.readme.reader import Reader
from tests.readme.surroundings import clusters, environment
from tools.makewheel import REPO


@pytest.mark.timeout(1800)
def test_readme_commands_work_in_a_fresh_checkout(tmp_path: Path) -> None:
    tree = tmp_path / "hashell"
    ignored = shutil.ignore_patterns(".*", "build", "*.egg-info", "__pycache__")
    shutil.copytree(REPO, tree, symlinks=True, ignore=ignored)
    mirrors = {name: value for name, value in os.environ.items() if name.startswith("PIP_")}
    environ = {**environment(tmp_path, Path(sys.base_prefix) / "bin"), **mirrors}
    with clusters(tmp_path):
        # The tests are not run within themselves.
        reader = Reader(tree, environ, lambda line: line.replace("make test", "make -n test"))
        try:
            for printed in reader.read("README.md"):
                assert "Traceback" not in printed and "internal error" not in printed
        finally:
            reader.close()
