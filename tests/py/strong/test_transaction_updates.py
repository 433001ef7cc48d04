"""update and get_many within a transaction."""

import asyncio
from dataclasses import dataclass, replace

import dynakv
import pytest
from dynakv import DELETE


@pytest.fixture(params=["collection", "partition"])
def place(request):
    def keys_of(client, codec=dynakv.json_codec):
        if request.param == "partition":
            return client.bucket("single", codec=codec)
        return client.bucket("strong", codec=codec).collection("bank")

    return keys_of


def test_update_is_as_on_a_bucket(new_simulation, place):
    bank = place(new_simulation().client())
    bank.put_many({"kept": 1, "forever": 1, "gone": 1}, ttl=60)
    expires_at = bank.get("kept").expires_at

    def change(tx):
        tx.update("kept", lambda old: old + 1)
        assert tx.update("kept", lambda old: old + 1).value == 3
        tx.update("forever", lambda old: old, ttl=None)
        tx.update("new", lambda old: [old], ttl=5)
        assert not tx.update("gone", lambda _: DELETE).exists
        assert not tx.update("missing", lambda old: old).exists

    bank.transact(change)
    found = {each.key: each for each in bank.scan()}
    assert {key: it.value for key, it in found.items()} == {
        b"kept": 3,
        b"forever": 1,
        b"new": [None],
    }
    assert (found[b"kept"].expires_at, found[b"forever"].ttl) == (expires_at, None)
    assert 4 < found[b"new"].ttl <= 5
    with pytest.raises(dynakv.ArgumentTypeError, match="returned None"):
        bank.transact(lambda tx: tx.update("kept", lambda _: None))


def test_update_keeps_unknown_fields(new_simulation, place):
    @dataclass
    class Account:
        balance: int

    client = new_simulation().client()
    place(client).put("ann", {"balance": 1, "owner": "Ann"})

    def pay_twice(tx):
        for _ in range(2):
            tx.update("ann", lambda old: replace(old, balance=old.balance + 1))

    place(client, Account).transact(pay_twice)
    assert place(client)["ann"] == {"balance": 3, "owner": "Ann"}


def test_concurrent_tasks_of_one_transaction_lose_no_update(new_simulation, place):
    sim = new_simulation()

    async def add(old):
        await asyncio.sleep(0.001)
        return (old or 0) + 1

    async def add_all(tx):
        await asyncio.gather(*(tx.update("n", add) for _ in range(5)))

    async def main():
        bank = place(await sim.client_async())
        await bank.transact(add_all)
        return await bank.get_value("n")

    assert sim.run(main()) == 5


def test_get_many_takes_one_round_trip_and_sees_own_writes(new_simulation, place):
    sim = new_simulation()
    bank = place(sim.client())
    bank.put_many({str(i): i for i in range(300)})
    sim.run_for(1)

    def read(tx):
        tx.put("0", "own")
        tx.delete("1")
        found = tx.get_many([*map(str, range(300)), "missing", "2"])
        assert [it.data for it in found.values()] == ["own", None, *range(2, 300), None]
        assert tx.get("7").value == 7

    count = len(sim.history.full())
    bank.transact(read)
    *reads, _commit = list(sim.history.full())[count:]
    assert len(reads) == 299
    assert max(each.start for each in reads) < min(each.end for each in reads)
    with pytest.raises(dynakv.ArgumentTypeError, match="a list of keys"):
        bank.transact(lambda tx: tx.get_many("ann"))
    with pytest.raises(dynakv.ValueTooLarge):
        bank.transact(lambda tx: tx.get_many(map(str, range(10_001))))


def test_get_many_sees_one_state_beside_transfers(new_simulation, place):
    sim, names, sums = new_simulation(), [str(i) for i in range(300)], []

    async def transfer(tx):
        await tx.update(names[0], lambda old: old - 1)
        await tx.update(names[-1], lambda old: old + 1)

    async def audit(tx):
        sums.append(sum(each.value for each in (await tx.get_many(names)).values()))

    async def repeat(client, function):
        for _ in range(25):
            await place(client).transact(function)

    async def main():
        clients = [await sim.client_async(name) for name in "ab"]
        await place(clients[0]).put_many(dict.fromkeys(names, 0))
        await asyncio.gather(repeat(clients[0], transfer), repeat(clients[1], audit))

    sim.run(main())
    assert sums == [0] * 25
