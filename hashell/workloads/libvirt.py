"""Shell tests for what a libvirt guest needs on a node: the daemon, and the disks and networks in its definition."""

from __future__ import annotations

import re
from collections.abc import Mapping
from shlex import quote

from hashell.model.values.scalars import is_true

#: The units of the daemons that can serve a local connection.
UNITS = ("libvirtd.service", "virtqemud.service", "virtxend.service")
#: In seconds. A daemon that its socket starts needs some, and a host must answer all tests within 15.
_TIMEOUT = 8
_LOCAL_URI = r"([a-z]+(\+unix)?:///.*)?"
_UNCOMMENT = "/^!--.*-->/d; /^!--/,/-->/d"
_UNESCAPE = "s/&apos;/'/g; s/&amp;/\\&/g"


class Domain:
    """Builds the tests for the parameters of one `VirtualDomain` resource.

    A failed test prints what is missing. `skip` is the command that ends a test which does not apply.
    """

    def __init__(self, parameters: Mapping[str, str], skip: str) -> None:
        uri = parameters.get("hypervisor", "")
        #: Whether the guest runs on the node itself. If not, its disks are on a host outside the cluster.
        self.is_local = re.fullmatch(_LOCAL_URI, uri) is not None
        self._virsh = f"LC_ALL=C timeout -v -k 1 {_TIMEOUT} virsh -q" + (f" --connect={quote(uri)}" if uri else "")
        self._config = quote(parameters.get("config", ""))
        self._is_started_by_agent = is_true(parameters.get("start_resources"))
        self._skip = skip

    def build_daemon_test(self) -> str:
        """Return a test that libvirt accepts a connection."""
        return (
            f"command -v virsh >/dev/null || {{ echo virsh is not installed; exit 1; }}; o=$({self._virsh} uri 2>&1); "
            f"case $? in 0) exit;; 124|137) o='no answer within {_TIMEOUT} s';; esac; "
            'echo "${o##*error: }"; false'
        )

    def build_disk_test(self, is_excused: str) -> str:
        """Return a test that the files and block devices exist. `is_excused` tests a missing path in $p."""
        return self._test_each("disk", "file|dev", f'test -e "$p" || {is_excused}')

    def build_bridge_test(self) -> str:
        """Return a test that the bridges and the interfaces for macvtap exist."""
        # A source with a network names its bridge only in the definition of a running guest.
        return self._test_each("interface", "bridge|dev", 'ip link show dev "$p" >/dev/null 2>&1', unless="network=")

    def build_network_test(self) -> str:
        """Return a test that libvirt's virtual networks are active, or defined if the agent starts them."""
        return self._test_listed("interface", "network", "net-list")

    def build_pool_test(self) -> str:
        """Return a test that libvirt's storage pools are active, or defined if the agent starts them."""
        return self._test_listed("disk", "pool", "pool-list")

    def _test_listed(self, device: str, attribute: str, command: str) -> str:
        listing = f"{self._virsh} {command} --name{' --all' if self._is_started_by_agent else ''}"
        # A libvirt without the driver lists nothing. After a timeout, exit status 127 makes the result unknown.
        prepare = f"all=$({listing}); test $? -le 1 || exit 127"
        return self._test_each(device, attribute, 'echo "$all" | sed "s/ *$//" | grep -qxF -- "$p"', prepare=prepare)

    def _test_each(self, device: str, attributes: str, test: str, *, unless: str = "", prepare: str = ":") -> str:
        """Return a test that runs `test` with each value of an attribute of the devices' sources in $p."""
        optional = "|".join(filter(None, ["startupPolicy=.optional", unless]))
        value = f"s/^source.* ({attributes})=(\"([^\"]*)\"|'([^']*)').*/\\3\\4/"
        script = f"{_UNCOMMENT}; /^{device} /,/^\\/{device}>/!d; /{optional}/d; {value}; T; {_UNESCAPE}; p"
        tags = f"tr '\\t\\r\\n<' '   \\n' <{self._config}"
        return (
            f"test -r {self._config} || {self._skip}; names=$({tags} | sed -nE {quote(script)}); "
            f'test -n "$names" || {self._skip}; {prepare}; '
            f'missing=$(printf "%s\\n" "$names" | while read -r p; do {test} || printf "%s\\n" "$p"; done); '
            'printf %s "$missing"; test -z "$missing"'
        )
