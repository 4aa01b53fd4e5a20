"""`python -m tools.site [DIRECTORY]`: build the documentation site and check its links."""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tools.makewheel import archives
from tools.site.check import problems
from tools.site.contents import REPO
from tools.site.staging import stage

_MISSING = "the site needs Sphinx, MyST and Furo: `make site` installs them, or pip install '.[site]'"


def build(target: Path, wheel: Path | None = None) -> list[str]:
    """Build the site in `target`, which is emptied first, and return any problems found."""
    shutil.rmtree(target, ignore_errors=True)
    with tempfile.TemporaryDirectory() as folder:
        pages = Path(folder)
        stage(pages, wheel.name if wheel else "")
        words = ["-q", "-W", "--keep-going", "-b", "html", "-c", str(Path(__file__).parent), "-d", f"{folder}/.state"]
        command = [sys.executable, "-m", "sphinx", *words, folder, str(target)]
        done = subprocess.run(command, cwd=REPO, text=True, capture_output=True, check=False)
    if done.returncode:
        return (done.stdout + done.stderr).splitlines() or ["Sphinx failed"]
    if wheel:
        shutil.copyfile(wheel, target / wheel.name)
    return problems(target)


def main() -> int:
    try:
        import furo  # noqa: F401
        import myst_parser  # noqa: F401
    except ImportError:
        print(_MISSING, file=sys.stderr)
        return 5
    target = Path(sys.argv[1] if len(sys.argv) > 1 else REPO / "build" / "site")
    with tempfile.TemporaryDirectory() as folder:
        found = build(target, archives(Path(folder))[1])
    if found:
        print("\n".join(found), file=sys.stderr)
        return 1
    print(f"the site is in {target}; open {target}/index.html, or: {sys.executable} -m http.server -d {target}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
