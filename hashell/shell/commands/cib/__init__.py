"""Handlers of the cib and cibstatus levels, which work on copies of the CIB."""
