"""Seat reservations that never sell a seat twice, while nodes are killed.

    python examples/seat_reservations.py

Each show is a collection of a strong bucket, with an item for each seat that is sold. An order gets
adjacent seats in one transaction: all of them, or none.
"""

from __future__ import annotations

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import dynakv

BUCKETS = {"shows": {"conflict": "strong"}}
SEATS_PER_ROW = 12


class Show:
    """The seats of one show. Any number of servers can sell them at the same time."""

    def __init__(self, client: dynakv.Client, name: str, rows: int) -> None:
        shows: dynakv.Bucket[str] = client.bucket(
            "shows", conflict="strong", codec=dynakv.str_codec, timeout=10
        )
        self._items = shows.collection(name)
        self._rows = rows

    def reserve(self, order: str, count: int) -> list[str]:
        """Return the order's seats, or none if no row has enough.

        The order is recorded with its seats, so repeating it after an error sells no further ones.
        """
        return self._items.transact(partial(self._reserve, order, count))

    def _reserve(self, order: str, count: int, tx: dynakv.Transaction[str]) -> list[str]:
        if earlier := tx.get_value(f"order/{order}"):
            return earlier.split()
        for row in range(self._rows):
            prefix = f"seat/{row:03}/"
            first = sum(1 for _ in tx.range(prefix=prefix))
            if first + count <= SEATS_PER_ROW:
                seats = [f"{prefix}{number:02}" for number in range(first, first + count)]
                for seat in seats:
                    tx.put(seat, order)
                tx.put(f"order/{order}", " ".join(seats))
                return seats
        return []

    def sold(self) -> dict[str, str]:
        """Return the order of each seat that is sold."""
        return self._items.transact(
            lambda tx: {item.key.decode(): item.value for item in tx.range(prefix="seat/")}
        )


def buy(show: Show, customer: int, stop: threading.Event) -> dict[str, list[str]]:
    """Place orders until told to stop, and return the seats that each one was promised."""
    promised: dict[str, list[str]] = {}
    while not stop.wait(0.1):
        order = f"{customer}-{len(promised)}"
        try:
            promised[order] = show.reserve(order, 1 + len(promised) % 3)
        except dynakv.DynakvError as error:
            print(f"order {order} failed, and is repeated: {error}")
    return promised


def main() -> None:
    """Sell seats to four customers, and kill each node in turn."""
    with dynakv.LocalCluster(3, mode="process", buckets=BUCKETS) as cluster:
        shows = [Show(cluster.client(), "opening night", rows=30) for _ in range(4)]
        stop = threading.Event()
        with ThreadPoolExecutor(len(shows)) as threads:
            customers = threads.map(partial(buy, stop=stop), shows, itertools.count())
            try:
                for node in range(3):
                    time.sleep(0.5)
                    print(f"kill -9 n{node}")
                    cluster.kill(node)
                    time.sleep(0.5)
                    cluster.restart(node)
                    cluster.wait_until("ready")
            finally:
                stop.set()
        promised = [
            (seat, order) for each in customers for order, seats in each.items() for seat in seats
        ]
        twice = len(promised) - len(dict(promised))
        sold = shows[0].sold()
        lost = sum(sold.get(seat) != order for seat, order in promised)
        print(f"{len(promised)} seats sold, {twice} twice, {lost} lost")


if __name__ == "__main__":
    main()
