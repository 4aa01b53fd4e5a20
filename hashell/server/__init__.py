"""`hashell serve`: health and role checks for load balancers, the HTTP API and the web console."""
