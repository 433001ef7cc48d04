"""Imports of files and of a running Redis. Nothing here prints."""
