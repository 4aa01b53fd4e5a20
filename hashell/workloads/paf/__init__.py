"""Protects and rebuilds the PostgreSQL instances that PAF, the agent pgsqlms, manages."""
