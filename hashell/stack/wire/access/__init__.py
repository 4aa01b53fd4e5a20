"""Authorization of client requests to the daemons, by a permission table and the CIB's ACLs."""
