"""Offline analysis of a cluster's report: its incidents, their causes, and the remaining risks.

| module | subject |
| --- | --- |
| `timeline` | the nodes' logs and operation histories on one clock |
| `replay` | hashell's scheduler on the report's inputs, compared with what Pacemaker logged |
| `incidents` | which events belong together, and how long resources were down |
| `failover`, `failover_text` | an incident with a node loss as the steps of `history failover` |
| `causes`, `remedies` | why each incident happened, and what to do |
| `triggers`, `doubts` | why a resource was interrupted without a failure, and what remains unexplained |
| `risks` | the health checks on the last state |
| `document`, `text`, `page` | the result as JSON, text and HTML |

Nothing here opens a socket, starts a program or reads a file outside the report.
"""
