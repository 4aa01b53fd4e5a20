"""Samba's default settings, as a host reports them."""

from __future__ import annotations

DEFAULTS = "[global]\n\tpath = \n\tprintable = No\n\tread only = Yes\n\tstrict sync = Yes\n\twrite list = \n"
