"""The version, date and CRM feature set of this release. Package builds read them from here."""

VERSION = "1.5.0"
#: The oldest release whose nodes can share a cluster with this one.
OLDEST_PEER = "1.5.0"
#: The release whose tools hashell replaces. Agents choose options by the first line of `--version`.
PACEMAKER_VERSION = "3.0.0"
#: For the man pages and the changelogs of packages.
RELEASED = "2027-01-05"
# Identifies hashell in a DC's version and messages.
HASHELL_MARKER = "hashell"
# The CRM feature set that hashell implements.
FEATURE_SET = "3.20.0"
