"""`python -m tools.makevenv DIRECTORY [EXTRA [CONSTRAINTS]]`: install the checkout into a virtual environment."""

from __future__ import annotations

import fcntl
import os
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

from tools.progress import Progress

#: A plain path entry: the import hook of the default editable install adds 60 ms to every start.
_EDITABLE = ("--config-settings", "editable_mode=compat", "-e")


def run(command: list[str]) -> str:
    """Run a command, and return its output if it failed, otherwise an empty string."""
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    return f"{result.stdout}{result.stderr}\n" if result.returncode else ""


def install(directory: Path, requirements: list[str], progress: Progress) -> str:
    """Create the environment if needed and install the requirements. Return an error message, or an empty string."""
    python = directory / "bin" / "python"
    # Installing a second pip takes as long as all of hashell's dependencies.
    has_pip = find_spec("pip") is not None
    pip = [sys.executable, "-m", "pip", "--python", str(python)] if has_pip else [str(python), "-m", "pip"]
    # An interrupted setup leaves a Python without pip.
    if not python.exists() or run([*pip, "--version"]):
        progress.set_step("creating the environment")
        if output := run([sys.executable, "-m", "venv", "--clear", *["--without-pip"] * has_pip, str(directory)]):
            return f"{output}cannot create {directory}; on Debian, it needs: apt-get install python3-venv"
    progress.set_step("installing packages")
    if output := run([*pip, "install", "--disable-pip-version-check", *requirements]):
        return f"{output}cannot install the dependencies; behind a proxy, set https_proxy or PIP_INDEX_URL"
    return ""


def compile_packages(directory: Path) -> None:
    """Write the bytecode of the installed packages on all cores; pip would use only one.

    Like pip, this ignores files that do not compile, such as templates.
    """
    run([str(directory / "bin" / "python"), "-m", "compileall", "-qq", "-j0", str(directory / "lib")])


def main(directory: Path, extra: str = "", constraints: str = "constraints.txt") -> str:
    """Set up the environment of the checkout. Return an error message, or an empty string."""
    try:
        directory.mkdir(exist_ok=True)
    except OSError as error:
        return f"cannot create {directory.absolute()}: {error.strerror}"
    if not os.access(directory, os.W_OK):
        return f"{directory.absolute()} belongs to another user; delete it and try again"
    is_for_development = extra not in ("", "serve")
    wanted = ["--constraint", constraints, "--no-compile", *_EDITABLE, f".[{extra}]" if extra else "."]
    if is_for_development:
        wanted.append("pip")  # The tests need it in the environment.
    progress = Progress(f"setting up {directory}")
    try:
        progress.set_step("waiting for other setups")
        fcntl.flock(os.open(directory, os.O_RDONLY), fcntl.LOCK_EX)
        error = install(directory, wanted, progress)
        # The demo imports too little to gain from compiling everything.
        if is_for_development and not error:
            progress.set_step("compiling packages")
            compile_packages(directory)
        return error
    finally:
        progress.end()


if __name__ == "__main__":
    try:
        sys.exit(main(Path(sys.argv[1]), *sys.argv[2:]) or 0)
    except KeyboardInterrupt:
        sys.exit(130)
