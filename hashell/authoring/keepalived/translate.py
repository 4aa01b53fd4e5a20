"""Translation of keepalived configurations into a configure script and warnings about everything it omits."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hashell.authoring.keepalived.crm_statements_from_vrrp import ScriptWriter
from hashell.authoring.keepalived.cross_host_vrrp_matching import pair_instances, report_conflicts
from hashell.authoring.keepalived.reader import Item
from hashell.authoring.keepalived.untranslated_settings import report_leftovers
from hashell.authoring.keepalived.vrrp_instances import HostConfiguration, Instance
from hashell.client.diagnostics import Warned, failed

#: Prefixes of the top-level keywords that identify a keepalived configuration.
_KEYWORDS = ("vrrp_", "global_defs", "virtual_", "static_", "bfd_instance", "track_file", "garp_group", "~", "$")


class Translation:
    """The translation of parsed keepalived configurations into crm statements and warnings.

    `files` is keyed by node name if `named` is true, and otherwise by file name. Raises HashellError.
    """

    def __init__(self, files: Mapping[str, Sequence[Item]], *, named: bool) -> None:
        remarks: list[Warned] = []
        instances: list[Instance] = []
        for host, items in files.items():
            if items and not any(item.name.startswith(_KEYWORDS) for item in items):
                raise failed(
                    f"{items[0].place.file}: no keepalived block, such as vrrp_instance or global_defs, was found",
                    "check that this is keepalived.conf, and that the files it includes are present",
                    reason="invalid-file",
                )
            configuration = HostConfiguration(host, items)
            instances += configuration.instances
            remarks += [*configuration.remarks, *report_leftovers(items)]
            if not configuration.instances:
                remarks.append(Warned(message=f"{host}: no virtual IP found", hint="check that this is the right file"))
        self._nodes = list(files) if named else []
        self._units = pair_instances(instances)
        for unit in self._units:
            remarks += report_conflicts(unit, self._nodes, named=named)
        self.remarks = list({(str(one.place), one.message): one for one in remarks}.values())

    def statements(self) -> str:
        """Return the translated keepalived configuration as crm statements for `configure load update`."""
        return "".join(f"{line}\n" for line in ScriptWriter(self._nodes).write(self._units))
