"""The tickle daemon, which releases the TCP clients of a virtual IP that has moved (docs/internals/clients.md)."""
