"""Errors, argument checks and options that every other package uses."""
