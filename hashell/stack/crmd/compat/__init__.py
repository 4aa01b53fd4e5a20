"""Behaviour that only Pacemaker peers and older hashell releases need."""
