"""The exception hierarchy. Error codes are defined in the C++ core (base/error_code.h).

::

    DynakvError(Exception): code, in_doubt, retryable, node_errors
     ├ ConfigError(ValueError)
     │  ├ ArgumentTypeError(TypeError)
     │  └ UnsupportedError           this build lacks RocksDB
     ├ ClosedError ─ ForkedError
     ├ NoNodesAvailable(ConnectionError)
     ├ RequestTimeout(TimeoutError)
     ├ QuorumError: op, required, received, acked, alive, explain
     │  ├ QuorumUnavailable          never in doubt
     │  └ QuorumTimeout              in doubt for writes
     ├ BatchError: results           some items of a multi-key operation failed
     ├ NotFound(KeyError)
     ├ SiblingsError: result
     ├ ConditionFailed: result
     ├ LockTimeout(TimeoutError)
     ├ LockLost
     ├ TooManySiblings
     ├ CursorExpired                 a feed cannot continue without a gap
     ├ KeyTooLarge(ValueError)
     ├ ValueTooLarge(ValueError)
     ├ WrongType(TypeError)          the key holds another data type
     ├ CounterOverflow(OverflowError)
     ├ ContextError(ValueError)      corrupt, or from a different key
     ├ StaleError                    the reachable replicas are behind the session
     ├ Overloaded
     ├ StorageError
     │  ├ CorruptionError
     │  └ DiskFull
     ├ AuthError
     ├ ProtocolError ─ VersionMismatch
     └ InternalError

A write that fails *in doubt* may have been applied, or may be later. Other failed writes never are.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from dynakv._common.explain import Explain

if TYPE_CHECKING:
    from dynakv._core import _ExplainFields


class SiblingsWarning(UserWarning):
    """Issued when writes accumulate siblings. The writes succeeded.

    `Bucket.put` issues it when a key has reached a quarter of ``sibling_count_max`` siblings (25 by
    default). `Bucket.put_many` issues it when items became siblings of values that the session had
    not read. Write with the context of a read, or use `Bucket.update` or ``overwrite=True``.
    """


class UsageWarning(UserWarning):
    """Issued for code that runs, but probably does not do what its author expects."""


class DynakvError(Exception):
    """The base class of all DynaKV errors.

    After a failed write, check `in_doubt` to learn whether it may have been applied. This class is
    raised directly only with the code "stale_layout": the client and a node still had different
    layout versions when the request timed out. Nothing was applied in that case; retry the request.

    Parameters
    ----------
    message : str
        A description of the error and, where possible, its remedy.
    code : str
        The error code, such as "quorum_timeout". Match on the code or the class, not on the
        message.
    in_doubt : bool
        True if the write may have been applied despite the error, or may still be applied. False if
        it was not applied and never will be.
    retryable : bool
        True if the same request may succeed later or on another node.
    node_errors : mapping of str to str
        The error code from each node that was tried, by node name.

    Examples
    --------
    >>> DynakvError("no reply", code="timeout", in_doubt=True).in_doubt
    True
    """

    code: str = "internal"
    retryable: bool = False

    def __init__(
        self,
        message: str = "",
        *,
        code: str | None = None,
        in_doubt: bool = False,
        retryable: bool | None = None,
        node_errors: Mapping[str, str] | None = None,
    ) -> None:
        super().__init__(message)
        self.message = message
        self.in_doubt = in_doubt
        self.node_errors: dict[str, str] = dict(node_errors or {})
        if code is not None:
            self.code = code
        if retryable is not None:
            self.retryable = retryable

    def __str__(self) -> str:
        if not self.node_errors:
            return self.message
        nodes = ", ".join(f"{name}: {code}" for name, code in self.node_errors.items())
        return f"{self.message} [{nodes}]"

    def __reduce__(self) -> tuple[Any, ...]:
        return _rebuild, (type(self), self.message), self.__dict__


def _rebuild(cls: type[DynakvError], message: str) -> DynakvError:
    return cls(message)


class ConfigError(DynakvError, ValueError):
    """An argument, option or setting is invalid, or the operation is invalid in the current state.

    The operation was not applied. It is also raised when a codec cannot encode or decode a value.
    Correct the cause that the message names; retrying unchanged fails again.
    """

    code = "invalid_argument"


class UnsupportedError(ConfigError):
    """This build lacks what the call needs, as those for Windows and macOS lack RocksDB.

    Nothing was started. Use nodes in memory, or run the call on Linux. ``dynakv doctor`` lists what
    the build has.
    """


class ArgumentTypeError(ConfigError, TypeError):
    """A key, value or option has the wrong type.

    Nothing was sent. Pass the type that the message names, or choose a codec for the value's type.
    """


class ClosedError(DynakvError):
    """The client, node or cluster is closed or stopped.

    A write that was in flight at that moment may have been applied; check `in_doubt`. Open a new
    client, or start the node again.
    """

    code = "closed"


class ForkedError(ClosedError):
    """A lock, watch, node or cluster created in a parent process was used in a forked child.

    Nothing was sent. Create another in the child process. A client reconnects by itself.
    """


class NoNodesAvailable(DynakvError, ConnectionError):
    """No node could be reached, or none of the reachable nodes is ready to serve requests.

    A write was not applied unless `in_doubt` is true, which happens if a node lost its connection
    after forwarding the write. Check the addresses, the network and ``dynakv status``, then retry.
    """

    code = "no_nodes_available"
    retryable = True


class RequestTimeout(DynakvError, TimeoutError):
    """The operation did not complete before its deadline.

    A write may have been applied, unless `in_doubt` is false because it was never sent or arrived
    too late. Reads are safe to retry. Repeating a write that was applied can create a sibling, so
    read the key first or use a resolver. If timeouts persist, raise ``timeout`` or reduce the load.
    """

    code = "timeout"
    retryable = True


class QuorumError(DynakvError):
    """Too few replicas responded to meet the read or write quorum.

    This is the base class of `QuorumUnavailable`, after which a write was not applied, and
    `QuorumTimeout`, after which it may have been.

    Attributes
    ----------
    op : str
        The operation: "get", "put" or "delete".
    required, received : int
        The number of responses required, and the number received.
    acked : tuple of str
        The names of the nodes that responded. For a write, these nodes have stored it.
    alive : int
        The number of replicas that were reachable, according to the coordinator.
    explain : Explain or None
        The coordinator's trace of the request, if it was made with ``explain=True``.
    """

    retryable = True

    def __init__(
        self,
        message: str = "",
        *,
        op: str = "",
        required: int = 0,
        received: int = 0,
        acked: tuple[str, ...] = (),
        alive: int = 0,
        explain: _ExplainFields | None = None,
        code: str | None = None,
        in_doubt: bool = False,
        retryable: bool | None = None,
        node_errors: Mapping[str, str] | None = None,
    ) -> None:
        super().__init__(
            message, code=code, in_doubt=in_doubt, retryable=retryable, node_errors=node_errors
        )
        self.op = op
        self.required = required
        self.received = received
        self.acked = acked
        self.alive = alive
        self.explain = Explain._from_core(explain) if explain is not None else None


class QuorumUnavailable(QuorumError):
    """Too few replicas were reachable for the quorum, so the coordinator rejected the request.

    A write was not applied and is safe to retry. Restart or reconnect the missing nodes, or retry
    with a lower ``r`` or ``w``, or with ``sloppy=True``.
    """

    code = "quorum_unavailable"


class QuorumTimeout(QuorumError):
    """The request was started, but too few replicas responded, or the connection was lost.

    A write is in doubt: some replicas may have stored it, and it is not rolled back. The same
    applies to an administrative change that did not reach a majority of the members in time. Reads
    are safe to retry. Repeating a write that was applied can create a sibling, so read the key
    first or use a resolver.
    """

    code = "quorum_timeout"


class BatchError(DynakvError):
    """Some items of a `Bucket.get_many`, `Bucket.put_many` or `Bucket.delete_many` failed.

    `Admin.backup` raises it too, with the nodes as items.
    Every item was tried, and the first error is the ``__cause__``. `in_doubt` is true if any write
    was or may have been applied. Repeat the items whose entry in `results` is a retryable error.

    Attributes
    ----------
    results : list or KeyDict
        What the call would have returned, with an error in place of each result that is missing.
        The session counts the values of a `Bucket.get_many` as seen once this attribute is read.
    """

    code = "batch_failed"

    def __init__(self, message: str = "", *, results: Any = None, **fields: Any) -> None:
        super().__init__(message, **fields)
        self._results = results
        self._on_read: Callable[[], None] | None = None

    @property
    def results(self) -> Any:
        on_read, self._on_read = self._on_read, None
        if on_read is not None:
            on_read()
        return self._results

    def __reduce__(self) -> tuple[Any, ...]:
        state = self.__dict__ | {"_on_read": None, "__cause__": self.__cause__}
        return _rebuild, (type(self), self.message), state


class NotFound(DynakvError, KeyError):
    """The key has no value: it was never written, was deleted, or has expired.

    `GetResult.value`, `GetResult.resolve` and ``bucket[key]`` raise it; `Bucket.get` does not.
    Check `GetResult.exists` first, or use `Bucket.get_value` with a default.
    """

    code = "not_found"


class _WithResult(DynakvError):
    def __init__(self, message: str = "", *, result: Any = None, **fields: Any) -> None:
        super().__init__(message, **fields)
        self.result = result


class SiblingsError(_WithResult):
    """A single value was requested, but the key has siblings that no resolver could merge.

    Either no resolver is configured, or the resolver raised this error. Nothing was written.
    Configure a resolver, or merge ``result.values`` and put the merged value with
    ``result.context``.

    Attributes
    ----------
    result : GetResult
        The result of the read, with the conflicting values in ``siblings``.
    """

    code = "siblings"


class ConditionFailed(_WithResult):
    """The condition of a put or delete, ``if_absent`` or ``if_context``, was not met.

    In a ``crdt`` or ``strong`` bucket, ``context=`` is such a condition.
    `Bucket.update` and `Collection.transact` also raise it if every attempt conflicted with another
    writer, and `Bucket.delete` if its context does not record how much of a counter to remove.
    Nothing was written. Read the current value and decide whether to write again. With `in_doubt`,
    a delete has removed the values that were read, and a newer one remains; delete again.

    Attributes
    ----------
    result : GetResult or None
        The values that were found when the condition was checked.
    """

    code = "condition_failed"


class LockTimeout(DynakvError, TimeoutError):
    """Another holder still had the lock after ``wait``.

    The lock was not acquired. Try again later, or wait longer.
    """

    code = "lock_timeout"
    retryable = True


class LockLost(DynakvError):
    """The lock has expired or was released, so its token cannot extend or release it.

    Another holder may have had it since. Stop the work that it protects, and check what that work
    did after the expiry; fencing tokens let the protected resource refuse it.
    """

    code = "lock_lost"


class TooManySiblings(DynakvError):
    """The put would exceed a key's limit on siblings: ``sibling_count_max``, or 20 MiB in total.

    Nothing was written. Read the key, merge its siblings, and put the merged value with the context
    of the read; `Bucket.update` with a resolver does this in one call.
    """

    code = "too_many_siblings"


class CursorExpired(DynakvError):
    """A feed cannot continue from this cursor without a gap. The message names the cause.

    Begin again without a cursor and rebuild the copy, or pass ``restart=True`` to `Bucket.changes`.
    """

    code = "cursor_expired"


class KeyTooLarge(DynakvError, ValueError):
    """The key or scan prefix is longer than 4096 bytes.

    Nothing was written. Use a shorter key, such as a hash of the original.
    """

    code = "key_too_large"


class ValueTooLarge(DynakvError, ValueError):
    """The value exceeds the node's ``value_bytes_max``: 8 MiB by default and at most 16 MiB.

    Nothing was written. Split the value, or raise ``value_bytes_max`` on all nodes. A set or map
    that would exceed 10,000 entries or 1 MiB raises it too; store such data in a collection.
    """

    code = "value_too_large"


class WrongType(DynakvError, TypeError):
    """The key holds another data type than the operation requires, such as a set for a counter.

    Nothing was written. `GetResult.type` tells the key's type. Delete the key to change it.
    """

    code = "wrong_type"


class CounterOverflow(DynakvError, OverflowError):
    """The amount or the result of an increment does not fit a signed 64-bit integer.

    Nothing was written. Use a smaller amount, or reset the counter.
    """

    code = "overflow"


class ContextError(DynakvError, ValueError):
    """The context is corrupt or truncated, or belongs to a different key.

    Nothing was written. Read the key again and use the context of that result.
    """

    code = "context_mismatch"


class StaleError(DynakvError):
    """The reachable replicas are older than what this session has already read or written.

    The read fails to preserve read-your-writes and monotonic reads. Retry once the replicas with
    the newer version are reachable, or read from a new session to accept the older version.
    """

    code = "stale"
    retryable = True


class Overloaded(DynakvError):
    """The client or a node has reached a limit on in-flight requests or memory.

    It is also raised when the operating system refuses a new thread, process or file descriptor. A
    write was not applied unless `in_doubt` is true, which happens if the node had to drop the
    response. Retry with backoff and reduce concurrency, or raise the limit that was reached:
    ``max_in_flight``, ``in_flight_bytes_max`` or the ulimit.
    """

    code = "overloaded"
    retryable = True


class StorageError(DynakvError):
    """A node could not open, read or write its storage.

    A write was not applied unless `in_doubt` is true. The client has already tried other replicas
    where possible. Check the disk and the log of the node that failed.
    """

    code = "storage"
    retryable = True


class CorruptionError(StorageError):
    """Stored or received data failed a checksum or format check.

    A write was not applied unless `in_doubt` is true. A retry may succeed on another replica, and
    nodes repair corrupt objects from the other replicas. If a node cannot start, check its disk and
    restart it with an empty data directory so that it recovers from the other replicas.
    """

    code = "corruption"


class DiskFull(StorageError):
    """A node's disk is nearly full, so it rejects puts. Reads and deletes still work.

    A put was not applied unless `in_doubt` is true. Free disk space on the node or add capacity,
    then retry.
    """

    code = "disk_full"


class AuthError(DynakvError):
    """Authentication failed, or the user lacks the right that the operation requires.

    Causes include a wrong password, a missing or untrusted certificate, a missing grant, and a node
    that belongs to another cluster. The operation was not applied. Check the address, the ``tls``
    and ``auth`` arguments, and the user's grants.
    """

    code = "auth"


class ProtocolError(DynakvError):
    """The remote side sent a message that is not valid in the DynaKV protocol.

    Check that the address is a node's listen address, and not its HTTP port or another service. Do
    not rely on the outcome of a write that fails with this error; read the key to find out.
    """

    code = "protocol"


class VersionMismatch(ProtocolError):
    """A node, client or data directory is from an incompatible release.

    Either there is no common protocol version, a node is too old for the request, or the data
    directory was written by a newer release. The operation was not applied. Upgrade the older side.
    """

    code = "version_mismatch"


class InternalError(DynakvError):
    """An internal invariant was violated, which indicates a bug in DynaKV.

    The affected node or client has stopped, and writes that were in flight may have been applied.
    Restart the node or reconnect, and report the error message.
    """

    code = "internal"
