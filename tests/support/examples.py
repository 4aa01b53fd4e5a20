"""The example files, by kind."""

from __future__ import annotations

from pathlib import Path

_ALL = sorted((Path(__file__).parents[2] / "examples").glob("*.crm"))
#: The scripts that build a cluster from bare hosts.
SITE_SCRIPTS = [path for path in _ALL if "prepare=yes" in path.read_text(encoding="utf-8")]
CONFIGURATIONS = [path for path in _ALL if path not in SITE_SCRIPTS]
