"""The package manager and package names of a host's Linux distribution, for hints that ask for an installation."""

from __future__ import annotations

from pathlib import Path

OS_RELEASE = Path("/etc/os-release")
#: The package manager for each value of ID or ID_LIKE in os-release.
_MANAGERS = {"debian": "apt-get", "ubuntu": "apt-get", "fedora": "dnf", "rhel": "dnf", "centos": "dnf",
             "suse": "zypper", "sles": "zypper", "opensuse": "zypper"}  # fmt: skip
#: The Debian packages that have other names elsewhere.
_RENAMED = {
    "booth-pacemaker": {"dnf": "booth-site", "zypper": "booth"},
    "fence-agents": {"dnf": "fence-agents-all"},
    "kdump-tools": {"dnf": "kexec-tools", "zypper": "kdump"},
    "libgnutls30": {"dnf": "gnutls"},
    "openssh-client": {"dnf": "openssh-clients", "zypper": "openssh-clients"},
    "pacemaker-common": {"dnf": "pacemaker-schemas", "zypper": "pacemaker-schemas"},
    "pacemaker-resource-agents": {"dnf": "pacemaker", "zypper": "pacemaker"},
}


def find_package_manager(os_release: str | None = None) -> str:
    """Return "apt-get", "dnf" or "zypper" for the text of an os-release file, or "" for another distribution.

    The default is this host's file.
    """
    if os_release is None:
        try:
            os_release = OS_RELEASE.read_text(errors="replace")
        except OSError:
            return ""
    values = {name: value.strip("\"' ") for name, _, value in (line.partition("=") for line in os_release.splitlines())}
    names = f"{values.get('ID', '')} {values.get('ID_LIKE', '')}".split()
    return next((_MANAGERS[name] for name in names if name in _MANAGERS), "")


def format_install(*packages: str, os_release: str | None = None) -> str:
    """Return the command that installs packages, given by their Debian names, on this host's or another distribution.

    For an unknown distribution, the result is a phrase instead of a command.
    """
    manager = find_package_manager(os_release)
    names = " ".join(dict.fromkeys(_RENAMED.get(name, {}).get(manager, name) for name in packages))
    return f"{manager} install {names}".strip()


def format_upgrade(package: str) -> str:
    """Return the command that upgrades a package on this host without asking."""
    apt = "apt-get install --yes -o Dpkg::Options::=--force-confold"
    verbs = {"apt-get": apt, "dnf": "dnf upgrade -y", "zypper": "zypper --non-interactive update"}
    return f"{verbs.get(find_package_manager(), 'UPGRADE-COMMAND')} {package}"
