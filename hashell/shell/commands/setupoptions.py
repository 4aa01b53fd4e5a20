"""The options of `cluster init` and `cluster join`, and those of crm's that are refused with what to do instead."""

from __future__ import annotations

from collections.abc import Collection

from hashell.client.diagnostics import failed
from hashell.deploy.options import TRANSPORTS, Options
from hashell.model.diagnostics import HashellError
from hashell.shell.diagnostics import WrongArguments

#: Single steps of a set-up; without one of them all that is needed is done.
STAGES = {
    "init": ("ssh", "firewalld", "csync2", "corosync", "sbd", "cluster", "admin", "qdevice"),
    "join": ("ssh", "firewalld", "csync2", "ssh_merge", "cluster"),
}
_USAGE = {
    "init": "init [ssh|firewalld|corosync|sbd|cluster|admin|qdevice] [-y] [-q] [-n NAME] [-i ADDRESS|INTERFACE]… "
    "[-I] [-t knet|udpu] [-A IP] [-N HOST]… [--install] [--qnetd-hostname HOST] [-s DEVICE]… [-w WATCHDOG]",
    "join": "join [ssh|firewalld|ssh_merge|cluster] -c HOST [-y] [-q] [-n NAME] [-i ADDRESS|INTERFACE]… [--voter] "
    "[--install]",
}
#: The names of each option, and the field of `Options` that it sets, whose type says whether it takes a value.
_BOTH = {
    "-y --yes": "yes",
    "-q --quiet": "quiet",
    "-I --ipv6": "ipv6",
    "--use-ssh-agent --no-use-ssh-agent": "agent",
    "-n --name": "name",
    "-t --transport": "transport",
    "-A --admin-ip": "admin",
    "-c --cluster-node": "contact",
    "--install": "install",
    "-N --node": "hosts",
    "-i --interface": "addresses",
    # True of every set-up by hashell: files are copied over ssh, a key that is there is kept, there is no multicast.
    "-x --skip-csync2 --skip-csync2-sync --no-overwrite-sshkey -u --unicast": "",
}
_INIT = {
    "-s --sbd-device": "disks",
    "-w --watchdog": "watchdog",
    "--qnetd-hostname": "device.host",
    "--qdevice-port": "device.port",
    "--qdevice-algo": "device.algorithm",
    "--qdevice-tie-breaker": "device.tie_breaker",
    "--qdevice-tls": "device.tls",
    "--qdevice-heuristics": "heuristics.commands",
    "--qdevice-heuristics-mode": "heuristics.mode",
}
_JOIN = {"--voter": "voter"}
_DISK = "make the file system first, then define its resources in configure"
#: Options and stages of crm that are known and not done here, with what to do instead.
_REFUSED = {
    "-S --enable-sbd": (
        "without a disk no sbd is needed: each node keeps its own watchdog, once the cluster runs and is told to",
        "configure property stonith-enabled=true stonith-watchdog-timeout=10s; or share a disk: -s DEVICE",
    ),
    "-o --ocfs2-device ocfs2": ("OCFS2 is not set up by hashell", _DISK),
    "-g --gfs2-device gfs2": ("GFS2 is not set up by hashell", _DISK),
    "-M --multi-heartbeats": (
        "a second link comes from naming the addresses",
        "a link for each: -i ADDRESS -i ADDRESS",
    ),
}


def wrong(command: str, problem: str) -> HashellError:
    return HashellError(WrongArguments(command=f"cluster.{command}", usage=_USAGE[command], problem=problem))


def parse_options(words: list[str], command: str) -> Options:
    """Raises HashellError for what is not understood or cannot be."""
    options = Options()
    table = _BOTH | (_INIT if command == "init" else _JOIN)
    fields = {name: field for names, field in table.items() for name in names.split()}
    refused = {name: why for names, why in _REFUSED.items() for name in names.split()}
    alone = [
        name for name, field in fields.items() if isinstance(getattr(options, field.partition(".")[0], True), bool)
    ]
    rest = spread(words, [*fields, *(name for name in refused if name[0] == "-")], alone)
    while rest:
        word, equals, value = rest.pop(0).partition("=")
        if word in refused and (command == "init" or word[0] == "-"):
            raise failed(*refused[word], reason="unsupported-feature")
        if word and word[0] != "-" and not options.stage:
            options.stage = _stage(word, command)
        elif word not in fields:
            raise wrong(command, f"'{word}' is not an option")
        elif not fields[word]:
            continue
        elif word in alone:
            setattr(options, fields[word], not word.startswith("--no-"))
        elif not equals and not rest:
            raise wrong(command, f"{word} needs a value")
        else:
            options.give(fields[word], value if equals else rest.pop(0))
    if options.transport not in ("", "udp", *TRANSPORTS):
        raise wrong(command, f"'{options.transport}' is no transport")
    options.settle()
    return options


def spread(words: list[str], known: Collection[str], alone: Collection[str]) -> list[str]:
    """Options as their full names, each a word: `-yq` and `-nNAME` taken apart, `--qnetd-host` written out.

    alone: those of the known that take no value.
    """
    found: list[str] = []
    for word in words:
        name, equals, value = word.partition("=")
        full = [one for one in known if one.startswith(name)] if name.startswith("--") and len(name) > 2 else []
        if len(full) == 1 and name not in known:
            found.append(full[0] + equals + value)
        elif word[:2] == "--" or word[:2] not in known or word[2:3] in ("", "="):
            found.append(word)
        elif word[:2] in alone:
            found += [word[:2], *spread([f"-{word[2:]}"], known, alone)]
        else:
            found += [word[:2], word[2:]]
    return found


def _stage(word: str, command: str) -> str:
    """Raises HashellError for what is no stage."""
    if word not in STAGES[command]:
        meant = "to join the cluster of" if command == "join" else "for a cluster with"
        option = "-c" if command == "join" else "-N"
        raise failed(
            f"{command} has no stage '{word}'",
            f"{meant} machine {word}: cluster {command} {option} {word}; stages: {' '.join(STAGES[command])}",
            reason="unexpected-argument",
        )
    return word
