"""The package builder, run without root or network on a tree with the real metadata and a small program."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from tools.packages import __main__ as builder
from tools.packages import contents, hooks, libraries

REPO = Path(__file__).resolve().parents[3]
PROJECT = """[project]
dependencies = ["lxml>=5", "tiny>=1"]
optional-dependencies = { exporter = [], serve = [] }
"""
needs_dpkg = pytest.mark.skipif(not shutil.which("dpkg-deb"), reason="there is no dpkg here")
needs_rpm = pytest.mark.skipif(not shutil.which("rpmbuild"), reason="there is no rpmbuild here")
NODE_SETTINGS = (
    "/etc/default/hashell\n/etc/logrotate.d/hashell\n/etc/needrestart/conf.d/hashell.conf\n/etc/sos/extras.d/hashell\n"
)


@pytest.fixture(scope="module")
def tree(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a source tree whose program needs one library from Debian and one that only pip has."""
    tree = tmp_path_factory.mktemp("tree")
    for package in contents.packages(REPO):
        for origin in package.files:
            (tree / origin).parent.mkdir(parents=True, exist_ok=True)
            if (REPO / origin).is_file():
                shutil.copy(REPO / origin, tree / origin)
    (tree / "hashell/model").mkdir()
    (tree / "hashell/__init__.py").touch()
    shutil.copy(REPO / "hashell/model/release.py", tree / "hashell/model")
    shutil.copytree(REPO / "packaging", tree / "packaging", dirs_exist_ok=True)
    (tree / "docs").mkdir()
    (tree / "docs/README.md").write_text("a guide\n")
    (tree / "CHANGELOG.md").write_text("changes\n")
    (tree / "hashell/man/man8").mkdir(parents=True)
    (tree / "hashell/man/man8/hashelld.8").write_text(".TH HASHELLD 8\n")
    scripts = (REPO / "pyproject.toml").read_text().partition("[project.scripts]")
    (tree / "pyproject.toml").write_text(PROJECT + scripts[1] + scripts[2].partition("\n\n")[0])
    (tree / "wheels").mkdir()
    _make_wheel(tree / "wheels", "lxml", "5.1")
    _make_wheel(tree / "wheels", "tiny", "1.2")
    _make_wheel(tree / "wheels", "tiny", "1.3")
    (tree / "constraints.txt").write_text("tiny==1.2\n")
    return tree


def _make_wheel(folder: Path, name: str, version: str) -> None:
    with zipfile.ZipFile(folder / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
        facts = f"{name}-{version}.dist-info"
        wheel.writestr(f"{name}.py", "")
        wheel.writestr(f"{facts}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\nLicense: MIT\n")
        wheel.writestr(f"{facts}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr(f"{facts}/RECORD", f"{name}.py,,\n{facts}/METADATA,,\n{facts}/WHEEL,,\n{facts}/RECORD,,\n")


def test_purge_points_to_roots_cache_if_it_exists(tmp_path: Path) -> None:
    script = hooks.scripts(REPO, "hashell", debian=True)["postrm"]
    script = re.sub(" /(root|etc|var)/", f" {tmp_path}/", script)
    assert not said("sh", "-c", script, "postrm", "purge")
    (tmp_path / ".cache/hashell").mkdir(parents=True)
    assert f"{tmp_path}/.cache/hashell" in said("sh", "-c", script, "postrm", "purge")
    assert not said("sh", "-c", script, "postrm", "remove")


@pytest.mark.parametrize("is_running", [True, False])
def test_upgrade_restarts_only_a_running_exporter_and_removal_disables_it(tmp_path: Path, is_running: bool) -> None:
    scripts = hooks.scripts(REPO, "hashell", debian=True)
    (tmp_path / "lib").mkdir()
    running = "hashell-exporter.service" if is_running else "none"
    systemctl = f'systemctl() {{ if [ "$2" = is-active ]; then [ "$3" = {running} ]; else echo "$*"; fi; }}\n'

    def list_calls(name: str, *arguments: str) -> list[str]:
        script = re.sub("/usr/lib/(hashell|python3)|/run/systemd/system", str(tmp_path), scripts[name])
        return [
            line for line in said("sh", "-c", systemctl + script, name, *arguments).splitlines() if "export" in line
        ]

    assert list_calls("postinst", "configure", "1.5.0") == ["try-restart hashell-exporter.service"] * is_running
    assert list_calls("prerm", "upgrade") == []
    assert list_calls("prerm", "remove") == ["-q disable --now hashell-exporter.service"]


def build(tree: Path, system: str, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Build the packages for one system and return their directory."""
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", str(tree / "wheels"))
    monkeypatch.setattr(builder, "WORK", tree / "build")
    target = tree / f"dist-{system}"
    assert builder.main(["--for", system, "--source", str(tree), "--to", str(target)]) == 0
    return target


def said(*words: str | Path) -> str:
    return subprocess.run(words, capture_output=True, text=True, check=True).stdout


@needs_dpkg
def test_debian_build_produces_packages_and_an_apt_repository(
    tree: Path, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    target = build(tree, "debian13", monkeypatch)
    version = contents.version(tree)
    assert sorted(path.name for path in target.glob("*.deb")) == [
        f"{name}_{version}-1~deb13_all.deb"
        for name in ("hashell-doc", "hashell-remoted", "hashell-tools", "hashell", "hashelld")
    ]
    for name in ("hashell", "hashelld", "hashell-tools"):
        said("dpkg-deb", "-R", next(target.glob(f"{name}_*")), tmp_path / name)
    shell, node = tmp_path / "hashell", tmp_path / "hashelld"
    needed = (shell / "DEBIAN/control").read_text()
    assert "python3-lxml" in needed and "python3 (>= 3.13), python3 (<< 3.14)" in needed and "tiny" not in needed
    site = shell / "usr/lib/hashell/lib/python3.13/site-packages"
    assert (site / "tiny.py").exists() and (site / "hashell/model/release.py").exists()
    importer = "import sys; sys.path.append(sys.argv[1]); import hashell.model.release as r, tiny; print(r.__file__)"
    assert said(sys.executable, "-ISc", importer, shell / "usr/lib/python3/dist-packages").startswith(str(site))
    assert "ExecStart=/usr/bin/hashell serve" in (shell / "usr/lib/systemd/system/hashell-serve.service").read_text()
    exporter = (shell / "usr/lib/systemd/system/hashell-exporter.service").read_text()
    assert "ExecStart=/usr/bin/hashell exporter" in exporter
    assert "/etc/default/hashell-exporter\n" in (shell / "DEBIAN/conffiles").read_text()
    assert (shell / "usr/share/hashell/prometheus-rules.yml").exists()
    assert "tiny 1.2: MIT" in (shell / "usr/share/doc/hashell/copyright").read_text()
    assert f"Depends: hashell (= {version}-1~deb13)" in (node / "DEBIAN/control").read_text()
    assert (node / "usr/share/man/man8/hashelld.8.gz").exists()
    assert (node / "DEBIAN/conffiles").read_text() == NODE_SETTINGS
    unit = (node / "usr/lib/systemd/system/hashelld.service").read_text()
    assert "ExecStart=/usr/sbin/hashelld --foreground" in unit and "/usr/local" not in unit
    tools = tmp_path / "hashell-tools"
    fields = dict(line.partition(": ")[::2] for line in (tools / "DEBIAN/control").read_text().splitlines())
    assert {"corosync", "pacemaker", "pacemaker-cli-utils"} == {*re.findall(r"(\S+) \(= ", fields["Provides"])}
    assert "Replaces" not in fields
    assert fields["Recommends"] == "pacemaker-common" and (shell / "etc/apt/apt.conf.d/50hashell").exists()
    assert {"corosync", "pacemaker", "pacemaker-cli-utils"} <= set(fields["Conflicts"].split(", "))
    assert (
        f"/{site.relative_to(shell)}/hashell/agenttools/call.py cibadmin" in (tools / "usr/sbin/cibadmin").read_text()
    )
    index = (target / "apt/dists/trixie/main/binary-amd64/Packages").read_text()
    assert index.count("\n\nPackage: ") == 4 and "Filename: pool/trixie/hashell_" in index
    assert not (target / "apt/dists/trixie/InRelease").exists()


@needs_rpm
def test_rpm_build_has_the_dependencies_and_files(tree: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    target = build(tree, "rpm", monkeypatch)
    node = next(target.glob("hashelld-*.noarch.rpm"))
    assert f"hashell = {contents.version(tree)}-1" in said("rpm", "-qp", "--requires", node)
    assert "/usr/sbin/hashelld\n" in said("rpm", "-qpl", node)
    assert {"logrotate", "openssh-server", "resource-agents"} <= {*said("rpm", "-qp", "--recommends", node).split()}
    tools = next(target.glob("hashell-tools-*.noarch.rpm"))
    assert {"/usr/sbin/crm_verify", "/usr/libexec/pacemaker/pacemaker-fenced"} <= {*said("rpm", "-qpl", tools).split()}
    assert said("rpm", "-qp", "--recommends", tools).split() == ["pacemaker-schemas"]
    assert "/etc/apt" not in said("rpm", "-qpl", *target.glob("*.noarch.rpm"))
    assert "sbd" in said("rpm", "-qp", "--suggests", node).split()
    assert said("rpm", "-qpc", node) == NODE_SETTINGS


@needs_rpm
def test_tools_rpm_satisfies_every_dependency_on_the_packages_that_it_replaces(
    tree: Path, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    isa = said("rpm", "--eval", "%{_isa}").strip()
    compiled = ["corosync >= 3.0", "pacemaker >= 2.1.0", "pacemaker-cli >= 2.1.0", "pcmk-cluster-manager >= 2.1.0"]
    needed = [*compiled, *(one.replace(" ", f"{isa} ", 1) for one in compiled), "pacemaker-ticket-support >= 2.0"]
    header = f"Name: dependent\nVersion: 1\nRelease: 1\nSummary: s\nLicense: MIT\nRequires: {', '.join(needed)}\n"
    (tmp_path / "dependent.spec").write_text(f"{header}%description\n%files\n")
    said("rpmbuild", "-bb", "--define", f"_topdir {tmp_path}", tmp_path / "dependent.spec")
    packages = [*tmp_path.glob("RPMS/*/*.rpm"), *build(tree, "rpm", monkeypatch).glob("hashell-tools-*.rpm")]
    trial = subprocess.run(["rpm", "--dbpath", tmp_path / "db", "-i", "--test", *packages], capture_output=True)
    assert set(re.findall(rb"is needed by (\S+?)-\d", trial.stderr)) == {b"hashell-tools"}, trial.stderr


def test_missing_build_tools_are_reported_together(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(builder.shutil, "which", lambda _: None)
    assert builder.main([]) == 5
    assert capsys.readouterr().err.startswith("not installed: dpkg-deb rpmbuild; apt-get install dpkg rpm")


def test_distribution_libraries_satisfy_the_requirements() -> None:
    for release in contents.releases(REPO).values():
        wanted = {name: Requirement(line) for name, line in libraries.wanted(REPO, release.python).items()}
        assert "prometheus-client" in wanted, "the exporter's unit must start without further packages"
        for name, (version, _) in release.provided.items():
            assert name not in wanted or version in wanted[name].specifier, f"{release.title}: {name} {version}"


@pytest.mark.parametrize(("python", "library"), [("3.11", "dbus-next"), ("3.14", "dbus-next"), ("3.15", "dbus-fast")])
def test_dbus_library_depends_on_the_targets_python(python: str, library: str) -> None:
    wanted = libraries.wanted(REPO, python)
    assert [name for name in wanted if name.startswith("dbus")] == [library]
    assert Requirement(wanted[library]).marker is None


def test_every_hook_is_used_and_is_a_script() -> None:
    found = {path.relative_to(REPO / "packaging/hooks") for path in (REPO / "packaging/hooks").glob("*/*")}
    known = {package.name for package in contents.packages(REPO)}
    assert {path.parent.name for path in found} <= known
    assert {path.name for path in found} <= {moment for parts in hooks.DEBIAN.values() for _, moment in parts}
    for name in known:
        for debian in (True, False):
            for text in hooks.scripts(REPO, name, debian=debian).values():
                subprocess.run(["sh", "-n"], input=text, text=True, check=True)
