"""`forkclient.py SOCKET WORD…`: run a program in a fork server, and end with its exit status. See forkserver.py.

It imports only built-in modules, because its purpose is to start quickly.
"""

import _signal
import _socket
import marshal
import posix
import sys


def main() -> None:
    mask = posix.umask(0)
    link = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
    link.connect(sys.argv[1])
    request = marshal.dumps((sys.argv[2:], posix.getcwd(), mask, posix.environ))
    streams = b"".join(number.to_bytes(4, sys.byteorder) for number in range(3))
    link.sendmsg([request], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, streams)])
    if not link.recv(1):
        sys.exit("the fork server has failed; see the standard error of pytest")
    try:
        link.send(b"+")
        code = int(link.recv(16) or -_signal.SIGKILL)
    except ConnectionError:  # the fork was killed, as when its node is fenced
        code = -_signal.SIGKILL
    if code < 0:
        posix.kill(posix.getpid(), -code)
    posix._exit(abs(code))


if __name__ == "__main__":
    main()
