"""Connections to a cluster, and sessions."""
