"""The DC's use of the scheduler: when it is invoked, and how its input is prepared."""
