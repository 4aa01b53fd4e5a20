"""Building of RPMs with rpmbuild, from the same definitions and hooks as the Debian packages."""

from __future__ import annotations

import platform
import shutil
from pathlib import Path

from tools.packages.contents import Package, Release
from tools.packages.hooks import scripts
from tools.packages.libraries import run
from tools.packages.staging import machine_code

#: The key in packages.toml for each tag of the spec file.
_RELATIONS = {"Recommends": "rpm-recommends", "Suggests": "rpm-suggests", "Conflicts": "conflicts",
              "Provides": "rpm-provides"}  # fmt: skip
_SPEC = """Name: {name}
Version: {version}
Release: 1
Summary: {summary}
License: GPL-2.0-or-later
{relations}
# Disable automatic dependencies and all post-processing, including byte compilation.
AutoReqProv: no
%global __os_install_post %{{nil}}
%global debug_package %{{nil}}
%global _binary_payload w12.zstdio
%global _build_id_links none

%description
{description}

%install
cp -a {root}/. %{{buildroot}}/

%files
%defattr(-, root, root, -)
{files}
{scripts}"""


def build(source: Path, release: Release, package: Package, version: str, root: Path, target: Path) -> Path:
    """Build an RPM from the files under `root` and return its path. Raise BuildError on failure."""
    machine = platform.machine() if machine_code(root) else "noarch"
    needed = [f"{one}-1" if one.endswith(version) else one for one in package.related("rpm", version)]
    if package.name == "hashell":
        needed.append(f"python(abi) = {release.python}")
    relations = [f"Requires: {one}" for one in needed]
    relations += [f"{tag}: {one}" for tag, kind in _RELATIONS.items() for one in package.related(kind, version)]
    relations += [f"Provides: {one}" for one in _qualify_by_machine(package.related("rpm-provides", version))]
    hooks = scripts(source, package.name, debian=False)
    spec = _SPEC.format(
        name=package.name,
        version=version,
        summary=package.summary,
        relations="\n".join(relations),
        description=package.description,
        root=root,
        files="\n".join(_files(root)),
        scripts="".join(f"\n%{name}\n{text}" for name, text in hooks.items()),
    )
    place = root.with_name(f"{package.name}.spec")
    place.write_text(spec)
    work = root.with_name(f"{package.name}.rpmbuild")
    run(["rpmbuild", "-bb", "--quiet", "--target", machine, "--define", f"_topdir {work}", "--define",
         f"_tmppath {work}", str(place)])  # fmt: skip
    made = next(work.glob("RPMS/*/*.rpm"))
    return Path(shutil.move(made, target / made.name))


def _qualify_by_machine(provided: list[str]) -> list[str]:
    """Return the names, such as `pacemaker(x86-64) = 3.0.0`, that a compiled package provides beside its plain ones.

    rpmbuild defines no `%{_isa}` for a noarch package, so this uses that of the build host, as the libraries do.
    """
    suffix = run(["rpm", "--eval", "%{?_isa}"]).strip()
    return [one.replace(" ", f"{suffix} ", 1) for one in provided]


def _files(root: Path) -> list[str]:
    """Return the %files entries: hashell's own directories and other single files, with /etc marked noreplace."""
    own = [*root.glob("usr/lib/hashell"), *root.glob("usr/share/doc/*")]
    single = [
        path
        for path in sorted(root.rglob("*"))
        if not path.is_dir() and not any(path.is_relative_to(folder) for folder in own)
    ]
    found = [f"/{path.relative_to(root)}" for path in (*own, *single)]
    empty = [f"%dir /{path.relative_to(root)}" for path in root.glob("etc/corosync/uidgid.d")]
    return empty + [f"%config(noreplace) {path}" if path.startswith("/etc/") else path for path in found]
