"""A backup of a cluster, and its archive: a gzipped tar file that ordinary tools can unpack.

The archive has `manifest.json`, `cib.xml`, and each node's files under `nodes/NAME/`. The manifest holds the checksum
of every member and the permissions of every file. Members are never extracted by their names.
"""

from __future__ import annotations

import copy
import gzip
import hashlib
import io
import json
import re
import tarfile
import time
import zlib
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host, Permissions, local_or_first, map_hosts
from hashell.client.node_names import resolve_names_in
from hashell.deploy.corosync.authkey import locate_key
from hashell.deploy.corosync.conf_validation import is_vital, list_differing_settings, uses_key_file, validate_conf
from hashell.deploy.inventory import Inventory
from hashell.deploy.node_files import NodeFile
from hashell.deploy.sbd.host_operations import is_in_use
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError, Severity
from hashell.model.release import VERSION
from hashell.model.schema import find_cib_problems
from hashell.model.text.xml_format import parse, pretty
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.line_syntax import decode_conf
from hashell.stack.corosyncconf.parser import parse_conf
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.atomicfile import write_atomically

_FORMAT = 1
_MANIFEST, _CIB = "manifest.json", "cib.xml"
_MAX_BYTES = 256 << 20
_OWNER = re.compile(r"([\w.@$-]+:[\w.@$-]+)?")
_NODE_NAME = re.compile(r"\w[\w.:-]*")


@dataclass(frozen=True)
class Backup:
    """The configuration of a cluster, and the files of its nodes."""

    created: str
    conf: CorosyncText
    cib: etree._Element  # with an empty status section
    files: Mapping[str, Sequence[NodeFile]]  # by node name; the first is the one on which the backup was taken
    sbd_nodes: Collection[str] = ()  # the nodes that start only together with sbd

    @property
    def names(self) -> dict[str, str]:
        """The name of each node, by the name or address under which corosync.conf lists it."""
        return resolve_names_in(self.conf, self.cib)

    def files_for(self, node: str) -> Sequence[NodeFile]:
        """Return a node's own files or, if the backup lacks that node, those of the first."""
        return self.files[self._find_source(node)]

    def uses_sbd(self, node: str) -> bool:
        """Return whether sbd ran on a node or, if the backup lacks that node, on the first."""
        return self._find_source(node) in self.sbd_nodes

    def _find_source(self, node: str) -> str:
        return node if node in self.files else next(iter(self.files))


def collect(hosts: Sequence[Host], cib: etree._Element) -> Backup:
    """Read the files of all given hosts, and return them with the CIB as a backup. Raises HashellError."""
    own = local_or_first(hosts)
    ordered = [own, *(host for host in hosts if host is not own)]
    conf, cib = CorosyncText(own.conf()), copy.deepcopy(cib)
    for status in cib.findall("status"):
        status.clear()
    files = map_hosts(ordered, Inventory(own.settings, conf, cib).collect)
    known = resolve_names_in(conf, cib)
    names = [known.get(host.listed_name, host.name) for host in ordered]
    with_sbd = [name for name, is_used in zip(names, map_hosts(ordered, is_in_use)) if is_used]
    return Backup(time.strftime("%Y-%m-%d %H:%M:%S %z"), conf, cib, dict(zip(names, files)), with_sbd)


def unify(backup: Backup, settings: NodeSettings) -> Backup:
    """Return the backup with files from which all nodes form one cluster. Raises HashellError if it lacks the key.

    The files may have changed while they were collected. Every node gets the first key, and a node whose corosync.conf
    conflicts with the first node's gets that file too.
    """
    nodes = {node: {file.path: file for file in files} for node, files in backup.files.items()}
    first, path = next(iter(nodes.values())), settings.corosync_conf

    def read_conf(files: Mapping[Path, NodeFile]) -> CorosyncText:
        return CorosyncText(decode_conf(files[path].data))

    for files in nodes.values():
        if any(map(is_vital, list_differing_settings(backup.conf, read_conf(files)))):
            files[path] = first[path]
    if uses_key_file(parse_conf(str(backup.conf), "corosync.conf")):
        places = [(files, locate_key(settings, read_conf(files))) for files in nodes.values()]
        key = next((files[place] for files, place in places if place in files), None)
        if key is None:
            raise failed(
                f"the backup cannot rebuild the cluster: no node has a key in {locate_key(settings, backup.conf)}",
                "create a key with `cluster rotate-key`, and take a new backup",
                reason="secret-missing",
            )
        for files, place in places:
            files[place] = replace(files.get(place, key), path=place, data=key.data)
    return replace(backup, files={node: list(files.values()) for node, files in nodes.items()})


def save(backup: Backup, path: Path, settings: NodeSettings) -> None:
    """Write an archive that only its owner can read. Raises HashellError, also if it could not be restored."""
    members = {_CIB: pretty(backup.cib).encode()}
    members |= {f"nodes/{node}{file.path}": file.data for node, files in backup.files.items() for file in files}
    manifest = {
        "format": _FORMAT,
        "release": VERSION,
        "created": backup.created,
        "cluster": backup.conf.cluster,
        "nodes": {node: [_describe(file) for file in files] for node, files in backup.files.items()},
        "sbd": list(backup.sbd_nodes),
        "sha256": {name: hashlib.sha256(data).hexdigest() for name, data in members.items()},
    }
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for name, data in {_MANIFEST: json.dumps(manifest, indent=1).encode(), **members}.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode, entry.mtime = len(data), 0o600, int(time.time())
            archive.addfile(entry, io.BytesIO(data))
    packed.seek(0)
    unify(_read(packed, "the new backup", settings), settings)
    try:
        write_atomically(path, packed.getvalue(), mode=0o600)
    except OSError as error:
        raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None


def _describe(file: NodeFile) -> dict[str, list[Any]]:
    """Return the mode and owner of a file and then of each directory above it, by path."""
    return {str(path): [one.mode, one.owner] for path, one in {file.path: file.permissions, **file.parents}.items()}


def load(path: Path, settings: NodeSettings) -> Backup:
    """Read and verify a whole archive. Raises HashellError with one diagnostic."""
    try:
        with path.open("rb") as file:
            return _read(file, str(path), settings)
    except OSError as error:
        raise failed(f"cannot read {path}: {error.strerror}", reason="cannot-read") from None


def _read(file: io.BufferedIOBase, name: str, settings: NodeSettings) -> Backup:
    try:
        return _parse(_unpack(file), settings)
    except (gzip.BadGzipFile, EOFError, zlib.error, tarfile.TarError):
        problem = "it is truncated, damaged, or not a gzipped tar file"
    except (LookupError, TypeError, AttributeError, RecursionError, json.JSONDecodeError, UnicodeError):
        problem = "its manifest is malformed, or lists a file that is missing"
    except (ValueError, etree.XMLSyntaxError) as error:
        problem = str(error)
    except HashellError as error:
        problem = error.diagnostics[0].text()
    raise failed(
        f"{name} is not a usable cluster backup: {problem}",
        "use an unmodified archive from `cluster backup`; nothing was changed",
        reason="invalid-file",
    )


def _unpack(file: io.BufferedIOBase) -> dict[str, bytes]:
    # Reading to the end verifies gzip's checksum, which tarfile alone would skip.
    data = gzip.GzipFile(fileobj=file, mode="rb").read(_MAX_BYTES + 1)
    with tarfile.open(fileobj=io.BytesIO(data), mode="r:") as archive:
        entries = [entry for entry in archive if entry.isreg()] if len(data) <= _MAX_BYTES else []
        if max(len(data), sum(entry.size for entry in entries)) > _MAX_BYTES:
            raise ValueError(f"it holds more than {_MAX_BYTES >> 20} MiB")
        return {entry.name: member.read() for entry in entries if (member := archive.extractfile(entry))}


def _parse(members: Mapping[str, bytes], settings: NodeSettings) -> Backup:
    if _MANIFEST not in members:
        raise ValueError(f"it has no {_MANIFEST}")
    manifest = json.loads(members[_MANIFEST])
    if manifest["format"] != _FORMAT:
        raise ValueError(f"its format is unknown to hashell {VERSION}")

    def read(name: str) -> bytes:
        if hashlib.sha256(members[name]).hexdigest() != manifest["sha256"][name]:
            raise ValueError(f"{name!r} does not match its checksum")
        return members[name]

    def parse_file(node: str, entry: Mapping[str, Any]) -> NodeFile:
        (path, own), *parents = ((Path(name), _parse_permissions(*values)) for name, values in entry.items())
        return NodeFile(path, read(f"nodes/{node}{path}"), own, dict(parents))

    cib = parse(read(_CIB))
    if cib.tag != "cib" or cib.find("configuration") is None:
        raise ValueError(f"{_CIB} is not a CIB")
    if wrong := [one for one in find_cib_problems(cib) if one.severity is Severity.ERROR]:
        raise HashellError(*wrong)
    files = {node: [parse_file(node, entry) for entry in entries] for node, entries in manifest["nodes"].items()}
    texts = [{file.path: file.data for file in own}[settings.corosync_conf] for own in files.values()]
    confs = [validate_conf(decode_conf(text), "corosync.conf") for text in texts]
    conf = CorosyncText(confs[0])
    names, with_sbd = resolve_names_in(conf, cib), list(manifest["sbd"])
    if not all(map(_NODE_NAME.fullmatch, [*names, *names.values()])) or not {*files, *with_sbd} <= {*names.values()}:
        raise ValueError("its node names are invalid, or not those in its corosync.conf")
    inventory = Inventory(settings, conf, cib)
    for path in (file.path for own in files.values() for file in own):
        if inventory.classify(path) is None:
            raise ValueError(f"{str(path)!r} is not a file of the cluster")
    return Backup(str(manifest["created"]), conf, cib, files, with_sbd)


def _parse_permissions(mode: int, owner: str) -> Permissions:
    if mode & ~0o1777 or not _OWNER.fullmatch(owner):
        raise ValueError("its manifest has an invalid mode or owner")
    return Permissions(mode, owner)
