"""hashell's packages on lab hosts: apt repositories of two releases, and hosts with their dependencies."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

from tests.lab.harness import admin, extras
from tests.lab.harness.migrated import MigratedLab
from tests.lab.harness.peerlab import HOME, REPO, Host
from tests.lab.harness.web_service import FENCE_AGENT, NGINX, WebServiceLab

#: Where a host has the repository, and what it says of it.
PLACE = "/srv/hashell"
SOURCE = f"deb [trusted=yes] file:{PLACE} trixie main\n"
NEXT = "9.9.9"


@cache
def repository(version: str, key: str = "") -> Path:
    """Build an apt repository from this source tree, optionally under another version, and return its directory.

    `key` is the GPG key that signs it.
    """
    source, target = REPO, HOME / f"packages-{version or 'now'}"
    shutil.rmtree(target, ignore_errors=True)
    if version:
        shutil.copytree(repository(""), target / "apt")
        source = _changed_tree("hashell/model/release.py", r'(\bVERSION = )".*?"', rf'\1"{version}"')
    _build("debian13", source, target, f"--key={key}")
    return target / "apt"


@cache
def build_for(system: str) -> Path:
    """Return an apt repository from this source tree for a release of packaging/releases.toml."""
    if system == "debian13":
        return repository("")
    shutil.rmtree(target := HOME / f"packages-{system}", ignore_errors=True)
    _build(system, REPO, target, "--key=")
    return target / "apt"


@cache
def _build_released_repository(revision: str) -> Path:
    """Build an apt repository from a git revision with that revision's own tools, and return its directory."""
    target = HOME / f"packages-{revision}"
    shutil.rmtree(target, ignore_errors=True)
    tree = target / "source"
    tree.mkdir(parents=True)
    archive = subprocess.check_output(["git", "archive", revision, "--", ":!tests"], cwd=REPO)
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
    _build("debian13", tree, target, "--key=", tools=tree)
    return target / "apt"


@cache
def build_image(server: str, packages: tuple[str, ...], revision: str = "") -> str:
    """Return the lower directories of a host without Pacemaker that has Debian's package `server` and `packages`.

    hashell's packages are built from a git revision, or by default from this source tree. The others come from Debian.
    """
    source = _build_released_repository(revision) if revision else repository("")
    base = extras.server_image(server)
    files = {path.name.partition("_")[0]: f"/{path.relative_to(source)}" for path in source.glob("pool/*/*.deb")}
    wanted = tuple(files.get(name, name) for name in packages)
    layer = extras.rebuild_layer("+".join((server, *packages)) + revision[:8], wanted, f"{source}:{base}")
    return f"{layer}:{base}"


@cache
def build_rpms() -> Path:
    """Build the RPMs for the lab hosts' Python, and return their directory."""
    packages = HOME / "rpms"
    shutil.rmtree(packages, ignore_errors=True)
    pattern, python = r'(title = "RPM"\nsuite = ""\npython = )".*"', extras.packages_release().python
    _build("rpm", _changed_tree("packaging/releases.toml", pattern, rf'\1"{python}"'), packages)
    return packages


def _changed_tree(path: str, pattern: str, text: str) -> Path:
    """Return a copy of this source tree with one file changed."""
    tree = HOME / "changed-tree"
    shutil.rmtree(tree, ignore_errors=True)
    names = subprocess.run(["git", "ls-files", "--", ":!tests"], cwd=REPO, capture_output=True, text=True, check=True)
    for name in names.stdout.splitlines():
        if (REPO / name).is_file():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(REPO / name, tree / name)
    changed, count = re.subn(pattern, text, (tree / path).read_text())
    assert count == 1
    (tree / path).write_text(changed)
    return tree


def _build(system: str, source: Path, target: Path, *options: str, tools: Path = REPO) -> None:
    words = ["-m", "tools.packages", f"--for={system}", f"--source={source}", f"--to={target}", *options]
    subprocess.run([sys.executable, *words], cwd=tools, check=True)


def offer(host: Host, version: str = "", source: str = SOURCE) -> None:
    """Make this source tree's packages, optionally under another version, the only source for a host's apt."""
    _offer(host, repository(version), source)


def offer_revision(host: Host, revision: str) -> None:
    """Make the packages of a git revision the only source for a host's apt."""
    _offer(host, _build_released_repository(revision), SOURCE)


def _offer(host: Host, directory: Path, source: str) -> None:
    shutil.rmtree(host.place(PLACE), ignore_errors=True)
    shutil.copytree(directory, host.place(PLACE))
    host.write("/etc/apt/sources.list", "")
    host.write("/etc/apt/sources.list.d/hashell.list", source)
    # apt would keep the lists of a repository that was built later.
    host.run("sh", "-c", "rm -f /var/lib/apt/lists/_srv_*", check=True)
    host.run("apt-get", "update", "-q", check=True)


def apt(host: Host, *words: str, seconds: float = 900) -> str:
    """Run apt non-interactively and return its output."""
    options = ("-y", "-q", "-o", "Dpkg::Use-Pty=0")
    done = host.run("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", *options, *words, timeout=seconds)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


class PackagedLab(MigratedLab):
    """Hosts that install hashell from its packages and form a cluster with `cluster init`."""

    def boot(self, host: Host) -> None:
        admin.switch_on(host)
        admin.copy_layer(extras.packages_layer(), host)
        offer(host)
        apt(host, "install", "hashelld")
        host.write("/etc/nginx/nginx.conf", NGINX % host.name)
        host.write("/usr/sbin/fence_lab", FENCE_AGENT)
        host.run("chmod", "755", "/usr/sbin/fence_lab", check=True)
        if host is self.hosts[-1]:
            admin.exchange_keys(self.hosts)
            others = [word for other in self.hosts[1:] for word in ("-N", other.name)]
            words = ("hashell", "cluster", "init", "-y", "-n", "site", *others)
            self.hosts[0].run(*words, timeout=300, check=True)

    def _configure(self) -> None:
        WebServiceLab._configure(self)
