"""An asyncio event loop in a simulation's virtual time.

Where a real loop waits for its sockets, this one runs the simulation until a request ends or a
timer is due.
"""

from __future__ import annotations

import asyncio
import gc
import itertools
import selectors
import sys
import threading
import weakref
from collections.abc import Callable, Coroutine, Iterator
from contextvars import Context
from dataclasses import dataclass
from typing import Any, NoReturn, TypeVar, TypeVarTuple

from dynakv import _core
from dynakv._client.simulated import Connector
from dynakv._data.loop import Wakeup
from dynakv._sim.ordered_set import OrderedSet

R = TypeVar("R")
Ts = TypeVarTuple("Ts")

# A loop that is never idle takes this long for each further turn, or polling would stop time.
_FREE_TURNS, _TURN_S = 100, 20e-6
# Another thread can interrupt the run after each slice.
_SLICE_S = 1.0
# For the tasks that are cancelled at the end.
_CLEANUP_S = 60.0
# Automatic garbage collection would run finalizers at times that differ between runs.
_TURNS_PER_COLLECTION, _TURNS_PER_FULL_COLLECTION = 100, 50_000
_LISTED_TASKS_MAX = 20
_REAL_IO = """
    add_reader add_writer connect_accepted_socket connect_read_pipe connect_write_pipe
    create_connection create_datagram_endpoint create_server create_unix_connection
    create_unix_server getaddrinfo getnameinfo sock_accept sock_connect sock_recv sock_recv_into
    sock_recvfrom sock_recvfrom_into sock_sendall sock_sendfile sock_sendto subprocess_exec
    subprocess_shell
""".split()  # noqa: SIM905


class SimulationError(RuntimeError):
    """Raised if code in `Simulation.run` cannot finish, or uses a real socket, process or thread.

    It is not a `DynakvError`, so that an application does not take it for a fault of the cluster.
    """


def running_sim_loop() -> SimLoop | None:
    """Return the running loop if it is a simulation's."""
    loop = asyncio._get_running_loop()
    return loop if isinstance(loop, SimLoop) else None


@dataclass(frozen=True)
class LoopOptions:
    """What a loop needs of its simulation and of the caller of `Simulation.run`."""

    native: _core.Simulation
    connector: Connector[object, object]
    has_actions: Callable[[], bool]
    """Whether a callback of `Simulation.at` is pending, which might wake a task."""
    timeout: float
    inlines_threads: bool
    interrupted: threading.Event


class _Future(asyncio.Future[Any]):
    """Hashed by creation order, so that sets of futures iterate alike in each run."""

    def __init__(self, *, loop: SimLoop) -> None:
        self._number = next(loop.numbers)
        super().__init__(loop=loop)

    def __hash__(self) -> int:
        return self._number


class _Task(asyncio.Task[Any]):
    """The same for tasks; a `TaskGroup` cancels them in the order of its set."""

    def __init__(self, coroutine: Any, *, loop: Any, **options: Any) -> None:
        self._number: int = next(loop.numbers)
        super().__init__(coroutine, loop=loop, **options)

    def __hash__(self) -> int:
        return self._number


def _new_task(loop: Any, coroutine: Any, **options: Any) -> _Task:
    return _Task(coroutine, loop=loop, **options)


class _Selector(selectors.SelectSelector):
    def __init__(self, wait: Callable[[float | None], None]) -> None:
        super().__init__()
        self._wait = wait

    def select(self, timeout: float | None = None) -> list[Any]:
        self._wait(timeout)
        return []


class SimLoop(asyncio.SelectorEventLoop):
    """The loop of `Simulation.run`."""

    def __init__(self, options: LoopOptions) -> None:
        self._options, self._native = options, options.native
        self.dynakv_connector = options.connector
        self.numbers = itertools.count()
        self.wakeups: list[SimWakeup] = []
        self._ends_at = self._native.now + options.timeout
        self._turns = self._busy_turns = 0
        self._is_ending = False
        self._thread = threading.current_thread()
        self._older_threads = set(threading.enumerate())
        self._overdue = (
            f"the code has not finished within {options.timeout:g} virtual seconds; if it needs "
            "longer, raise the timeout of Simulation.run, or run_timeout in the dynakv marker"
        )
        #: The first use of the real world. It fails the run even if the application catches it.
        self.refusal: SimulationError | None = None
        super().__init__(_Selector(self._wait))
        self._clock_resolution = 1e-9  # as on Linux; with that of Windows, timers would fire early
        self._asyncgens: OrderedSet[object] = OrderedSet(weakref.WeakKeyDictionary())
        self.set_task_factory(None)

    def set_task_factory(self, factory: Any) -> None:
        if sys.version_info >= (3, 12) and factory is asyncio.eager_task_factory:
            factory = asyncio.create_eager_task_factory(_Task)
        super().set_task_factory(factory or _new_task)

    def refuse_real_io(self, what: str) -> NoReturn:
        """Raise the error for an operation outside the simulation."""
        raise self._refused(
            f"{what} needs a real socket or process, which a simulation cannot control; replace "
            "that service by an object, or call an ASGI application through httpx.ASGITransport"
        )

    def _refused(self, message: str) -> SimulationError:
        error = SimulationError(message)
        self.refusal = self.refusal or error
        return error

    def time(self) -> float:
        return self._native.now

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(loop=self)

    def call_soon_threadsafe(
        self, callback: Callable[[*Ts], object], *args: *Ts, context: Context | None = None
    ) -> asyncio.Handle:
        if threading.current_thread() is not self._thread:
            self._refused(
                f"the thread {threading.current_thread().name!r} has called into the event loop; a "
                "simulation cannot control the timing of real threads, so use a task instead"
            )
        return super().call_soon_threadsafe(callback, *args, context=context)

    def run_in_executor(
        self, executor: Any, func: Callable[[*Ts], R], *args: *Ts
    ) -> asyncio.Future[R]:
        if not self._options.inlines_threads:
            raise self._refused(
                "asyncio.to_thread and run_in_executor need a real thread, whose timing a "
                "simulation cannot control; with inline_threads=True, they call directly"
            )

        async def call() -> R:
            return func(*args)

        return self.create_task(call())

    def cancel_tasks(self) -> None:
        """Cancel the remaining tasks, oldest first, and wait for them."""
        self._ends_at = self.time() + _CLEANUP_S
        self._overdue = f"tasks still run {_CLEANUP_S:g} virtual seconds after their cancellation"
        self._is_ending = True
        while tasks := sorted(asyncio.all_tasks(self), key=hash):
            for task in tasks:
                task.cancel()
            self.run_until_complete(asyncio.wait(tasks))

    def _wait(self, timeout: float | None) -> None:
        self._check_can_continue(timeout)
        self._turns += 1
        if self._turns % _TURNS_PER_COLLECTION == 0:
            gc.collect(0 if self._turns % _TURNS_PER_FULL_COLLECTION else 2)
        self._busy_turns = self._busy_turns + 1 if timeout == 0 else 0
        if timeout != 0:
            self._native.run_until_woken(min(timeout or _SLICE_S, _SLICE_S))
        elif self._busy_turns > _FREE_TURNS:
            self._native.run_for(_TURN_S)
        for wakeup in self.wakeups:
            wakeup.drain()

    def check_limits(self) -> None:
        """Raise if the run was interrupted, or has reached its timeout."""
        if self._options.interrupted.is_set():
            self._options.interrupted.clear()
            raise KeyboardInterrupt
        if self.time() > self._ends_at:
            self._raise_stuck(self._overdue)

    def _check_can_continue(self, timeout: float | None) -> None:
        if self.refusal is not None and not self._is_ending:
            raise self.refusal
        self.check_limits()
        is_idle = timeout is None and not any(each.has_waiters for each in self.wakeups)
        if is_idle and not self._options.has_actions():
            self._raise_stuck(
                f"deadlock at {self.time():.3f} virtual seconds: every task waits, and no timer or "
                "request is pending"
            )

    def _raise_stuck(self, reason: str) -> NoReturn:
        tasks = sorted(asyncio.all_tasks(self), key=hash)
        lines = [reason, *(f"  {_position(task)}" for task in tasks[:_LISTED_TASKS_MAX])]
        if len(tasks) > _LISTED_TASKS_MAX:
            lines.append(f"  and {len(tasks) - _LISTED_TASKS_MAX:,} more tasks")
        if new := [each.name for each in threading.enumerate() if each not in self._older_threads]:
            lines.append(f"A simulation does not wait for real threads, such as {new[0]!r}.")
        raise SimulationError("\n".join(lines))


def _refusing(name: str) -> Callable[..., NoReturn]:
    return lambda loop, *_, **__: loop.refuse_real_io(f"loop.{name}()")


for _name in _REAL_IO:
    setattr(SimLoop, _name, _refusing(_name))


def _frames(coroutine: Coroutine[Any, Any, Any] | object) -> Iterator[Any]:
    while (frame := getattr(coroutine, "cr_frame", None)) is not None:
        yield frame
        coroutine = getattr(coroutine, "cr_await", None)


def _position(task: asyncio.Task[Any]) -> str:
    """Say where a task waits, in the innermost coroutine that is not a library's."""
    frames = list(_frames(task.get_coro()))
    libraries = ("asyncio.", "anyio.", "dynakv._")
    own = [it for it in frames if not it.f_globals.get("__name__", "").startswith(libraries)]
    if not frames:
        return repr(task)
    frame = (own or frames)[-1]
    return f"{frame.f_code.co_qualname} waits at {frame.f_code.co_filename}:{frame.f_lineno}"


class SimWakeup(Wakeup):
    """Wakes the tasks of one simulated client."""

    _loop: SimLoop

    @property
    def has_waiters(self) -> bool:
        return bool(self._waiting)

    async def pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def run_blocking(self, work: Callable[[], R]) -> R:
        return work()

    def _listen(self) -> None:
        self._loop.wakeups.append(self)

    def _stop_listening(self) -> None:
        self._loop.wakeups.remove(self)

    def _set_guard(self) -> None:
        """No wake-up can be lost."""
