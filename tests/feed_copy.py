"""A consumer for the tests of feeds."""

from collections import Counter


def name_of(found):
    return found.key if found.collection is None else (found.collection, found.key)


class Copy:
    """A bucket's values by key, with the cursor and the number of deliveries of each key."""

    def __init__(self, bucket):
        self.bucket, self.cursor, self.last = bucket, None, None
        self.values, self.deliveries, self.resets = {}, Counter(), 0

    def apply(self, batch):
        if batch.reset:
            self.values.clear()
            self.resets += 1
        for change in batch:
            self.deliveries[name_of(change)] += 1
            self.values.pop(name_of(change), None)
            if change.exists:
                is_plain = change.type == "value"
                self.values[name_of(change)] = sorted(change.values) if is_plain else change.data
        self.cursor, self.last = batch.cursor, batch

    def catch_up(self, **arguments):
        """Return the number of changes that were delivered."""
        before = self.deliveries.total()
        for batch in self.bucket.changes(self.cursor, follow=False, **arguments):
            self.apply(batch)
        assert self.last.caught_up
        return self.deliveries.total() - before
