"""Clusters that combine hashell with Corosync or Pacemaker daemons and tools."""
