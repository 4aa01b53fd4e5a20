"""`make packages`: builders for Debian packages, RPMs and an apt repository.

`packaging/` defines the contents. Nothing is compiled, so one host can build for all distributions, without root.
"""
