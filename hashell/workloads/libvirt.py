"""Shell tests for what a libvirt guest needs on a node: the daemon, and the disks and networks in its definition."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import partial
from shlex import quote

from hashell.model.values.scalars import is_true
from hashell.workloads.needs import SKIPPED, Need, Placement

#: The units of the daemons that can serve a local connection.
_UNITS = ("libvirtd.service", "virtqemud.service", "virtxend.service")
#: In seconds. A daemon that its socket starts needs some, and a host must answer all tests within 15.
_TIMEOUT = 8
_LOCAL_URI = r"([a-z]+(\+unix)?:///.*)?"
_SKIP = f"exit {SKIPPED}"
_TO_START = "define and start it there with virsh"
_UNCOMMENT = "/^!--.*-->/d; /^!--/,/-->/d"
_UNESCAPE = "s/&apos;/'/g; s/&amp;/\\&/g"


def list_needs(params: Mapping[str, str], placement: Placement) -> Iterator[Need]:
    """Yield the tests for a guest. One that runs on a host outside the cluster has none."""
    if not re.fullmatch(_LOCAL_URI, params.get("hypervisor", "")):
        return
    domain, need = _Domain(params), partial(Need, "libvirt")
    # A connection must not start a daemon that the cluster has stopped.
    guards = "".join(f"systemctl -q is-active {unit} || {_SKIP}; " for unit in placement.units if unit in _UNITS)
    answers = guards + (
        f"command -v virsh >/dev/null || {{ echo virsh is not installed; exit 1; }}; o=$({domain.virsh} uri 2>&1); "
        f"case $? in 0) exit;; 124|137) o='no answer within {_TIMEOUT} s';; esac; "
        'echo "${o##*error: }"; false'
    )
    yield need(answers, "a running libvirt", "install, unmask and start libvirtd there")
    # The cluster may yet provide a disk: on a file system that is not mounted now, or as a device.
    mounts = map(quote, filter(None, placement.mounts))
    excuses = "".join(f'"$(realpath -m {path})"/*) ! mountpoint -q {path};; ' for path in mounts)
    if placement.awaits_devices:
        excuses += "/dev/*) true;; "
    exists = f'test -e "$p" || case "$(realpath -m "$p")" in {excuses}*) false;; esac'
    test = domain.test_each("disk", "file|dev", exists)
    if placement.awaits_mounts:
        yield need(test, "a disk", "ignore this if the cluster mounts it", is_certain=False)
    else:
        yield need(test, "a disk", "mount or attach the shared storage there")
    if not placement.awaits_devices:
        yield need(domain.test_listed("disk", "pool", "pool-list"), "an active storage pool", _TO_START, answers)
    if not placement.awaits_interfaces:
        # A source with a network names its bridge only in the definition of a running guest. `dev` is for macvtap.
        test = domain.test_each("interface", "bridge|dev", 'ip link show dev "$p" >/dev/null 2>&1', unless="network=")
        yield need(test, "a bridge or network interface", "configure it there")
    yield need(domain.test_listed("interface", "network", "net-list"), "an active virtual network", _TO_START, answers)


class _Domain:
    """Builds the tests for the parameters of one guest. A failed test prints what is missing."""

    def __init__(self, parameters: Mapping[str, str]) -> None:
        uri = parameters.get("hypervisor", "")
        self.virsh = f"LC_ALL=C timeout -v -k 1 {_TIMEOUT} virsh -q" + (f" --connect={quote(uri)}" if uri else "")
        self._config = quote(parameters.get("config", ""))
        self._is_started_by_agent = is_true(parameters.get("start_resources"))

    def test_listed(self, device: str, attribute: str, command: str) -> str:
        """Return a test that libvirt's networks or pools are active, or defined if the agent starts them."""
        listing = f"{self.virsh} {command} --name{' --all' if self._is_started_by_agent else ''}"
        # A libvirt without the driver lists nothing. After a timeout, exit status 127 makes the result unknown.
        prepare = f"all=$({listing}); test $? -le 1 || exit 127"
        return self.test_each(device, attribute, 'echo "$all" | sed "s/ *$//" | grep -qxF -- "$p"', prepare=prepare)

    def test_each(self, device: str, attributes: str, test: str, *, unless: str = "", prepare: str = ":") -> str:
        """Return a test that runs `test` with each value of an attribute of the devices' sources in $p."""
        optional = "|".join(filter(None, ["startupPolicy=.optional", unless]))
        value = f"s/^source.* ({attributes})=(\"([^\"]*)\"|'([^']*)').*/\\3\\4/"
        script = f"{_UNCOMMENT}; /^{device} /,/^\\/{device}>/!d; /{optional}/d; {value}; T; {_UNESCAPE}; p"
        tags = f"tr '\\t\\r\\n<' '   \\n' <{self._config}"
        return (
            f"test -r {self._config} || {_SKIP}; names=$({tags} | sed -nE {quote(script)}); "
            f'test -n "$names" || {_SKIP}; {prepare}; '
            f'missing=$(printf "%s\\n" "$names" | while read -r p; do {test} || printf "%s\\n" "$p"; done); '
            'printf %s "$missing"; test -z "$missing"'
        )
