"""Connections to a cluster, and sessions."""

from importlib import import_module


def __getattr__(name: str) -> object:
    """Resolve names that pickles of earlier releases look for here; see `dynakv._renamed`."""
    if not name[:1].isupper():
        raise AttributeError(name)
    return getattr(import_module("dynakv._client.client"), name)
