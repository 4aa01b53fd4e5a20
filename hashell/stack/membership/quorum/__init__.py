"""Corosync's quorum service, which reports the membership and quorum state to clients."""
