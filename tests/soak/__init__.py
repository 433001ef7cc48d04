"""The loads and the report of the soak test, tests/py/server/test_soak.py."""
