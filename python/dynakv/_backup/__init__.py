"""Cluster backups: their format, their storage, and the transfer of keys in both directions."""
