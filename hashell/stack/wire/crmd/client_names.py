"""The client names under which a controller connects to other daemons."""

# hashell's name, then Pacemaker's.
CONTROLLER_NAMES = ("crmd", "pacemaker-controld")
