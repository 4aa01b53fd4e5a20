"""The cluster controller: elects the DC, joins nodes and executes transitions."""
