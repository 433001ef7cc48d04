"""Figures that visualise a cluster's layout, requests and history.

A `Figure` renders as an image in a notebook and as text in a terminal; it has the methods `svg`,
`html`, `text`, `data` and `save`. Figures only display what layouts, results, explain records and
traces report; they implement no protocol logic. The images need only the standard library, except
`curves` and `distribution`, which need matplotlib (the ``viz`` extra). `playground` adds controls
to the figures of a simulation.

Examples
--------
>>> from dynakv import viz
>>> figure = viz.balance(cluster)
>>> figure.data()["copies"]
49152
"""

from dynakv.viz._balance import balance
from dynakv.viz._figure import Figure
from dynakv.viz._gossip import gossip
from dynakv.viz._merkle_diff import merkle_diff
from dynakv.viz._moves import moves
from dynakv.viz._playground import Playground, playground
from dynakv.viz._preference import preference
from dynakv.viz._recorder import Recorded, Recorder
from dynakv.viz._replicas import replicas
from dynakv.viz._request import request
from dynakv.viz._ring import ring
from dynakv.viz._statistics import curves, distribution
from dynakv.viz._timeline import timeline
from dynakv.viz._versions import versions

__all__ = [
    "Figure",
    "Playground",
    "Recorded",
    "Recorder",
    "balance",
    "curves",
    "distribution",
    "gossip",
    "merkle_diff",
    "moves",
    "playground",
    "preference",
    "replicas",
    "request",
    "ring",
    "timeline",
    "versions",
]
