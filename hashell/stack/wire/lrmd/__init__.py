"""The executor's IPC messages and client, and the dispatch of alerts through it."""
