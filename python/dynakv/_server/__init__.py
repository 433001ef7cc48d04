"""Configuring, starting and inspecting one node."""
