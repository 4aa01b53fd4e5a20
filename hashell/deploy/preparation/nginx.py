"""Preparation of the nodes for nginx."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from pathlib import PurePath

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host
from hashell.deploy.preparation.base import Preparation
from hashell.deploy.preparation.site import Facts, Node, list_addresses_beside, problem, read_disk
from hashell.deploy.preparation.tasks import SEARCH_PATH, Call, Command, Stage, Task, copy_files
from hashell.model.diagnostics import Diagnostic

_DIRECTORY = "/etc/nginx"
_CONFIGURATION = f"{_DIRECTORY}/nginx.conf"
_DIRECTIVES = "root|alias|auth_basic_user_file|ssl_[a-z_]*(certificate|key|dhparam|crl|file)"
# Prints the modules, and each path that the configuration names or links to, with its file system.
_READ_SITE = rf"""
dpkg-query -W -f '${{db:Status-Status}} ${{Package}}\n' 'libnginx-mod-*' 2>/dev/null
dump=$(nginx -T 2>/dev/null) && echo "valid yes"
{{
    echo "$dump" | sed -n 's/^# configuration file \(.*\):$/\1/p'
    find {_DIRECTORY} -type l -printf '%h\n%l\n' | while read -r parent && read -r target; do
        (cd "$parent" && realpath -sm -- "$target")
    done | grep -v ^/usr/share/nginx/modules
    echo "$dump" | sed -E 's/(^|[[:space:];])#.*//' | grep -oE "(^|[[:space:]{{;])({_DIRECTIVES})\s+[\"']?/[^;\"']*" |
        sed -E 's|^[^/]*||; s|/[^/]*\$.*||; s|/*\s*$||'
}} | sort -u | while read -r path; do test -e "$path" && echo "path $(stat -fc %T "$path") $path"; done
"""
_SHARED = ("nfs", "cifs", "smb", "gfs", "ocfs", "ceph", "fuse", "lustre")
# Debian's default site must go too, unless the source has it.
_SAVE = """
umask 077
tar --ignore-failed-read -cf /var/backups/nginx-$(date +%Y%m%dT%H%M%S).tar {paths}
rm -rf {directory}
"""
# The virtual IP is on another node, so nginx cannot listen on it here.
_TEST = f"{SEARCH_PATH}; nginx -t 2>&1 | grep -F '[emerg]' | grep -vF '(99:'"


class Nginx(Preparation):
    """Installs nginx, and leaves its start to the cluster. A shared disk must have its file system already.

    A node that comes later gets the configuration and the documents of the node that serves them.
    """

    page = "docs/recipes/web.md"
    service_agents = ("nginx",)

    def inspect(self) -> None:
        self.needs_fencing = bool(self.values["device"])
        self._origin = Facts("")

    def lacks_service(self, node: Node) -> bool:
        return not Facts.read(node.host, "echo program $(command -v nginx)").get("program")

    def repeat(self, active: Sequence[str], barred: Collection[str], unfinished: Collection[str]) -> None:
        super().repeat(active, barred, unfinished)
        if self.source and self.targets.nodes:
            self._origin = Facts.read(self.source.host, _READ_SITE)

    def list_packages(self, node: Node) -> list[str]:
        return ["nginx", "resource-agents", *self._origin.list_values("installed")]

    def check(self) -> Iterator[Diagnostic]:
        values = self.values
        yield from self.check_source()
        yield from self.check_address()
        yield from self.check_service_port(list_addresses_beside(self.site, values["ip"]), 80, "nginx")
        if values["statusurl"] or values["configfile"] != _CONFIGURATION:
            message = f"with prepare=yes, systemd runs nginx with {_CONFIGURATION}"
            yield problem(message, "leave out configfile and statusurl", reason="conflicting-arguments")
        if device := values["device"]:
            for name, disk in self.targets.map_nodes(lambda node: read_disk(node.host, device)).items():
                if values["fstype"] not in disk.list_values("signature"):
                    message = f"{name}: {device} has no {values['fstype']} file system"
                    hint = "name a shared disk that has a file system, and its type with fstype="
                    yield problem(message, hint, reason="invalid-value")
                elif users := disk.list_values("user"):
                    message = f"{name}: {device} is in use: {', '.join(users)}"
                    yield problem(message, "unmount it, and remove it from /etc/fstab", reason="disk-in-use")
        if self.source and not self._origin.get("valid"):
            message = f"nginx's configuration on {self.source.name} cannot be copied, because it has an error"
            yield problem(message, "see `nginx -t` there", reason="invalid-file")
        for path, obstacle in self._list_paths().items():
            if obstacle:
                message = f"nginx uses {path}, which is not copied to {', '.join(self.targets.hosts)}: {obstacle}"
                yield Warned(message=message, hint="provide it there before a failover")

    def _list_mounts(self) -> list[str]:
        """Return the directories that the cluster's resources provide."""
        found = [self.query.parameters(each) for each in self.query.primitives()] if self.query else []
        return [each["directory"] for each in found if each.get("directory")]

    def _list_paths(self) -> dict[str, str]:
        """Map each path that the source's nginx uses, and the cluster does not mount, to why it is not copied or ""."""
        covered, found = [_DIRECTORY, *self._list_mounts()], {}
        for kind, _, path in (each.partition(" ") for each in self._origin.list_values("path")):
            if not any(map(PurePath(path).is_relative_to, covered)):
                is_broad = len(PurePath(path).parts) < 3
                found[path] = f"it is on {kind}" if kind.startswith(_SHARED) else "it is a top directory" * is_broad
                covered += [] if found[path] else [path]
        return found

    def list_stages(self) -> list[Stage]:
        tasks: list[Task] = [Command("leave the start of nginx to the cluster", "systemctl disable --now nginx")]
        if self.values["device"]:
            directory = shlex.quote(self.values["directory"])
            tasks.append(Command(f"create {directory}", f"mkdir -p {directory}", f"test -d {directory}"))
        if source := self.source:
            paths = [path for path, obstacle in self._list_paths().items() if not obstacle]
            save = _SAVE.format(paths=shlex.join([_DIRECTORY, *paths]), directory=_DIRECTORY)
            tasks.append(Command("save its own files in /var/backups", save))
            tasks.append(Call(f"copy {_DIRECTORY} from {source.name}", partial(copy_files, source.host, [_DIRECTORY])))
            for path in paths:  # links are followed, because their targets may be anywhere
                copy = partial(copy_files, source.host, [path], packing="--dereference --one-file-system")
                tasks.append(Call(f"copy {path} from {source.name}", copy))
            tasks.append(Call("test nginx's configuration", self._test_configuration))
        return [self.targets.on_all(*tasks)]

    def _test_configuration(self, host: Host) -> None:
        """Raise HashellError if nginx could not start, except for lack of what the cluster provides at a failover."""
        cause = host.run(_TEST).stdout.decode(errors="replace").rpartition("[emerg]")[2].strip()
        if cause and not any(f'"{directory}/' in cause for directory in self._list_mounts()):
            hint = f"correct that outside {_DIRECTORY}, then repeat the command"
            raise failed(f"nginx cannot start on {host.name}: {cause}", hint, reason="program-failed")
