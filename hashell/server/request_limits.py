"""The server's limits on requests and clients."""

BODY_BYTES = 1024 * 1024
DRAFT_EDITS = 100
#: Observed changes of the configuration that are kept for a rollback.
REVERSIBLE_CHANGES = 50
#: Open connections on each port.
CONNECTIONS = 400
EVENT_STREAMS = 200
#: Events kept for clients that reconnect.
RESUMABLE_EVENTS = 2000
#: Requests that run in worker threads at once, and the number that may run or wait.
WORKERS, QUEUED_REQUESTS = 4, 32
#: How long an action may occupy a worker while it waits for its goal.
WAIT_SECONDS = 300
#: Wrong tokens accepted from one address within the window.
LOGIN_FAILURES, LOGIN_WINDOW_SECONDS = 10, 60
SESSION_SECONDS = 12 * 3600
#: How long a client may take for a TLS handshake, for sending headers or a body, or for accepting events.
CLIENT_SECONDS = 15.0
