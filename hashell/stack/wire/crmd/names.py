"""What a controller calls itself as a client of other daemons."""

#: Ours, and the original's.
CONTROLLER_NAMES = ("crmd", "pacemaker-controld")
