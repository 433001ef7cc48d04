"""Values and results: codecs, siblings, and what reads and writes return."""
