"""Dialogs and pages that open on top of the monitor's main screen."""
