"""What an import could read as documented, although the file's author may mean something else."""

from __future__ import annotations

from collections import Counter

from dynakv import ConfigError
from dynakv._common.reading import counted

__all__ = ["Doubts"]


class Doubts:
    """Collects them, so that one refusal names every kind, each with its first occurrence."""

    def __init__(self, *, as_written: bool) -> None:
        self.as_written = as_written
        self.source = ""
        """Precedes what is added next; it names one of several files."""
        self._examples: dict[str, str] = {}
        self._counts: Counter[str] = Counter()

    def add(self, line: int, what: str, advice: str) -> None:
        """Note a doubt; `line` is 0 if it concerns the whole input."""
        if not self.as_written:
            where = f"line {line}: " if line else ""
            self._examples.setdefault(advice, self.source + where + what)
            self._counts[advice] += 1

    def sentences(self) -> list[str]:
        found = []
        for advice, example in self._examples.items():
            more = self._counts[advice] - 1
            others = f" (and likewise in {counted(more, 'more record')})" if more else ""
            found.append(f"{example}{others}; {advice}")
        return found

    def refuse(self) -> None:
        """Raise `ConfigError` if there is any doubt."""
        if self._examples:
            raise ConfigError(". ".join([*self.sentences(), "--as-written accepts this"]))
