"""What the tests need that run pytest within their own process."""

import importlib

import dynakv

# Hypothesis turns off the rewriting of its assertions, and an inner run then warns about it.
WARNINGS_FAIL = [
    *("-W", "error"),
    *("-W", "ignore:Module already imported so cannot be rewritten; hypothesis"),
]

# pytester forgets the modules that an inner run has imported. Those that dynakv loads on first use
# would be loaded again, and each of their classes would exist twice.
for name in dynakv.__all__:
    getattr(dynakv, name)
importlib.import_module("dynakv.viz")
