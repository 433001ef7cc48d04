"""A job queue that survives kill -9 of any node and of its worker.

    python job_queue.py

The queue is a list in a strong Redis database. A worker moves a job to a list of its own, and
removes it from there in the transaction that stores the result. After a crash, the worker finds the
job in that list again. A job can therefore run twice, but only its first result is kept.

Every operation is idempotent, so a client whose node fails repeats it at the next node.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable, Sequence
from typing import TypeVar

import dynakv
import redis

T = TypeVar("T")
JOBS_PER_ROUND = 50

SUBMIT = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
  redis.call('RPUSH', KEYS[2], ARGV[1])
end
"""


class JobQueue:
    """A client of the queue. A job has a unique name, a payload, and finally a result."""

    def __init__(self, addresses: Sequence[str]) -> None:
        self._nodes = [redis.from_url(f"redis://{it}", decode_responses=True) for it in addresses]

    def submit(self, job: str, payload: str) -> None:
        """Add a job, unless one of that name was submitted before."""
        self._run(lambda node: node.eval(SUBMIT, 2, "payloads", "pending", job, payload))

    def take(self, worker: str) -> tuple[str, str]:
        """Return the name and payload of the worker's unfinished job, or wait for a new one."""
        taken = f"taken:{worker}"
        while (job := self._run(lambda node: node.lindex(taken, 0))) is None:
            self._run(lambda node: node.blmove("pending", taken, timeout=1))
        return job, self._run(lambda node: node.hget("payloads", job))

    def finish(self, worker: str, job: str, result: str) -> None:
        """Store the result and release the job, atomically."""

        def commit(node: redis.Redis) -> None:
            node.pipeline().hsetnx("results", job, result).lrem(f"taken:{worker}", 1, job).execute()

        self._run(commit)

    def results(self) -> dict[str, str]:
        return self._run(lambda node: node.hgetall("results"))

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    def _run(self, operation: Callable[[redis.Redis], T]) -> T:
        for _ in self._nodes:
            try:
                return operation(self._nodes[0])
            except (redis.ConnectionError, redis.TimeoutError):
                self._nodes = [*self._nodes[1:], self._nodes[0]]
        return operation(self._nodes[0])


def work(name: str, addresses: Sequence[str]) -> None:
    queue = JobQueue(addresses)
    while True:
        job, payload = queue.take(name)
        queue.finish(name, job, payload.upper())


def main(rounds: int = 3) -> None:
    with dynakv.LocalCluster(3, mode="process", resp=True) as cluster:
        queue, expected = JobQueue(cluster.resp_addresses), {}

        def submit(count: int) -> None:
            for number in range(len(expected), len(expected) + count):
                queue.submit(f"job-{number}", f"text {number}")
                expected[f"job-{number}"] = f"TEXT {number}"

        def wait_for_results(count: int) -> None:
            cluster.wait_until(lambda: len(queue.results()) >= count, timeout=60)

        for turn in range(rounds):
            victim, is_last = turn % 3, turn == rounds - 1
            submit(JOBS_PER_ROUND)
            command = [sys.executable, __file__, "worker-1", *cluster.resp_addresses]
            with subprocess.Popen(command) as worker:
                try:
                    wait_for_results(len(expected) - JOBS_PER_ROUND + 1)
                    cluster.kill(victim)
                    submit(JOBS_PER_ROUND)
                    # Only the last worker is given time to finish these jobs.
                    wait_for_results(len(expected) - (0 if is_last else JOBS_PER_ROUND))
                finally:
                    worker.kill()
            print(f"killed node n{victim} and the worker; {len(queue.results())} jobs are done")
            if not is_last:
                cluster.restart(victim)

        results = queue.results()
        queue.close()
    lost = sum(results.get(job) != result for job, result in expected.items())
    print(f"{len(expected)} jobs submitted, {lost} lost")


if __name__ == "__main__":
    if len(sys.argv) > 1:
        work(sys.argv[1], sys.argv[2:])
    else:
        main()
