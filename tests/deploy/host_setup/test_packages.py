"""Installation of hashell's packages on hosts that lack them."""

from __future__ import annotations

import io
import subprocess
import tarfile
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.deploy.host_setup import packages
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.release import VERSION
from hashell.settings import NodeSettings


@dataclass(frozen=True)
class Machine(Host):
    """A fake host with the given programs, which records commands and written files."""

    settings: NodeSettings = field(default_factory=NodeSettings)
    programs: tuple[str, ...] = ()
    debian: str = "bookworm"
    indexed: str = ""  #: what apt says of our repository
    platform: str = "debian 13 amd64"
    installed: tuple[str, ...] = ()
    refuses: bool = False
    commands: list[str] = field(default_factory=list)
    sent: list[bytes] = field(default_factory=list)
    files: dict[Path, str] = field(default_factory=dict)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        self.commands.append(command)
        self.sent.extend([data] if data else [])
        said, code = "", 0
        if "--print-architecture" in command:
            said = self.platform
        elif command.startswith("dpkg-query"):
            state = f"installed {VERSION}-1" if "${Version}" in command else "installed"
            said = state if set(command.split()) & set(self.installed) else ""
        elif "dpkg-deb" in command:
            said = f"rebuilt {command.split()[-1]}"
        elif command.startswith("command -v"):
            code = int(command.split()[2] not in self.programs)
        elif "indextargets" in command:
            said = self.indexed
        elif "VERSION_CODENAME" in command:
            said = f"{self.debian}\n"
        elif "apt-get install" in command and self.refuses:
            said, code = "E: Unable to locate package\n", 100
        return subprocess.CompletedProcess(command, code, said.encode(), b"")

    def write(self, path: Path, data: bytes, mode: int = 0o644) -> None:
        self.files[path] = data.decode()


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> packages.Repository:
    """Provide a local apt repository on Debian 13, in a sources file that also lists others."""
    folder, key, entry = tmp_path / "srv", tmp_path / "key.asc", tmp_path / "sources.list"
    folder.mkdir()
    (folder / "Release").write_text("of both\n")
    key.write_text("a key\n")
    entry.write_text(f"deb http://example.org/debian trixie main\ndeb [signed-by={key}] file:{folder} trixie main\n")
    this = Machine("node1", debian="trixie", indexed=f"{entry}:2|file:{folder}/\n")
    monkeypatch.setattr(packages, "this_host", lambda: this)
    return packages.repository()


def test_host_without_hashell_gets_the_repository_for_its_debian_release(here: packages.Repository) -> None:
    has, lacks, told = Machine("node2", programs=("hashelld",)), Machine("node3"), list[Diagnostic]()
    packages.install_missing(told.append, [has, lacks], "hashelld")
    assert len(has.commands) == 1 and "node3" in told[0].text() and "node2" not in told[0].text()
    assert "some minutes" in told[0].text() and told[1].text() == "node3: hashelld is installed"
    assert here.key is not None
    entry = f"deb [signed-by={here.key}] file:{here.folder} bookworm main\n"
    assert lacks.files == {Path("/etc/apt/sources.list.d/hashell.list"): entry, here.key: "a key\n"}
    with tarfile.open(fileobj=io.BytesIO(lacks.sent[0])) as packed:
        assert packed.getnames() == [".", "./Release"]
    assert f"hashell={VERSION}-" in lacks.commands[-1] and f"hashelld={VERSION}-" in lacks.commands[-1]


def test_only_hashells_stanza_is_copied_from_a_sources_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ours = "Types: deb\nURIs: https://example.org/hashell\nSuites: trixie\nSigned-By: /etc/apt/keyrings/hashell.asc"
    entry = tmp_path / "all.sources"
    entry.write_text(f"Types: deb\nURIs: https://example.org/debian\nSuites: trixie\n\n{ours}\n")
    this = Machine("node1", debian="", indexed=f"{entry}:2|https://example.org/hashell/\n")
    monkeypatch.setattr(packages, "this_host", lambda: this)
    monkeypatch.setattr(Path, "read_bytes", lambda path: b"a key")
    lacks = Machine("node3")
    packages.install_missing(lambda _: None, [lacks], "hashelld")
    assert lacks.files[Path("/etc/apt/sources.list.d/hashell.sources")] == f"{ours}\n"
    assert lacks.files[Path("/etc/apt/keyrings/hashell.asc")] == "a key" and not lacks.sent


@pytest.mark.usefixtures("here")
def test_apt_error_is_reported() -> None:
    with pytest.raises(HashellError, match="node3: cannot install hashell: E: Unable to locate package"):
        packages.install_missing(lambda _: None, [Machine("node3", refuses=True)], "hashelld")


def test_install_fails_if_hashell_came_from_no_repository(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(packages, "this_host", lambda: Machine("node1"))
    with pytest.raises(HashellError, match="no apt repository"):
        packages.install_missing(lambda _: None, [Machine("node3")], "hashelld")


@pytest.fixture
def _from_files(monkeypatch: pytest.MonkeyPatch) -> None:
    """This host has hashell and hashelld from package files, and no repository."""
    monkeypatch.setattr(packages, "this_host", lambda: Machine("node1", installed=("hashell", "hashelld")))


@pytest.mark.usefixtures("_from_files")
def test_without_a_repository_a_host_gets_the_rebuilt_packages_that_it_lacks() -> None:
    lacks = Machine("node2", installed=("hashell",))
    packages.install_package(lambda _: None, [lacks], "hashelld")
    assert "rebuilt hashelld" in lacks.files.values()
    assert "hashelld.deb" in lacks.commands[-1] and "hashell.deb" not in lacks.commands[-1]


@pytest.mark.usefixtures("_from_files")
@pytest.mark.parametrize("platform", ["debian 12 amd64", "debian 13 arm64", "ubuntu 24.04 amd64", ""])
def test_rebuilt_packages_are_installed_nowhere_if_one_host_has_another_system(platform: str) -> None:
    hosts = [Machine("node2"), Machine("node3", platform=platform)]
    with pytest.raises(HashellError, match="node3: cannot install hashelld"):
        packages.install_missing(lambda _: None, hosts, "hashelld")
    assert not hosts[0].files and not hosts[1].files


@pytest.mark.usefixtures("_from_files")
def test_without_a_repository_only_installed_packages_can_be_supplied() -> None:
    problem = packages.find_package_problem("hashell-tools")
    assert problem is not None and "apt-get install ./hashell-tools_" in problem.remedy()
    assert packages.find_package_problem("hashelld") is None


@pytest.mark.usefixtures("here")
def test_local_host_installs_the_daemons_from_its_own_repository(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The host has only the shell. Daemons that pip installed beside it are found without being in PATH."""
    monkeypatch.setattr("sys.executable", str(tmp_path / "python3"))
    own = Machine("node1", local=True)
    packages.install_missing(lambda _: None, [own], "hashelld")
    assert f"hashelld={VERSION}-" in own.commands[-1] and not own.files and not own.sent
    (tmp_path / "hashelld").touch()
    own.commands.clear()
    packages.install_missing(lambda _: None, [own], "hashelld")
    assert not own.commands


def test_a_copied_repository_is_readable_for_apt_whatever_the_umasks(tmp_path: Path) -> None:
    source, target = tmp_path / "source", tmp_path / "srv/hashell"
    files = "dists/trixie/InRelease pool/main/hashell.deb hashell.asc notes"
    script = f"umask 077; mkdir -p source/dists/trixie source/pool/main srv; cd source; touch {files}"
    subprocess.run(["sh", "-ec", script], cwd=tmp_path, check=True)
    target.symlink_to(source)

    class Hardened(Host):
        def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
            for path in (target.parent, packages._SOURCES):
                command = command.replace(str(path), f"{tmp_path}/copy/{path.name}")
            return super().run(f"umask 077; {command}", data)

    place = packages.Repository("deb\n", ".list", "", target, target / "hashell.asc")
    packages._add_repository(print, Hardened("node2", NodeSettings(), local=True), place)
    copied = [tmp_path / "copy/srv", *(tmp_path / "copy/srv").rglob("*")]
    assert len(copied) == 10 and [path.name for path in copied if not path.stat().st_mode & 0o004] == ["notes"]
