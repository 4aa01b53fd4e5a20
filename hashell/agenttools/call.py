"""The launcher behind `bin/`: runs a tool through the tool server, or directly if there is no server.

Agents call tools many times per action, and Python's start-up dominates the cost. This script therefore runs without
site packages and imports only built-in modules; even `os` and `socket` would double the time.
"""

import _socket
import marshal
import posix
import sys

_ACCEPT_TIMEOUT = 3.0  # seconds to wait for the server to accept the call
_DESCRIPTORS = b"".join(number.to_bytes(4, sys.byteorder) for number in range(3))


def _call_server(server: bytes) -> int | None:
    """Run the requested command in the preloaded tool server and return its exit code.

    Return None if the server is unreachable or did not start the command.
    """
    mask = posix.umask(0)
    posix.umask(mask)
    link = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
    link.settimeout(_ACCEPT_TIMEOUT)
    try:
        link.connect(server)
        request = marshal.dumps((sys.argv[1:], posix.getcwd(), mask, posix.environ))
        sent = link.sendmsg([request], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, _DESCRIPTORS)])
        link.sendall(request[sent:])
        link.shutdown(_socket.SHUT_WR)
        if not link.recv(1):
            return None
    except OSError:
        return None
    link.settimeout(None)
    code = link.recv(1)
    return code[0] if code else 1


def _needs_own_process() -> bool:
    """Return whether this tool call must run in its own process instead of in the shared tool server.

    There are three such cases. The call may name a path such as /dev/fd/63, which is valid only in the calling process.
    It may daemonize crm_mon, which agents later look for by its command line. Or it may start the shell or another
    program, as `crm_resource --restart` does.
    """
    paths = " ".join([*sys.argv, posix.environ.get(b"CIB_file", b"").decode(errors="replace")])
    daemonizes = sys.argv[1] == "crm_mon" and ("-d" in sys.argv or "--daemonize" in sys.argv)
    delegates = "--restart" in sys.argv or sys.argv[1] in ("cibsecret", "crm_report", "crm_shadow")
    return daemonizes or delegates or "/dev/fd/" in paths or "/proc/self/" in paths


def _exec_tool() -> None:
    import os  # Beside the start of a second interpreter, this import costs little.

    # The wrappers call this file as bin/../call.py.
    home = os.fsencode(os.path.realpath(__file__).rsplit("/", 3)[0])
    further = posix.environ.get(b"PYTHONPATH")
    path = home + b":" + further if further else home
    words = [sys.executable, "-P", "-m", "hashell.agenttools", *sys.argv[1:]]
    posix.execve(sys.executable, words, {**posix.environ, b"PYTHONPATH": path})


if __name__ == "__main__":
    place = posix.environ.get(b"HASHELL_TOOLS")
    code = _call_server(place) if place and not _needs_own_process() else None
    if code is None:
        _exec_tool()
    else:
        posix._exit(code)
