"""The protocol by which nodes announce their fencing lease durations and virtual IPs to each other.

It uses a dedicated CPG group, which nodes running Corosync ignore.
"""
