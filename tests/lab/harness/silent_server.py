"""A dual-stack server that sends its host name on each connection, and then nothing more.

Usage: silent_server.py PORT. On the next port it listens too, but never accepts.
"""

import contextlib
import resource
import select
import socket
import sys


def main(port):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    options = {"family": socket.AF_INET6, "dualstack_ipv6": True, "backlog": 4096}
    with socket.create_server(("", port), **options) as listener, socket.create_server(("", port + 1), **options):
        events, connections = select.epoll(), {}
        events.register(listener, select.EPOLLIN)
        while True:
            for number, _ in events.poll():
                if number != listener.fileno():
                    connections.pop(number).close()
                    continue
                with contextlib.suppress(OSError):
                    connection, _ = listener.accept()
                    connections[connection.fileno()] = connection
                    events.register(connection, select.EPOLLRDHUP)
                    connection.sendall(f"{socket.gethostname()}\n".encode())


if __name__ == "__main__":
    main(int(sys.argv[1]))
