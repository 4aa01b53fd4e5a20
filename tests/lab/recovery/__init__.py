"""Recovery from power loss, cut links, crashed daemons, full disks and clock changes."""
