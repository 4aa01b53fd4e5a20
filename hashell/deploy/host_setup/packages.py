"""Installation of hashell packages on other hosts, from this host's apt repository or its installed packages."""

from __future__ import annotations

import io
import re
import secrets
import shlex
import sys
import tarfile
from collections.abc import Callable, Sequence
from pathlib import Path

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, last_line, map_hosts, this_host
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.release import VERSION
from hashell.system.distribution import OS_RELEASE, format_install

_SECONDS = 900.0
_FORMAT = "$(SOURCESENTRY)|$(REPO_URI)"
_FIND = f"apt-get indextargets --format {shlex.quote(_FORMAT)} 'Created-By: Packages' 'Origin: hashell' | head -n 1"
# Matches both one-line and deb822 source entries.
_KEY = re.compile(r"\bsigned-by[=:]\s*(/[^\s\],]+)", re.IGNORECASE)
# On the target hosts.
_SOURCES = Path("/etc/apt/sources.list.d")
# Prints the installed package: hashelld, or hashell if only the shell is installed.
_INSTALLED = """\
for one in hashelld hashell; do
    test "$(dpkg-query -W -f '${db:Status-Status}' $one 2>/dev/null)" = installed && echo $one && break
done
true"""
_CODENAME = '. /etc/os-release && echo "$VERSION_CODENAME"'
_STATUS = "dpkg-query -W -f '${{db:Status-Status}}' {} 2>/dev/null"
# Prints what a binary package depends on, or nothing on a host without apt.
_PLATFORM = 'command -v apt-get >/dev/null && . /etc/os-release && echo "$ID $VERSION_ID $(dpkg --print-architecture)"'
# Prints the installed package $1 as a package file, without the files that dpkg was told to omit, such as manuals.
_REPACK = r"""
set -e
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/root/DEBIAN"
dpkg-query -L "$1" | while IFS= read -r path; do
    if [ -e "$path" ] || [ -L "$path" ]; then printf '.%s\n' "$path"; fi
done | tar -cC / --no-recursion -T - | tar -xpC "$work/root"
cd "$work/root"
for name in $(dpkg-query --control-list "$1"); do
    dpkg-query --control-show "$1" "$name" >"DEBIAN/$name"
    case $name in pre*|post*) chmod 755 "DEBIAN/$name";; esac
done
dpkg-query -s "$1" | awk '/^[^ ]/ { skip = /^(Status|Conffiles|Config-Version):/ } !skip' >DEBIAN/control
dpkg-query -W -f '${Conffiles}\n' "$1" | while read -r path _; do
    if [ -f ".$path" ]; then echo "$path"; fi
done >DEBIAN/conffiles
dpkg-deb --root-owner-group -Zgzip -z1 -b . ../package.deb >&2
cat ../package.deb
"""
# Runs apt-get with the given arguments, after it has completed any installation that was interrupted.
# DEBIAN_FRONTEND governs only debconf, not dpkg's question about an edited configuration file. LANGUAGE makes the
# output parsable; LC_ALL would also change the encoding of a database that a package creates.
_APT = """\
export DEBIAN_FRONTEND=noninteractive LANGUAGE=C
test -z "$(ls /var/lib/dpkg/updates)" || dpkg --force-confdef --force-confold --configure -a
apt-get update -q || { sleep 10; apt-get update -q; }
apt-get install -y -q -o DPkg::Lock::Timeout=600 \\
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
"""
_KEPT = re.compile(r"^Configuration file '(.+)'.*\n(?: .*\n)*? ==> (?:Keeping old|Using current old) ", re.MULTILINE)
#: The parts of apt's output that explain a failure, best first. A package's script prints its error before dpkg's.
_CAUSES = (
    r"^(?:(?!Setting up |Unpacking |Preparing to ).+\n)?dpkg: error.*\n(?: .*\n)*",
    r"^The following packages have unmet dependencies:\n(?: .*\n)+",
    r"^(?:E: .*\n)+\Z",
)


@dataclass(frozen=True)
class Repository:
    """The local apt source that provides the hashell packages."""

    entry: str  # its line or deb822 stanza
    suffix: str  # file suffix for that format
    debian: str  # codename of the Debian release
    folder: Path | None = None  # directory, for a file: repository
    key: Path | None = None  # signing key, if it is a file


def format_install_on(host: Host, *packages: str) -> str:
    """Return the command that installs packages on a host, whose distribution may differ. Raises HashellError."""
    os_release = host.read_optional(OS_RELEASE)
    return format_install(*packages, os_release=os_release.decode(errors="replace") if os_release else None)


def repository() -> Repository:
    """Find the apt source of the hashell packages. Raises HashellError if there is none."""
    host = this_host()
    entry, _, uri = host.run(_FIND).stdout.decode().strip().partition("|")
    if not entry:
        raise failed(
            "no apt repository with hashell packages is configured on this host",
            f"install hashell on the other hosts manually ({format_install('hashelld')}), or on Debian add a "
            "repository here: docs/start/installation.md",
            reason="installation-failed",
        )
    path = Path(entry.rpartition(":")[0])
    text = _matching_entries(path.read_text(), uri.partition(":")[2].strip("/"), stanzas=path.suffix == ".sources")
    key = _KEY.search(text)
    folder = Path("/" + uri.partition(":")[2].strip("/")) if uri.startswith("file:") else None
    codename = host.run(_CODENAME).stdout.decode().strip()
    return Repository(text, path.suffix, codename, folder, Path(key[1]) if key is not None else None)


def _matching_entries(text: str, place: str, *, stanzas: bool) -> str:
    """Return the entries of an apt sources file that refer to the given repository location."""
    parts = re.split(r"\n\s*\n", text) if stanzas else text.splitlines()
    return "\n\n".join(part.strip() for part in parts if place in part) + "\n"


def find_package_problem(name: str) -> Diagnostic | None:
    """Return the error that this host cannot supply a hashell package to others, or None if it can."""
    here = this_host()
    if _has_repository() or _is_installed(here, name):
        return None
    if _is_installed(here, "hashell"):
        cause = "it is not installed on this host"
        remedy = f"install it on this host first: apt-get install ./{name}_{VERSION}-*.deb"
    else:
        cause = "hashell was not installed here from a Debian package"
        remedy = f"install it on each host manually ({format_install(name)}, or pip): docs/start/installation.md"
    message = f"cannot supply {name}: {cause}, and no apt repository with hashell packages is configured"
    return failed(message, remedy, reason="installation-failed").diagnostics[0]


def check_installable(host: Host, name: str) -> None:
    """Raise HashellError if a hashell package cannot be installed on a host from this one."""
    if problem := find_package_problem(name):
        raise HashellError(problem)
    own, other = (each.run(_PLATFORM).stdout.decode().strip() for each in (this_host(), host))
    if not other:
        cause = "it has no apt"
    elif own != other and not _has_repository():
        cause = f"it runs {other}, but the packages of this host are for {own}"
    else:
        return
    remedy = f"install the package for its system there: {format_install_on(host, name)}"
    raise failed(f"{host.name}: cannot install {name}: {cause}", remedy, reason="installation-failed")


def install_missing(progress: ProgressCallback, hosts: Sequence[Host], program: str) -> None:
    """Install a hashell package, in this host's version, on the hosts that lack it. Raises HashellError.

    A host lacks the package if it has no program of the same name, or if its installation was interrupted.
    """
    _install_where_missing(progress, hosts, program, has_program)


def install_package(progress: ProgressCallback, hosts: Sequence[Host], name: str) -> None:
    """Install a hashell package, in this host's version, on the hosts whose dpkg lacks it. Raises HashellError."""
    _install_where_missing(progress, hosts, name, _is_installed)


def _install_where_missing(
    progress: ProgressCallback, hosts: Sequence[Host], name: str, is_present: Callable[[Host, str], bool]
) -> None:
    lacking = [host for host, there in zip(hosts, map_hosts(hosts, lambda host: is_present(host, name))) if not there]
    if not lacking:
        return
    map_hosts(lacking, lambda host: check_installable(host, name))
    names = ", ".join(host.name for host in lacking)
    note(progress, f"installing {name} {VERSION} on {names}, which may take some minutes")
    place = repository() if _has_repository() else None
    files = {} if place else {each: _repack(progress, each) for each in dict.fromkeys(("hashell", name))}

    def install(host: Host) -> None:
        options = ("--fix-broken", "--no-remove")
        if place is None:
            _install_files(progress, host, files, *options)
        else:
            _install(progress, host, place, name, *options)
        note(progress, f"{host.name}: {name} is installed")
        mark_changed(progress)

    map_hosts([replace(host, seconds=_SECONDS) for host in lacking], install)


def upgrade_packages(progress: ProgressCallback, host: Host) -> None:
    """Upgrade the packages on `host` to this host's version, which restarts its node. Raises HashellError."""
    program = host.run(_INSTALLED).stdout.decode().strip()
    if not program:
        raise failed(
            f"{host.name}: hashell was not installed from a package",
            "`cluster upgrade FILE` installs a wheel with pip",
            reason="different-installer",
        )
    note(progress, f"installing {program} {VERSION} on {host.name}, which may take some minutes")
    _install(progress, replace(host, seconds=_SECONDS), repository(), program)
    mark_changed(progress)


def has_program(host: Host, program: str) -> bool:
    """Return whether a host has a program, and no half-installed package of that name. Raises HashellError."""
    beside = host.local and Path(sys.executable).with_name(program).exists()
    is_partial = f"{_STATUS.format(program)} | grep -qE 'half|unpacked'"
    return beside or host.run(f"command -v {program} >/dev/null && ! {is_partial}").returncode == 0


def _is_installed(host: Host, name: str) -> bool:
    return host.run(_STATUS.format(name)).stdout == b"installed"


def _has_repository() -> bool:
    return bool(this_host().run(_FIND).stdout.strip())


def _repack(progress: ProgressCallback, name: str) -> bytes:
    """Return a package file that is rebuilt from a package installed on this host. Raises HashellError."""
    here = replace(this_host(), seconds=_SECONDS)
    result = here.run(shlex.join(["sh", "-c", _REPACK, "sh", name]))
    if result.returncode:
        raise failed(
            f"cannot rebuild the package {name} from this host's files: {last_line(result.stderr)}",
            "copy the package files to the other hosts, and install them there with apt-get",
            reason="installation-failed",
        )
    verified = here.run(f"dpkg --verify {name}").stdout.decode(errors="replace").splitlines()
    if edited := [line.split()[-1] for line in verified if not line.startswith("missing")]:
        message = f"the other hosts get this host's modified {', '.join(edited)}"
        warn(progress, message, "check there that the modifications suit them")
    return result.stdout


def _install_files(progress: ProgressCallback, host: Host, files: dict[str, bytes], *options: str) -> None:
    """Install those of the packages that a host lacks, given their files by package name. Raises HashellError."""
    # The installation of an interrupted run may still be reading its own directory, and deletes it at the end.
    directory = Path(f"/var/cache/hashell-install-{secrets.token_hex(4)}")
    paths = {name: directory / f"{name}.deb" for name in files}
    for name, path in paths.items():
        host.write(path, files[name])
    # apt would reinstall a package whose file differs from the installed one, and so restart the node.
    wanted = [str(path) for name, path in paths.items() if not _has_version(host, name)]
    _run_checked(progress, host, f"trap 'rm -r {directory}' EXIT; {format_apt_install(*options, *wanted)}")


def _has_version(host: Host, name: str) -> bool:
    state = host.run(f"dpkg-query -W -f '${{db:Status-Status}} ${{Version}}' {name}").stdout.decode()
    return state.startswith(f"installed {VERSION}-")


def _install(progress: ProgressCallback, host: Host, place: Repository, program: str, *options: str) -> None:
    if not host.local:
        _add_repository(progress, host, place)
    wanted = [f"{name}={VERSION}-*" for name in dict.fromkeys(("hashell", program))]
    _run_checked(progress, host, format_apt_install(*options, *wanted))


def format_apt_install(*arguments: str) -> str:
    """Return a shell command that runs `apt-get install`, and is safe to interrupt and to repeat."""
    return format_detached("/run/hashell-install.lock", _APT, *arguments)


def format_detached(lock: str, script: str, *arguments: str) -> str:
    """Return a shell command that runs a script under a lock, for which a repeated command waits.

    The script runs in its own session and writes to a file, so that it finishes after Ctrl-C or a lost connection.
    """
    run = shlex.join(["setsid", "-w", "flock", "-o", lock, "sh", "-c", script, "sh", *arguments])
    return f'(log=$(mktemp); {run} >"$log" 2>&1 </dev/null; code=$?; cat "$log"; rm "$log"; exit $code)'


def report_kept_files(host: str, output: bytes) -> list[Diagnostic]:
    """Return a warning for each configuration file that dpkg did not replace, given the output of apt on a host."""
    return [
        Warned(
            message=f"{host}: kept {path}, which differs from the package's version in {path}.dpkg-dist",
            hint="compare the two files, and merge the changes that you need",
        )
        for path in dict.fromkeys(_KEPT.findall(output.decode(errors="replace")))
    ]


def describe_apt_failure(output: bytes) -> str:
    """Return the cause of a failure in apt's output, as one line. apt's own last line is often only a summary."""
    text = output.decode(errors="replace").replace("\r", "")
    for pattern in _CAUSES:
        if found := re.search(pattern, text, re.MULTILINE):
            return " ".join(re.sub(r"(?<!:)\n(?=\S)", "; ", found[0]).split())
    return last_line(output)


def _add_repository(progress: ProgressCallback, host: Host, place: Repository) -> None:
    """Configure on another host the apt repository `place`, from which hashell is installed.

    The signing key is copied too, and so are the files of a local repository. Raises HashellError.
    """
    codename = host.run(_CODENAME).stdout.decode().strip()
    entry = place.entry.replace(place.debian, codename) if place.debian else place.entry
    host.write(_SOURCES / f"hashell{place.suffix}", entry.encode())
    if place.folder is not None:
        target = shlex.quote(str(place.folder))
        unpack = f"tar --no-same-owner --no-overwrite-dir -xC {target}"  # user IDs may differ between the hosts
        _run_checked(progress, host, f"umask 022 && mkdir -p {target} && {unpack}", _tar_directory(place.folder))
    if place.key is not None:  # last, because the repository may contain it with another mode
        host.write(place.key, place.key.read_bytes())


def _tar_directory(folder: Path) -> bytes:
    """Return a repository as a tar archive in which everyone may read the indexes and packages.

    apt reads them as its own user, whose access here may rest on an owner or ACL that is not copied.
    """

    def open_up(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        if Path(entry.name).parts[:1] in (("dists",), ("pool",)):
            entry.mode = 0o755 if entry.isdir() else 0o644
        return entry

    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        archive.add(folder.resolve(), ".", filter=open_up)
    return data.getvalue()


def _run_checked(progress: ProgressCallback, host: Host, command: str, data: bytes | None = None) -> None:
    """Run an installation command, and report the files that it kept. Raises HashellError if it fails."""
    result = host.run(f"{{ {command}; }} 2>&1", data)
    for warning in report_kept_files(host.name, result.stdout):
        progress(warning)
    if result.returncode:
        raise failed(
            f"{host.name}: cannot install hashell: {describe_apt_failure(result.stdout)}",
            f"try on that host: {format_install_on(host, 'hashelld')}",
            reason="installation-failed",
        )
