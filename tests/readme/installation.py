"""Install hashell from its own wheel into a fresh environment, as `pip install .` does but offline.

Its dependencies come from the test environment, whose own hashell is not visible.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from importlib.util import cache_from_source
from pathlib import Path

from tools.makewheel import REPO


def install(wheel: Path, folder: Path) -> Path:
    """Install a wheel in a new environment and return its `bin` directory."""
    venv.create(folder, symlinks=True)
    python = folder / "bin" / "python"
    subprocess.run(
        [
            sys.executable,
            "-m",
            "pip",
            "--python",
            str(python),
            "install",
            "--quiet",
            "--no-deps",
            "--no-index",
            "--no-compile",
            str(wheel),
        ],
        check=True,
    )
    place = subprocess.run(
        [python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))"],
        text=True,
        capture_output=True,
        check=True,
    ).stdout.strip()
    # A plain path: what other .pth files there add, such as this tree, is not followed.
    (Path(place) / "dependencies.pth").write_text(
        "".join(f"{path}\n" for path in dict.fromkeys((sysconfig.get_path("purelib"), sysconfig.get_path("platlib"))))
    )
    reuse_bytecode(Path(place))
    return folder / "bin"


def reuse_bytecode(site: Path) -> None:
    """Give each installed module that equals the checkout's its bytecode, so that every node need not compile it."""
    for installed in list(site.glob("hashell/**/*.py")):
        source = REPO / installed.relative_to(site)
        bytecode, target = Path(cache_from_source(source)), Path(cache_from_source(installed))
        if bytecode.exists() and source.read_bytes() == installed.read_bytes():
            target.parent.mkdir(exist_ok=True)
            shutil.copyfile(bytecode, target)
            os.utime(installed, ns=(source.stat().st_mtime_ns,) * 2)  # bytecode is valid for one mtime
