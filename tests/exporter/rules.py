"""The rule file that the package ships, and the programs that read it."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from hashell import exporter

RULES = Path(exporter.__file__).with_name("prometheus-rules.yml")
needs_prometheus = pytest.mark.skipif(
    not (shutil.which("prometheus") and shutil.which("promtool")), reason="needs prometheus and promtool"
)
