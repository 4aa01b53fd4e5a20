"""Access to this host's files, processes, kernel and distribution, for all higher layers."""
