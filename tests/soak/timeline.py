"""Runs loads in threads, and prints their errors and pauses beside the nodes' memory and disk."""

import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

STEP_INTERVAL_S = 0.05
ROW_INTERVAL_S = 30


class Timeline:
    def __init__(self, machines):
        self.errors = []
        self._machines, self._began = machines, time.monotonic()
        self._phase, self._pauses = "", {}
        self._ended = threading.Event()
        self._lock = threading.Lock()

    @contextmanager
    def running(self, loads):
        threads = [threading.Thread(target=self._drive, args=[load]) for load in loads]
        threads.append(threading.Thread(target=self._print_rows))
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self._ended.set()
            for thread in threads:
                thread.join()

    @contextmanager
    def phase(self, name, at_least_s=0):
        self._phase, end = name, time.monotonic() + at_least_s
        yield
        self._ended.wait(max(0, end - time.monotonic()))
        self._print_row()

    def _drive(self, load):
        name, number, last = type(load).__name__, 0, time.monotonic()
        while not self._ended.wait(STEP_INTERVAL_S):
            try:
                load.step(number)
            except Exception as error:
                self.errors.append(f"{self._phase}: {name}: {error!r}")
                print(self.errors[-1], flush=True)
                continue
            pause = time.monotonic() - last - STEP_INTERVAL_S
            with self._lock:
                self._pauses[name] = max(self._pauses.get(name, 0), pause)
            number, last = number + 1, time.monotonic()

    def _print_rows(self):
        while not self._ended.wait(ROW_INTERVAL_S):
            self._print_row()

    def _print_row(self):
        memory = disk = 0
        for name, process in list(self._machines.processes.items()):
            with suppress(OSError, IndexError):  # it has ended
                status = Path(f"/proc/{process.pid}/status").read_text()
                memory = max(memory, int(status.partition("VmHWM:")[2].split()[0]) >> 10)
                disk = max(disk, self._machines.store_bytes(name) >> 20)
        with self._lock:
            pauses, self._pauses = sorted(self._pauses.items()), {}
        print(
            f"{time.monotonic() - self._began:5.0f} s  {self._phase:16} errors {len(self.errors)}, "
            f"peak memory {memory} MiB, disk {disk} MiB, longest pauses:",
            ", ".join(f"{name} {pause:.2f} s" for name, pause in pauses) or "no load",
            flush=True,
        )
