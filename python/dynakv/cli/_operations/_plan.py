"""cluster plan, cluster change, cluster give-up: who the members are, and what they hold."""

from __future__ import annotations

import math
import shlex
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import asdict
from functools import partial
from typing import Annotated, TypeVar

import typer
from rich.filesize import decimal

import dynakv
from dynakv._admin.disk_use import shortage
from dynakv._admin.growth import raise_n
from dynakv._admin.member_changes import (
    begin_change,
    copy_bytes,
    database_shares,
    plan_change,
    unfinished_work,
)
from dynakv._admin.obstacles import (
    STALL_TIMEOUT_S,
    down_members,
    listed,
    obstacles,
    unchecked_warning,
)
from dynakv._common.clock import monotonic
from dynakv._common.reading import by_name
from dynakv.cli._operations._repair_progress import Estimate
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At, Json, Timeout
from dynakv.cli._shared._output import print_data, print_table, say

__all__ = ["app"]

app = typer.Typer(help="Plan, apply and monitor membership changes.", no_args_is_help=True)

Value = TypeVar("Value", str, float)


_Join = Annotated[
    list[str] | None,
    typer.Option("--join", metavar="NODE", help="Add this node to the cluster. Repeatable."),
]
_Leave = Annotated[
    list[str] | None,
    typer.Option(
        "--leave",
        metavar="NODE",
        help="Decommission this node after it has handed over its data. Repeatable.",
    ),
]
_Replace = Annotated[
    list[str] | None,
    typer.Option(
        "--replace",
        metavar="OLD=NEW",
        help="Replace member OLD with node NEW, which takes over its slots. Repeatable.",
    ),
]
_Capacity = Annotated[
    list[str] | None,
    typer.Option(
        "--capacity",
        metavar="NODE=SHARE",
        help="Set a node's relative share of the data; 1 is the standard share. Repeatable.",
    ),
]
_Zone = Annotated[
    list[str] | None,
    typer.Option(
        "--zone",
        metavar="NODE=ZONE",
        help="Set a node's zone, as DC/RACK or DC/RACK/HOST. Repeatable.",
    ),
]
_Dead = Annotated[
    list[str] | None,
    typer.Option(
        "--dead",
        metavar="NODE",
        help="Remove a permanently lost node without a handover of its data. Repeatable.",
    ),
]
_N = Annotated[
    int | None,
    typer.Option(
        "--n",
        help="With --join, the new number of replicas. Required while it is below 3 and every "
        "machine holds every key.",
    ),
]

_StallTimeout = Annotated[
    float,
    typer.Option(
        "--stall-timeout",
        metavar="SECONDS",
        min=0,
        help="Fail after this long without progress while a node is down, cut off or out of disk "
        "space; 0 waits indefinitely.",
    ),
]

_LOOK_EVERY_S = 0.2
_STATUSES_PER_S = 100  # each status lists all members, so large clusters are polled less often
_TELL_EVERY_S = 1.0


def _pairs(
    option: str, given: Sequence[str] | None, convert: Callable[[str], Value]
) -> dict[str, Value]:
    """Read arguments of the form NODE=VALUE."""
    pairs = {}
    for text in given or ():
        name, _, value = text.partition("=")
        try:
            pairs[name] = convert(value)
        except ValueError:
            value = ""
        if not name or not value:
            raise typer.BadParameter(f"invalid argument {text!r}; use {option}")
    return pairs


@app.command()
@reports_errors
def plan(
    join: _Join = None,
    leave: _Leave = None,
    replace: _Replace = None,
    capacity: _Capacity = None,
    zone: _Zone = None,
    dead: _Dead = None,
    *,
    n: _N = None,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    as_json: Json = False,
) -> None:
    """Preview a membership change without applying it.

    Shows how much data would move, whether it fits on the disks, how balanced the result would be,
    and which failures the cluster would then tolerate.
    """
    with connect(at, timeout) as client:
        statuses = client.admin.status()
        layout = client.layout
        databases = client.admin._run(database_shares(layout, statuses), timeout)
    planned = plan_change(
        layout,
        statuses,
        databases,
        join=join or (),
        leave=leave or (),
        replace=_pairs("--replace OLD=NEW", replace, str),
        capacity=_pairs("--capacity NODE=SHARE", capacity, float),
        zone=_pairs("--zone NODE=ZONE", zone, str),
        dead=dead or (),
        n=n,
        may_be_absent=True,
    )
    (_print_as_data if as_json else _print)(planned)
    _warn(unchecked_warning(statuses, "disk space and replicas there were not checked"))
    if _down_and_not_dead(planned, statuses):
        _tell(["warning: the change cannot finish while a member is down"])
        _tell(obstacles(layout, statuses)[:1])


@app.command()
@reports_errors
def change(
    join: _Join = None,
    leave: _Leave = None,
    replace: _Replace = None,
    capacity: _Capacity = None,
    zone: _Zone = None,
    dead: _Dead = None,
    *,
    n: _N = None,
    wait: Annotated[
        bool, typer.Option("--wait/--no-wait", help="Wait until rebalancing is complete.")
    ] = True,
    force: Annotated[
        bool,
        typer.Option(
            "--force",
            help="Proceed although keys lose their last replica, or the data does not fit, or half "
            "of the members are declared dead. If one of that half is still running, the cluster "
            "splits permanently.",
        ),
    ] = False,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 10.0,
    stall_timeout: _StallTimeout = STALL_TIMEOUT_S,
    as_json: Json = False,
) -> None:
    """Apply a membership change and rebalance the data while the cluster serves requests.

    A joining node must already be running and connected to the cluster (dynakv serve --contact). A
    leaving node exits once it has handed over all its data. The slots of dead nodes are reassigned
    immediately, and their new owners copy the data from the surviving replicas; --dead also works
    during another change. The name of a machine with shards stands for all of them. Ctrl-C stops
    the waiting, but the change continues.
    """
    with connect(at, timeout) as client:
        admin = client.admin
        planned = admin.plan(
            join=join or (),
            leave=leave or (),
            replace=_pairs("--replace OLD=NEW", replace, str),
            capacity=_pairs("--capacity NODE=SHARE", capacity, float),
            zone=_pairs("--zone NODE=ZONE", zone, str),
            dead=dead or (),
            n=n,
        )
        if planned._raises_n and not wait:
            raise typer.BadParameter("--n is applied after the join, so it excludes --no-wait")
        if wait and stall_timeout and (leave or replace) and not dead:
            _check_handover(planned, client.admin.status())
        try:
            admin._run(begin_change(admin.layout, planned, force=force), timeout)
        except dynakv.QuorumTimeout:  # the change may still be chosen
            _tell(_consequences(planned))
            raise
        for line in _consequences(planned):
            say(line, stderr=as_json)
        if not as_json:
            say(f"{_amount(planned)} are being moved")
        await_moves = partial(_wait, client, stall_timeout, tells=not as_json)
        if planned._raises_n:
            raise_n(planned, admin.layout, lambda steps: admin._run(steps, timeout), await_moves)
        if wait:
            await_moves()
        else:
            statuses = client.admin.status()
            _tell(obstacles(client.layout, statuses))
        layout = client.layout
        if as_json:
            state = {"moved": planned.moved, "stage": layout.stage, "version": layout.version}
            print_data(state | _consequences_as_data(planned))
        elif wait:
            say("rebalancing is complete")


def _down_and_not_dead(planned: dynakv.Plan, statuses: Sequence[dynakv.NodeStatus]) -> list[str]:
    dead = {member.name for member in planned.dead}
    return [name for name in down_members(planned.before, statuses) if name not in dead]


def _check_handover(planned: dynakv.Plan, statuses: Sequence[dynakv.NodeStatus]) -> None:
    """Refuse to wait for a node that is down to hand over its data."""
    staying = {member.name for member in planned.after.members}
    down = [name for name in _down_and_not_dead(planned, statuses) if name not in staying]
    if down:
        options = " ".join(f"--dead {shlex.quote(name)}" for name in down)
        raise dynakv.ConfigError(
            "a node that leaves must hand over its data, but there is no answer from "
            f"{listed(down)}; nothing was changed. Restart it or, if it is permanently lost, add "
            f"{options} to this command"
        )


@app.command("give-up")
@reports_errors
def give_up(*, at: At = "127.0.0.1:7400", timeout: Timeout = 10.0, as_json: Json = False) -> None:
    """Cancel the change in progress and keep the previous owners.

    A change can be cancelled only while data is being copied, before reads switch to the new
    owners.
    """
    with connect(at, timeout) as client:
        layout = client.admin.give_up(timeout=timeout)
    if as_json:
        print_data({"stage": layout.stage, "version": layout.version})
    else:
        say("the change was cancelled; slot ownership is unchanged")


@app.command("wait")
@reports_errors
def wait_for_moves(
    *,
    at: At = "127.0.0.1:7400",
    timeout: Timeout = 5.0,
    stall_timeout: _StallTimeout = STALL_TIMEOUT_S,
) -> None:
    """Wait until rebalancing is complete, and report its progress."""
    with connect(at, timeout) as client:
        _wait(client, stall_timeout, tells=True)
    say("rebalancing is complete")


def _wait(client: dynakv.Client, stall_timeout: float, *, tells: bool) -> None:
    estimate = Estimate()
    told_at = progress_at = monotonic()
    progress: object = None
    told: list[str] = []
    first_records = math.inf
    while True:
        # A client hears of newer layouts from those that it asks.
        statuses = client.admin.status()
        layout, now = client.layout, monotonic()
        work = unfinished_work(layout, statuses)
        if not work:
            _warn(unchecked_warning(statuses, "such nodes may still be copying data"))
            return
        causes = obstacles(layout, statuses)
        left = _total(statuses, "slots_to_copy")
        # A full node completes empty slots and fetches records again, but cannot finish.
        with_space = [each for each in statuses if not each.counters.get("node.disk_full")]
        records = _total(with_space, "recovered_records") + _total(statuses, "handed_over")
        first_records = min(first_records, records)
        reached = (layout.version, _total(with_space, "slots_to_copy"), records)
        if not causes or progress != reached:
            progress, progress_at = reached, now
        elif stall_timeout and now - progress_at >= stall_timeout:
            raise dynakv.RequestTimeout(
                f"the change made no progress for {stall_timeout:g} s, and is still pending: "
                + "; ".join(causes)
            )
        seconds = estimate.seconds_left(now, left)
        if now - told_at >= _TELL_EVERY_S:
            if tells and not (causes and causes == told):
                rest = ""
                if seconds and left and not causes:
                    size = decimal(round(left * copy_bytes(layout, statuses)))
                    rest = f"; about {size} and {seconds:.0f} s of copying left"
                elif records > first_records:
                    rest = f"; {records - first_records:,} records copied"
                _tell([", ".join(work) + rest])
            if causes != told:
                _tell(causes)
            told, told_at = causes, now
        time.sleep(max(_LOOK_EVERY_S, len(statuses) / _STATUSES_PER_S))


def _total(statuses: Sequence[dynakv.NodeStatus], counter: str) -> int:
    return sum(status.counters.get(counter, 0) for status in statuses)


def _tell(lines: Sequence[str]) -> None:
    for line in lines:
        say(line, stderr=True)


def _warn(lines: Sequence[str]) -> None:
    _tell([f"warning: {line}" for line in lines])


def _consequences(planned: dynakv.Plan) -> list[str]:
    """Return what declaring members dead costs, and which disks and quorums are too small."""
    lines = [f"{'DATA LOSS' if x.slots_lost else 'warning'}: {x}" for x in planned.data_loss]
    if short := shortage(planned.disk_use):
        lines.append(f"warning: {short}")
    if question := planned._question_of_n:
        lines.append(question)
    if warning := planned.local_quorum_warning:
        lines.append(f"warning: {warning}")
    if planned.cancels_change:
        lines.append(
            "this cancels the change in progress; afterwards, check dynakv ring and repeat "
            "whatever part of it is still needed"
        )
    return lines


def _consequences_as_data(planned: dynakv.Plan) -> dict[str, object]:
    losses = [asdict(loss) | {"fraction_lost": loss.fraction_lost} for loss in planned.data_loss]
    disks = [asdict(disk) | {"fits": disk.fits} for disk in planned.disk_use]
    return {
        "data_loss": losses,
        "cancels_change": planned.cancels_change,
        "disk_use": disks,
        "local_quorum_warning": planned.local_quorum_warning,
    }


def _amount(planned: dynakv.Plan) -> str:
    size = f", about {decimal(planned.moved_bytes)}," if planned.moved_bytes else ""
    return f"{planned.moved:,} slot replicas{size}"


def _print_as_data(planned: dynakv.Plan) -> None:
    print_data(
        {
            "moves": [
                {"from": giver, "to": taker, "slots": slots}
                for (giver, taker), slots in planned.moves.items()
            ],
            "moved": planned.moved,
            "least": planned.least,
            "moved_bytes": planned.moved_bytes,
            "heaviest": {"name": planned.heaviest, "slots_above_share": planned.excess},
            "slots_sharing_zone": planned.sharing_zone,
            "survival": [asdict(loss) for loss in planned.survival()],
            **_consequences_as_data(planned),
        }
    )


def _print(planned: dynakv.Plan) -> None:
    gives: Counter[str] = Counter()
    gets: Counter[str] = Counter()
    for (giver, taker), slots in planned.moves.items():
        gives[giver] += slots
        gets[taker] += slots
    before, after = planned.before.slots_owned(), planned.after.slots_owned()
    rows = [
        [name, *(f"{counts.get(name, 0):,}" for counts in (before, after, gives, gets))]
        for name in sorted({**gives, **gets}, key=by_name)
    ]
    if rows:
        print_table(["node", ">slots before", ">after", ">outgoing", ">incoming"], rows)
    if disks := [
        [disk.name, *map(decimal, (disk.total, disk.before, disk.peak, disk.after, disk.limit))]
        for disk in planned.disk_use
    ]:
        print_table(["disk of", ">size", ">used now", ">peak", ">afterwards", ">limit"], disks)
    say(f"{_amount(planned)} would move; the theoretical minimum is {planned.least:,}")
    name, excess = planned.heaviest, planned.excess
    say(f"the most loaded node would be {name}, {excess:.1f} slots above its fair share")
    if planned.sharing_zone and len({member.zone for member in planned.after.members}) > 1:
        say(f"{planned.sharing_zone:,} slots would have two replicas in one zone; add zones")
    yes_no = {True: "yes", False: "no"}
    print_table(
        ["failure of", ">replicas left", "strict reads", "strict writes"],
        [
            [loss.lost, str(loss.copies), yes_no[loss.reads], yes_no[loss.writes]]
            for loss in planned.survival()
        ],
    )
    for line in _consequences(planned):
        say(line)
