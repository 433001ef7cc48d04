"""Clusters on one machine, for tests and notebooks."""
