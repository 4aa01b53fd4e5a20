"""The status board: a cluster's nodes, resources, failures, fencing and problems as plain data."""
