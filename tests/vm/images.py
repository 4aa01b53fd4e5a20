"""Guest images with hashell's Debian packages installed, cached by the content of their inputs."""

from __future__ import annotations

import fcntl
import hashlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

from tests.vm.lab import REPO, Lab
from tools.packages import contents, repository

_PACKAGED = ("hashell", "packaging", "completions", "pyproject.toml", "CHANGELOG.md", "COPYING", "constraints.txt")
#: The build needs these for hashell-doc, which the guests do not install.
_DOCUMENTATION = ("docs", "README.md")
_BUILDERS = ("tools/packages", "tests/vm/images.py")
_CACHED_IMAGES = 4
_INSTALL = """
apt-get update -q
apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
    /lab/hashell_*.deb /lab/hashelld_*.deb "$@"
for program in corosync pacemakerd cibadmin; do
    if command -v $program; then echo "$program was installed as a dependency" >&2; exit 1; fi
done
# Some tests install these in the running guests, which have no network.
if cp /lab/hashell-tools_*.deb /root/hashell-tools.deb; then
    apt-get install -y --no-install-recommends --download-only /root/hashell-tools.deb dlm-controld
fi
systemctl unmask systemd-modules-load.service
"""
_INSTALL_PEER = """
apt-get update -q
apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io /lab/hashell_*.deb "$@"
systemctl disable corosync pacemaker
"""
# The guests have no network, so they get an archive of the packages that are not installed.
_DOWNLOAD = """
apt-get update -q
apt-get purge -y --autoremove resource-agents drbd-utils gfs2-utils
apt-get install -y --no-install-recommends sudo nfs-common
mkdir -p /lab/downloads/partial /root/packages
cp /lab/hashell_*.deb /lab/hashelld_*.deb /lab/hashell-tools_*.deb /root/packages
apt-get install -y --no-install-recommends --download-only -o Dir::Cache::archives=/lab/downloads /root/packages/* "$@"
rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/* /usr/sbin/policy-rc.d
echo 'deb [trusted=yes] file:/srv/debian trixie main' >/etc/apt/sources.list
systemctl unmask systemd-modules-load.service
"""


def export_source(revision: str, target: Path) -> None:
    """Copy the packaged files of a git revision to `target`, or those of the working tree if `revision` is empty."""
    command = ["git", "archive", revision] if revision else ["tar", "-c", "--exclude=__pycache__"]
    names = [*_PACKAGED, *_DOCUMENTATION]
    if revision:  # Older revisions lack some of the files.
        names = subprocess.check_output(
            ["git", "ls-tree", "--name-only", revision, *names], cwd=REPO, text=True
        ).split()
    archive = subprocess.check_output([*command, *names], cwd=REPO)
    subprocess.run(["tar", "-x"], input=archive, cwd=target, check=True)


def hash_files(root: Path, names: Iterable[str]) -> str:
    """Return a digest of the paths, executable bits and contents of the named files and directories in `root`."""
    digest = hashlib.sha256()
    for name in names:
        for path in sorted([root / name, *(root / name).rglob("*")]):
            if path.is_file() and "__pycache__" not in path.parts:
                content = path.read_bytes()
                digest.update(f"{path.relative_to(root)} {path.stat().st_mode & 0o100} {len(content)}\0".encode())
                digest.update(content)
    return digest.hexdigest()


def ensure_image(home: Path, source: Path, packages: Sequence[str], *, bare: bool = False) -> Path:
    """Return an image with hashell built from `source` and further Debian `packages`, building it if necessary.

    If the packages include Pacemaker, the image has only hashell's shell. A `bare` image has nothing installed:
    apt can install the packages, and hashell's are files in /root/packages.
    """
    cache = home / "images"
    cache.mkdir(parents=True, exist_ok=True)
    with (home / "images.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        base = Path(Lab(home, home).call("image").strip())
        inputs = [hash_files(base, [".ready"]), hash_files(REPO, _BUILDERS), hash_files(source, _PACKAGED), *packages]
        image = cache / hashlib.sha256(f"{inputs} {bare}".encode()).hexdigest()[:16]
        if not (image / "root.img").exists():  # It is renamed into place as the last step of a build.
            _build_image(base, _ensure_debs(home, source), packages, image, bare=bare)
        image.touch()
        for old in sorted(cache.iterdir(), key=lambda path: path.stat().st_mtime)[:-_CACHED_IMAGES]:
            _discard(old, home / "removed")
    return image


def _discard(image: Path, trash: Path) -> None:
    """Delete an image in the background, which can take a minute, along with the rest of interrupted deletions."""
    trash.mkdir(exist_ok=True)
    image.rename(tempfile.mkdtemp(dir=trash))
    script = 'flock "$0" rm -rf "$0"/* </dev/null >/dev/null 2>&1 &'
    subprocess.run(["sh", "-c", script, trash], check=True)


def _ensure_debs(home: Path, source: Path) -> Path:
    """Return a directory with the Debian packages of `source`. They are built once for all images."""
    debs = home / "debs"
    stamp, digest = debs / ".digest", hash_files(REPO, _BUILDERS) + hash_files(source, _PACKAGED)
    if not stamp.exists() or stamp.read_text() != digest:
        shutil.rmtree(debs, ignore_errors=True)
        build = [sys.executable, "-m", "tools.packages", "--for", "debian13", "--source", source, "--to", debs]
        subprocess.run(build, cwd=REPO, check=True)
        stamp.write_text(digest)
    return debs


def _build_image(base: Path, built: Path, packages: Sequence[str], image: Path, *, bare: bool) -> None:
    shutil.rmtree(image, ignore_errors=True)
    image.mkdir()
    subprocess.run(["cp", "-a", "--reflink=auto", base, image / "root"], check=True)
    with tempfile.TemporaryDirectory() as debs:
        for package in built.glob("*.deb"):
            shutil.copy(package, debs)
        lab = Lab(Path(debs), image)
        if bare:
            lab.call("edit", "sh", "-ec", _DOWNLOAD, "download", *packages)
            files = sorted(Path(debs).glob("downloads/*.deb"))
            repository.build(image / "root/srv/debian", {contents.releases(REPO)["debian13"]: files})
            index = image / "root/srv/debian/dists/trixie/Release"
            index.write_text(index.read_text().replace("Origin: hashell", "Origin: Debian"))
        else:
            lab.call("edit", "sh", "-ec", _INSTALL_PEER if "pacemaker" in packages else _INSTALL, "install", *packages)
        lab.call("disk")
    # Otherwise the write-back of the image would stall the first fsync in the guests.
    subprocess.run(["sync", "--file-system", image], check=True)
