"""Evaluation of operation settings: parameters, meta attributes and their digests."""
