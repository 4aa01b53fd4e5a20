"""Records the source revision in wheels and source archives. All other settings are in pyproject.toml."""

import runpy
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

PACKAGE = Path(__file__).resolve().with_name("hashell")
stamp_revision = runpy.run_path(str(PACKAGE / "buildinfo.py"))["stamp_revision"]


class StampedBuild(build_py):
    def run(self) -> None:
        super().run()
        if not self.editable_mode:
            stamp_revision(PACKAGE, Path(self.build_lib, "hashell"))


class StampedArchive(sdist):
    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        super().make_release_tree(base_dir, files)
        stamp_revision(PACKAGE, Path(base_dir, "hashell"))


setup(cmdclass={"build_py": StampedBuild, "sdist": StampedArchive})
