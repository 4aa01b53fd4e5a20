"""The parts of the monitor's main screen that show cluster state: header, tabs and detail pane."""
