"""Pacemaker's protocol on top of libqb IPC: framing, the message envelope, a server and a client."""
