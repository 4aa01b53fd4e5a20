"""CIB editing operations shared by commands, wizards and the monitor. They perform no I/O."""
