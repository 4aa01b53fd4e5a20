"""Tests whether hosts receive each other's traffic on a port. It needs only Perl, which every Debian host has."""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Collection, Mapping
from contextlib import suppress

from hashell.client.diagnostics import CommandFailed
from hashell.client.host import Host, map_hosts
from hashell.model.diagnostics import Diagnostic, HashellError

_READY = b"hashell-listening\n"
# Prints the senders' names until its input is closed. Other traffic cannot delay its exit for long.
_LISTEN = r"""
my ($protocol, $port, $address) = @ARGV;
alarm 120;
$| = 1;
my @stream = $protocol eq "tcp" ? (Listen => 64, ReuseAddr => 1) : ();
my $socket = IO::Socket::IP->new(Proto => $protocol, LocalHost => $address, LocalPort => $port, @stream) or exit;
print "hashell-listening\n";
my $inputs = IO::Select->new($socket, \*STDIN);
while (my @ready = $inputs->can_read($inputs->exists(\*STDIN) ? undef : 0.2)) {
    for my $input (@ready) {
        if (@stream and $input == $socket) { $inputs->add($socket->accept) }
        elsif (sysread $input, my $name, 300) { print "$name\n" }
        else { $inputs->remove($input) }
    }
    last if !$inputs->exists(\*STDIN) and ($end ||= time + 2) <= time;
}
print "hashell-finished\n";
"""
# Sends this node's name to each address, repeatedly because a datagram may be lost.
_SEND = r"""
my ($protocol, $port, $name, $own, @addresses) = @ARGV;
$SIG{PIPE} = "IGNORE";
for my $address (@addresses) {
    next if fork;
    my %ends = (LocalHost => $own, PeerHost => $address, PeerPort => $port);
    my $socket = IO::Socket::IP->new(Proto => $protocol, Timeout => 3, %ends) or exit;
    for (1 .. 3) { syswrite $socket, "$name\n"; select undef, undef, undef, 0.1 }
    exit;
}
1 while wait > 0;
"""


def check_port(
    nodes: Mapping[str, Host], addresses: Mapping[str, str], protocol: str, port: int, receivers: Collection[str]
) -> list[Diagnostic]:
    """Return an error for each of the `receivers` that does not get "tcp" or "udp" on a port from all other nodes.

    The test occupies the port, so a node on which its service may start must not be a receiver. A port that is in use
    is not tested, and neither is a host that is unreachable or lacks Perl.
    """
    hosts = {name: host for name, host in nodes.items() if name in addresses}
    if len(hosts) < 2:
        return []
    listeners = {
        name: host.open(_format_perl(_LISTEN, protocol, port, addresses[name]))
        for name, host in hosts.items()
        if name in receivers
    }
    names = {id(host): name for name, host in hosts.items()}

    def send(host: Host) -> str:
        name = names[id(host)]
        targets = [addresses[other] for other in listening if other != name]
        with suppress(HashellError):
            if not host.run(_format_perl(_SEND, protocol, port, name, addresses[name], *targets)).returncode:
                return name
        return ""

    try:
        listening = [name for name, listener in listeners.items() if _is_listening(listener)]
        senders = [name for name in map_hosts(hosts.values(), send) if name]
    finally:
        heard = {name: each.communicate()[0].decode(errors="replace").split() for name, each in listeners.items()}
    problems: list[Diagnostic] = []
    for name in listening:
        blocked = ", ".join(sender for sender in senders if sender != name and sender not in heard[name])
        if blocked and "hashell-finished" in heard[name]:
            message = f"{name} ({addresses[name]}) does not receive {protocol.upper()} port {port} from {blocked}"
            hint = f"allow {port}/{protocol} in the firewalls of these hosts and of the network between them"
            problems.append(CommandFailed(message=message, hint=hint, reason="host-unreachable"))
    return problems


def _format_perl(program: str, *arguments: object) -> str:
    return shlex.join(["perl", "-MIO::Socket::IP", "-MIO::Select", "-e", program, *map(str, arguments)])


def _is_listening(listener: subprocess.Popen[bytes]) -> bool:
    """Wait until a listener has bound its port, or has exited."""
    assert listener.stdout is not None
    return any(line.endswith(_READY) for line in listener.stdout)
