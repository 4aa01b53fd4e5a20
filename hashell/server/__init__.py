"""The HTTP server (`hashell serve`): checks for load balancers, the API and the web console."""
