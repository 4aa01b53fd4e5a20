"""The agent ocf:hashell:postgresql, which runs inside the executor. See docs/internals/postgresql.md."""
