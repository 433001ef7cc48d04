"""The names and numbers of a simulation's nodes and clients."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class Hosts:
    """The native simulation numbers its hosts in the order of their creation."""

    names: list[str] = field(default_factory=list)
    nodes: list[int] = field(default_factory=list)
    """The host of each node, by index."""
    clients: dict[str, int] = field(default_factory=dict)
    """The host of each client, in the order of their indices."""

    def add_node(self) -> int:
        """Return the index of the next node."""
        index = len(self.nodes)
        self.nodes.append(len(self.names))
        self.names.append(f"n{index}")
        return index

    def add_client(self, name: str) -> None:
        self.clients[name] = len(self.names)
        self.names.append(name)

    def name_of(self, host: int) -> str | None:
        """Return None for -1."""
        return self.names[host] if host >= 0 else None
