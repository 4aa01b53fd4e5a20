"""ACLs, unprivileged local users and malformed messages."""
