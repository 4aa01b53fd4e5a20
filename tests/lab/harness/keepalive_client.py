"""Poll a web server over one open connection, and log each response's times and host as polling_client.py does.

Usage: keepalive_client.py ADDRESS FILE EVERY. A lost packet costs this client a TCP retransmission timeout.
"""

import http.client
import sys
import time

TIMEOUT = 10.0


def main(address, path, every):
    connection = http.client.HTTPConnection(address, timeout=TIMEOUT)
    with open(path, "w", buffering=1) as notes:
        while True:
            began = time.monotonic()
            try:
                connection.request("GET", "/")
                host = connection.getresponse().read().decode().strip()
            except (OSError, http.client.HTTPException):
                connection.close()  # the next request reconnects
            else:
                notes.write(f"{began:.4f} {time.monotonic():.4f} {host}\n")
            time.sleep(every)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], float(sys.argv[3]))
