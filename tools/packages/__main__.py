"""`make packages`: build Debian packages, RPMs and an apt repository into `dist/`."""

from __future__ import annotations

import argparse
import fcntl
import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tools.packages import contents, debian, libraries, repository, rpm
from tools.packages.contents import Release
from tools.packages.libraries import BuildError
from tools.packages.staging import stage
from tools.progress import Progress

REPO = Path(__file__).resolve().parents[2]
WORK = REPO / "build/packages"  #: also caches wheels between builds
_PROGRAMS = {"dpkg-deb": "dpkg", "rpmbuild": "rpm", "gpg": "gnupg"}  #: build tool -> its Debian package


def _options(argv: list[str] | None, known: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tools.packages", description=__doc__)
    parser.add_argument("--for", dest="releases", action="append", choices=known, help="target system; repeatable")
    parser.add_argument("--key", default=os.environ.get("HASHELL_KEY", ""), help="GPG key to sign the apt index with")
    parser.add_argument("--source", type=Path, default=REPO, help="source tree to build from")
    parser.add_argument("--to", type=Path, default=REPO / "dist", help="output directory")
    return parser.parse_args(argv)


def main(argv: list[str] | None = None) -> int:
    options = _options(argv, list(contents.releases(REPO)))
    source = options.source.resolve()
    releases = [one for name, one in contents.releases(source).items() if name in (options.releases or [name])]
    if missing := _missing(releases, options.key):
        print(f"not installed: {' '.join(missing)}; apt-get install {' '.join(_PROGRAMS[m] for m in missing)}"
              "; or build for some systems only: --for", file=sys.stderr)  # fmt: skip
        return 5
    os.umask(0o022)
    progress = Progress("building packages")
    try:
        with _alone():
            made = {release: _build(source, release, options.to, progress) for release in releases}
            progress.set_step("the repository")
            for_apt = {release: packages for release, packages in made.items() if release.is_debian}
            if for_apt:
                repository.build(options.to / "apt", for_apt, options.key)
    except BuildError as error:
        progress.end()
        print(error, file=sys.stderr)
        return 1
    progress.end()
    for release, packages in made.items():
        print(f"{release.title}: {', '.join(package.name for package in packages)}")
    if for_apt:
        print(f"for apt: {options.to / 'apt'}{'' if options.key else ', not signed: set HASHELL_KEY to a GPG key'}")
    return 0


@contextmanager
def _alone() -> Iterator[None]:
    """Hold the build lock, because concurrent builds share the work directory."""
    WORK.mkdir(parents=True, exist_ok=True)
    with (WORK / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _missing(releases: list[Release], key: str) -> list[str]:
    """Return the required build tools that are not installed."""
    needed = {"dpkg-deb" if release.is_debian else "rpmbuild" for release in releases} | ({"gpg"} if key else set())
    return [program for program in _PROGRAMS if program in needed and not shutil.which(program)]


def _build(source: Path, release: Release, target: Path, progress: Progress) -> list[Path]:
    """Build all packages for one distribution and return their paths. Raise BuildError on failure."""
    work, version, packages = (WORK / release.name, contents.version(source), contents.packages(source))
    progress.set_step(f"{release.title}: fetching libraries")
    found = libraries.fetch(source, release, work / "wheels")
    progress.set_step(f"{release.title}: staging files")
    stage(source, release, packages, found, work / "root")
    target.mkdir(parents=True, exist_ok=True)
    made = []
    for package in packages:
        progress.set_step(f"{release.title}: {package.name}")
        root = work / "root" / package.name
        if release.is_debian:
            made.append(debian.build(source, release, package, version, root, target, found))
        else:
            made.append(rpm.build(source, release, package, version, root, target))
    return made


if __name__ == "__main__":
    sys.exit(main())
