"""The playground: a simulation with controls, for Jupyter."""

from __future__ import annotations

from importlib.util import find_spec
from typing import Any

from dynakv._common.exceptions import ConfigError
from dynakv._sim.simulation import Simulation
from dynakv.viz._replicas import replicas
from dynakv.viz._scenario import Scenario


class Playground(Scenario):
    """A simulation with controls; returned by `playground`.

    Each button has a method, which also redraws the figures. The clients "left" and "right" each
    have one session. A request that fails is logged, and not raised.

    Attributes
    ----------
    sim : Simulation
    key : str
        The key that requests and figures refer to.
    log : list of str
        A line for each action, with its outcome.
    widget : ipywidgets.Widget
    """

    def __init__(self, sim: Simulation, key: str, bucket: str) -> None:
        from dynakv.viz._controls import Controls

        super().__init__(sim, key, bucket)
        self._controls = Controls(self)
        self.widget = self._controls.root

    def _changed(self) -> None:
        self._controls.follow()

    def _repr_mimebundle_(self, **options: Any) -> dict[str, Any]:
        """A viewer without a kernel shows the replicas."""
        figure = replicas(self.sim, self.key, bucket=self.bucket)
        still = {"image/svg+xml": figure.svg(), "text/plain": figure.text()}
        return {**self.widget._repr_mimebundle_(**options), **still}

    def __repr__(self) -> str:
        return f"<Playground of {self.sim!r}>"


def playground(sim: Simulation, *, key: str = "cart", bucket: str = "default") -> Playground:
    """Return controls for a simulation, to show in Jupyter. It needs the ``playground`` extra.

    The reader adds, kills and restarts nodes, cuts and heals the network, reads and writes from
    either side, advances time and merges siblings. `Playground.export` turns that into a test.

    Parameters
    ----------
    sim : Simulation
        For an export, it must be new, and used only through the playground.
    key : str
        The initial key.
    bucket : str

    Raises
    ------
    ConfigError
        If ipywidgets is not installed.
    """
    if find_spec("ipywidgets") is None:
        raise ConfigError("a playground needs ipywidgets: pip install 'dynakv[playground]'")
    return Playground(sim, key, bucket)
