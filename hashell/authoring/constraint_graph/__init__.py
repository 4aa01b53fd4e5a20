"""The contents and layout of the constraint graph, which the terminal editor and the web console draw."""
