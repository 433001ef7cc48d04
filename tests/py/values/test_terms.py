"""Terms against Python's own comparison, and the guards that a handle's class gives a query."""

import dataclasses
import enum
import random
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Literal, TypedDict
from uuid import UUID

import dynakv
import pytest

pydantic = pytest.importorskip("pydantic")
msgspec = pytest.importorskip("msgspec")


class Status(enum.Enum):
    OPEN = "open"
    PAID = "paid"


FIELDS = {
    "count": int,
    "weight": float,
    "name": str,
    "price": Decimal,
    "at": datetime,
    "day": date,
    "id": UUID,
    "status": Status,
    "paid": bool,
}
INDEXES = ["count", "weight", "name", "price:decimal", "at:time", "day:time", "id", "status,paid"]
CLASSES = {
    "dataclass": dataclasses.make_dataclass("Row", FIELDS.items()),
    "pydantic": pydantic.create_model("Row", **{name: (it, ...) for name, it in FIELDS.items()}),
    "msgspec": msgspec.defstruct("Row", FIELDS.items()),
}


def drawn_row(rng):
    zone = timezone(timedelta(minutes=rng.randrange(-720, 720, 15)))
    moment = timedelta(microseconds=rng.randrange(10 ** rng.choice([3, 9, 17])))
    return {
        "count": rng.randrange(-(10 ** rng.randrange(19)), 10 ** rng.randrange(19)),
        "weight": rng.choice([0.0, -0.0, 1.0, rng.uniform(-1, 1) * 10 ** rng.randrange(-300, 300)]),
        "name": "".join(rng.choices('\0\1\2\3a"\\é\uffff😀', k=rng.randrange(4))),
        "price": Decimal(rng.randrange(-999, 999) * rng.choice([1, 100])).scaleb(
            rng.randint(-9, 9)
        ),
        "at": (datetime(1960, 1, 1, tzinfo=UTC) + moment).astimezone(zone),
        "day": date.fromordinal(rng.randint(1, date.max.toordinal())),
        "id": UUID(int=rng.getrandbits(128)),
        "status": rng.choice(list(Status)),
        "paid": rng.random() < 0.5,
    }


def ordered(value):
    return value.value if isinstance(value, Status) else value


def check_index(bucket, index, rows, rng):
    """`rows` has the values that the keys stand for."""
    names = [field.partition(":")[0] for field in index.split(",")]
    terms = {key: [ordered(row[name]) for name in names] for key, row in rows.items()}
    expected = sorted(terms, key=lambda key: (terms[key], key))
    assert [found.key for found in bucket.find(index)] == expected, index
    for _ in range(4):
        one, other = (rows[key][names[0]] for key in rng.choices(expected, k=2))
        equal = [key for key in expected if terms[key][0] == ordered(one)]
        assert [found.key for found in bucket.find(index, one)] == equal, (index, one)
        between = [key for key in expected if ordered(one) <= terms[key][0] < ordered(other)]
        found = bucket.find(index, start=one, stop=other, reverse=True)
        assert [each.key for each in found] == between[::-1], (index, one, other)


@pytest.fixture(scope="module")
def kv():
    with dynakv.LocalCluster(1, storage="memory") as cluster:
        yield cluster.client()


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("library", CLASSES)
def test_what_classes_store_is_ordered_as_python_orders_it(kv, key, library, seed):
    rng, cls = random.Random(seed), CLASSES[library]
    rows = {b"%d" % i: drawn_row(rng) for i in range(80)}
    bucket = kv.bucket(key, codec=cls)
    bucket.put_many({name: cls(**row) for name, row in rows.items()})
    for index in INDEXES:
        kv.admin.create_index(key, index)
        check_index(bucket, index, rows, rng)


def test_the_cells_of_a_frame_are_found_by_their_own_values(kv, key):
    pd, frames = pytest.importorskip("pandas"), pytest.importorskip("dynakv.frames")
    rng = random.Random(1)
    frame = pd.DataFrame([drawn_row(rng) for _ in range(60)])[["count", "weight", "paid"]]
    frame["at"] = pd.to_datetime([rng.randrange(10 ** rng.choice([4, 18])) for _ in range(60)])
    bucket = kv.bucket(key, codec=dynakv.json_codec)
    frames.put_frame(bucket, frame, progress=False)
    rows = {b"%d" % i: {name: frame[name].iloc[i] for name in frame} for i in range(60)}
    for index in "count", "weight", "paid", "at:time":
        kv.admin.create_index(key, index)
        check_index(bucket, index, rows, rng)
    assert b"7" in [found.key for found in bucket.find("at:time", frame["at"].to_numpy()[7])]


def test_an_open_end_stays_within_the_type_of_the_other_bound(kv, key):
    kv.admin.create_index(key, "a")
    values = [None, False, True, -1, 1.0, 30, "", "x"]
    bucket = kv.bucket(key, codec=dynakv.json_codec)
    bucket.put_many({str(i): {"a": value} for i, value in enumerate(values)} | {"none": {}})

    def found(*equal, **bounds):
        return [each.value["a"] for each in bucket.find("a", *equal, **bounds)]

    assert found() == values
    assert (found(stop=18), found(start=18), found(stop="x")) == ([-1, 1.0], [30], [""])
    assert (found(None), found(1), found(prefix="")) == ([None], [1.0], ["", "x"])


@dataclasses.dataclass
class Line:
    sku: str
    count: int


class Address(TypedDict):
    zip: str


@dataclasses.dataclass
class Order:
    lines: list[Line]
    address: Address | None
    total: Decimal
    status: Status
    size: Literal[1, 2]
    id: UUID


@pytest.mark.parametrize(
    ("index", "wrong", "right"),
    [
        ("lines.sku", 7, "7"),
        ("lines.count", "7", 7.0),
        ("lines.count", 1.5, 2),
        ("lines.count", None, 0),
        ("address.zip", 1234, "1234"),
        ("total", 5, "5"),
        ("total:decimal", True, 5),
        ("status", "piad", Status.PAID),
        ("size", 3, 2),
        ("id", "A" * 32, UUID(int=1)),
    ],
)
def test_a_value_that_the_class_never_stores_is_refused(kv, index, wrong, right):
    orders = kv.bucket("orders", codec=Order)
    with pytest.raises(dynakv.ConfigError, match="Order never stores"):
        orders.find(index, wrong)
    assert orders.find(index, right).cursor


def test_a_field_that_the_class_does_not_store_is_refused(kv):
    class Model(pydantic.BaseModel):
        at: datetime

        @pydantic.computed_field
        def year(self) -> int:
            return self.at.year

    in_array = msgspec.defstruct("InArray", [("sku", str)], array_like=True)
    for cls, index in (Model, "year"), (in_array, "sku"), (list[Line], "sku"), (Line, "sku.x"):
        with pytest.raises(dynakv.ConfigError, match="does not see its records"):
            kv.bucket("users", codec=cls).find(index)
    with pytest.raises(dynakv.ConfigError, match="with :time"):
        kv.bucket("users", codec=Model).find("at", "2030-01-01T00:00:00+00:00")


def test_a_field_that_the_class_stores_under_another_name_is_refused(kv):
    class Model(pydantic.BaseModel):
        user_id: int = pydantic.Field(alias="userId")
        at: Annotated[datetime, pydantic.PlainSerializer(datetime.timestamp)]

    class Struct(msgspec.Struct, rename="camel"):
        user_id: int

    for cls, index in (Model, "userId"), (Struct, "user_id"):
        with pytest.raises(dynakv.ConfigError, match=rf"index {index}\|user"):
            kv.bucket("users", codec=cls).find(index, 1)
        assert kv.bucket("users", codec=cls).find("user_id|userId", 1).cursor
    assert kv.bucket("users", codec=Model).find("at", start=1e9).cursor
