"""Migration between Pacemaker and hashell, and operating system upgrades."""
