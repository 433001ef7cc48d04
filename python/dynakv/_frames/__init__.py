"""Conversions between DataFrames and records, for `dynakv.frames`."""
