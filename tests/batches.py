"""For tests that expect some items of a multi-key operation to fail."""

import dynakv


def outcomes_of(operation, *arguments, **options):
    """Return the result or the error of each item."""
    try:
        return operation(*arguments, **options)
    except dynakv.BatchError as error:
        return error.results
