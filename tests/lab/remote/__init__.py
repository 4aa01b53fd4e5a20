"""Remote nodes, with hashell-remoted and pacemaker-remoted."""
