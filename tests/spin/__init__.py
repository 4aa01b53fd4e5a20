"""Spin models of the CIB manager and the controller. Run them with `make model`."""
