"""Constructors for actions, orderings, relations and colocations, shared by all scheduler stages."""
