"""Files that are carried from one host to another, together with their owners, modes and directories."""

from __future__ import annotations

import base64
import shlex
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, Permissions, last_line
from hashell.deploy.progress_events import ProgressCallback, mark_changed, warn
from hashell.deploy.sbd.node_name import adapt_file
from hashell.deploy.setup_plan import Step
from hashell.lightclass import dataclass, field, replace

#: Separates the answers from whatever a login script prints.
_TAG = "hashell-file:"
_READ = f"""
get() {{
    test -e "$1" || {{ echo "{_TAG}"; return; }}
    access=$(stat -L -c '%a %U %G %u %g' -- "$1") || exit 1
    data=; test -d "$1" || data=$(base64 -w0 -- "$1") || exit 1
    echo "{_TAG}$access $data"
}}
echo
"""


@dataclass(frozen=True)
class NodeFile:
    """A file's contents and permissions, and the permissions of the directories above it."""

    path: Path
    data: bytes = field(repr=False)
    permissions: Permissions
    parents: Mapping[Path, Permissions] = field(default_factory=dict)

    def is_same(self, other: NodeFile | None) -> bool:
        """Return whether another file has the same contents, owner and mode."""
        return other is not None and (self.data, self.permissions) == (other.data, other.permissions)


def list_files(host: Host, places: Iterable[Path]) -> list[Path]:
    """Return the files at or below those of the given paths that exist on a host. Raises HashellError."""
    names = shlex.join(map(str, places))
    result = host.run(
        f"""printf '\\0'; for one in {names}; do test ! -e "$one" || """
        """find -L "$one" -type f -print0 || exit 1; done"""
    )
    if result.returncode:
        raise failed(f"{host.name}: cannot list files: {last_line(result.stderr)}", reason="cannot-read")
    return sorted({Path(name.decode(errors="surrogateescape")) for name in result.stdout.split(b"\0")[1:-1]})


def read_files(host: Host, paths: Collection[Path]) -> dict[Path, NodeFile]:
    """Read those of the given files that exist on a host. Raises HashellError if one cannot be read."""
    asked = sorted({*paths, *(parent for path in paths for parent in path.parents[:-1])})
    script = _READ + "".join(f"get {shlex.quote(str(path))}\n" for path in asked)
    result = host.run("sh", script.encode(errors="surrogateescape"))
    lines = result.stdout.decode(errors="replace").splitlines()
    answers = [line.removeprefix(_TAG).split(" ") for line in lines if line.startswith(_TAG)]
    if result.returncode or len(answers) != len(asked):
        raise failed(f"{host.name}: cannot read files: {last_line(result.stderr)}", reason="cannot-read")
    found = {path: words for path, words in zip(asked, answers) if words != [""]}
    access = {path: _parse_permissions(words) for path, words in found.items()}
    return {
        path: NodeFile(
            path, base64.b64decode(found[path][-1]), access[path], {one: access[one] for one in path.parents[:-1]}
        )
        for path in paths
        if path in found
    }


def _parse_permissions(words: Sequence[str]) -> Permissions:
    """Parse the output of stat. Accounts are kept by name, because their ids differ between hosts."""
    names, ids = words[1:3], words[-3:-1]
    if len(words) != 6:  # a name contains a space
        names = ids
    owner = (number if name == "UNKNOWN" else name for name, number in zip(names, ids))
    return Permissions(int(words[0], 8) & 0o1777, ":".join(owner))


def install_file(progress: ProgressCallback, host: Host, file: NodeFile) -> None:
    """Write a file to a host, with a warning if it cannot have its owner there. Raises HashellError.

    sbd's settings get the name of that host's node.
    """
    _write(progress, host, _adapt(host, file))


def _adapt(host: Host, file: NodeFile) -> NodeFile:
    return replace(file, data=adapt_file(host, file.path, file.data))


def _write(progress: ProgressCallback, host: Host, file: NodeFile) -> None:
    access = file.permissions
    if not host.can_own(access.owner):
        warn(
            progress,
            f"{host.name}: cannot give {file.path} to {access.owner}",
            "create that user and group there, and repeat the command as root",
        )
        access = replace(access, owner="")
    if host.update(file.path, file.data, access.mode, owner=access.owner, parents=file.parents):
        mark_changed(progress)


def plan_files(host: Host, files: Collection[NodeFile]) -> list[Step]:
    """Return the step that writes the files that a host lacks or has in another form, if any. Raises HashellError."""
    files = [_adapt(host, file) for file in files]
    before = read_files(host, [file.path for file in files]) if files else {}
    changed = [file for file in files if not file.is_same(before.get(file.path))]
    if not changed:
        return []
    names = " ".join(str(file.path) for file in changed)
    undo = partial(_restore, host, {file.path: before.get(file.path) for file in changed})
    return [Step(f"write on {host.name}: {names}", partial(_install_all, host, changed), undo)]


def _install_all(host: Host, files: Iterable[NodeFile], progress: ProgressCallback) -> None:
    for file in files:
        _write(progress, host, file)


def _restore(host: Host, before: Mapping[Path, NodeFile | None]) -> None:
    now = read_files(host, before)
    _install_all(host, [file for path, file in before.items() if file and not file.is_same(now.get(path))], lambda _: 0)
    host.remove(*(path for path in now if before[path] is None))
