"""The exchange of fencing lease terms between nodes, in a dedicated process group that Corosync members ignore."""
