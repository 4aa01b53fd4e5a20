"""Import of keepalived configurations as crm statements."""
