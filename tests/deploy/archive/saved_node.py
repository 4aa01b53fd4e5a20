"""A node's files, and the archive that is made from them."""

from __future__ import annotations

import io
import json
import tarfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from hashell.deploy.archive import backup
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import parse
from tests.deploy.hosts import Network, make_cluster

CIB = (
    '<cib validate-with="pacemaker-3.9" epoch="7" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes/>'
    '<resources/><constraints/></configuration><status><node_state id="1"/></status></cib>'
)
FILES = ("hashell/tokens.json", "default/hashell", "state/lrm/secrets/db/password", "ocf/resource.d/site/db")


class Saved:
    """A cluster whose nodes have files of each kind, and its archive."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.path = directory, directory / "backup.tar.gz"
        self.hosts = make_cluster(directory, Network())
        self.settings = self.hosts[0].settings
        for host in self.hosts:
            for name in (*FILES, "corosync/authkey.20260101-120000"):
                host.place(host.top / name).parent.mkdir(parents=True, exist_ok=True)
                host.place(host.top / name).write_text(f"{name} of {host.name}")
        self.backup = backup.collect(self.hosts, parse(CIB))
        backup.save(self.backup, self.path, self.settings)

    def refusal(self, data: bytes) -> str:
        """Return the reason of the single error that loading these bytes gives, or ""."""
        (path := self.directory / "other").write_bytes(data)
        try:
            assert backup.load(path, self.settings).files == self.backup.files
        except HashellError as error:
            (diagnostic,) = error.diagnostics
            return diagnostic.stable_reason()
        return ""

    def repack(self, edit: Callable[[dict[str, Any]], object]) -> bytes:
        """Return the archive with edited members, of which the manifest is parsed."""
        with tarfile.open(self.path) as archive:
            members: dict[str, Any] = {one.name: archive.extractfile(one).read() for one in archive}
        members["manifest.json"] = json.loads(members["manifest.json"])
        edit(members)
        with tarfile.open(fileobj=(packed := io.BytesIO()), mode="w:gz") as archive:
            for name, value in members.items():
                entry, data = tarfile.TarInfo(name), value if isinstance(value, bytes) else json.dumps(value).encode()
                entry.size = len(data)
                archive.addfile(entry, io.BytesIO(data))
        return packed.getvalue()
