"""The commands that read and write keys."""
