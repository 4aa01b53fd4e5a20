"""Text rendering of the constraint graph: resources as boxes, with edges to their dependents."""
