"""The widgets of a playground."""

from __future__ import annotations

import base64
from collections.abc import Callable
from functools import partial
from html import escape
from typing import Any, Literal

import ipywidgets as widgets

from dynakv._common.arguments import encode_key
from dynakv._common.exceptions import DynakvError
from dynakv.viz._network import network
from dynakv.viz._replicas import replicas_figure
from dynakv.viz._ring import ring
from dynakv.viz._scenario import SIDES, Scenario, Side
from dynakv.viz._style import WIDTH
from dynakv.viz._svg import clean
from dynakv.viz._timeline import timeline
from dynakv.viz._versions import versions

_LOG_LINES = 5
_LINE_MAX = 300
_STEPS_S = (0.1, 1, 10)
# Together they fit a notebook in a window of 1440 pixels, beside the file browser.
_CONTROLS_WIDTH, _REPLICAS_WIDTH = 530, 460


def _text(text: str) -> str:
    return escape(clean(text if len(text) <= _LINE_MAX else text[:_LINE_MAX] + "…"))


def _row(title: str, *children: Any) -> Any:
    heading = widgets.HTML(f"<b>{title}</b>", layout={"width": "92px"})
    return widgets.HBox([heading, *children], layout={"flex_flow": "row wrap"})


def _narrow(kind: Any, description: str, width: int, **options: Any) -> Any:
    style, layout = {"description_width": "initial"}, {"width": f"{width}px"}
    return kind(description=description, style=style, layout=layout, **options)


class Controls:
    """Turns clicks into the actions of a scenario, and draws its state."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario, self._sim = scenario, scenario.sim
        self._is_acting = False
        self._problem = ""
        self._drawn_ring: object = None
        self._power: list[Any] = []
        self._on_right: list[Any] = []
        self._nodes, self._sides = widgets.HBox(), widgets.HBox()
        self._nodes.layout.flex_flow = self._sides.layout.flex_flow = "row wrap"
        self._key = _narrow(widgets.Text, "key", 130, value=scenario.key, continuous_update=False)
        self._key.observe(lambda _: self._act(lambda: None), "value")
        self._r, self._w = self._quorum("r"), self._quorum("w")
        self._cut = self._button("Cut", self._cut_network)
        self._heal = self._button("Heal", scenario.heal)
        self._status = widgets.HTML()
        # Figures wrap instead of shrinking, which would make their labels too small to read.
        self._network, self._ring, self._replicas = (
            widgets.HTML(layout={"flex": f"0 0 {width}px"})
            for width in (WIDTH, WIDTH, _REPLICAS_WIDTH)
        )
        self._details = widgets.Accordion(
            [widgets.HTML() for _ in range(3)], titles=("Versions", "Timeline", "Export as a test")
        )
        self._details.observe(lambda _: self.follow(), "selected_index")
        steps = (self._button(f"+{s:g} s", partial(scenario.advance, s)) for s in _STEPS_S)
        controls = widgets.VBox(
            [
                _row("Nodes", self._nodes, self._button("Add a node", scenario.add_node)),
                _row("On the right", self._sides, self._cut, self._heal),
                _row("Requests", self._key, self._r, self._w),
                *(self._client_row(side) for side in SIDES),
                _row("Time", *steps),
                self._status,
            ],
            layout={"flex": f"1 1 {_CONTROLS_WIDTH}px", "max_width": f"{WIDTH}px"},
        )
        rows = (
            [controls, self._replicas.add_class("dynakv-replicas")],
            [self._network, self._ring],
        )
        self.root = widgets.VBox(
            [*(widgets.HBox(row, layout={"flex_flow": "row wrap"}) for row in rows), self._details]
        ).add_class("dynakv-playground")
        self.follow()

    def _quorum(self, name: Literal["r", "w"]) -> Any:
        properties = self._sim.layout.properties(self._scenario.bucket.encode())
        sizes = [(str(size), size) for size in range(1, properties["n"] + 1)]
        options = [(f"default ({properties[name]})", 0), *sizes]
        return _narrow(widgets.Dropdown, name.upper(), 135, options=options)

    def _client_row(self, side: Side) -> Any:
        scenario, r, w = self._scenario, self._r, self._w
        value = _narrow(widgets.Text, "value", 130, value="milk" if side == "left" else "eggs")
        actions: dict[str, Callable[[], object]] = {
            "Put": lambda: scenario.put(value.value, side=side, w=w.value or None),
            "Get": lambda: scenario.get(side=side, r=r.value or None),
            "Delete": lambda: scenario.delete(side=side, w=w.value or None),
            "Merge siblings": lambda: scenario.merge(
                side=side, r=r.value or None, w=w.value or None
            ),
        }
        buttons = (self._button(name, action) for name, action in actions.items())
        return _row(f"{side.capitalize()} client", value, *buttons).add_class(f"dynakv-{side}")

    def _button(self, description: str, action: Callable[[], object]) -> Any:
        button = widgets.Button(description=description, layout={"width": "auto"})
        button.on_click(lambda _: self._act(action))
        return button

    def _act(self, action: Callable[[], object]) -> None:
        """Draw once, after all steps of the action."""
        self._is_acting, self._problem = True, ""
        try:
            encode_key(self._key.value)
            self._scenario.key = self._key.value
            action()
        except DynakvError as error:
            self._problem = error.message
        finally:
            self._is_acting = False
        self._draw()

    def _toggle_power(self, index: int) -> None:
        is_down = self._sim.nodes[index].state == "down"
        (self._scenario.restart if is_down else self._scenario.kill)(index)

    def _cut_network(self) -> None:
        self._scenario.cut(index for index, box in enumerate(self._on_right) if box.value)

    def follow(self) -> None:
        """Show the state after a call from code."""
        if self._is_acting:
            return
        if self._key.value != self._scenario.key:
            self._key.value = self._scenario.key  # its observer draws
        else:
            self._draw()

    def _draw(self) -> None:
        scenario, sim = self._scenario, self._sim
        self._draw_nodes()
        self._network.value = network(scenario)
        key = encode_key(scenario.key)
        self._replicas.value = replicas_figure(sim, key, scenario.bucket, _REPLICAS_WIDTH).svg()
        states = [node.state for node in sim.nodes]
        if self._drawn_ring != (shown := (sim.layout.version, scenario.key, states)):
            self._drawn_ring = shown
            self._ring.value = ring(sim, bucket=scenario.bucket, keys=[scenario.key]).svg()
        if (index := self._details.selected_index) is not None:
            draw = (self._versions, self._timeline, self._export)[index]
            self._details.children[index].value = draw()
        self._status.value = self._status_html()

    def _draw_nodes(self) -> None:
        nodes, right = self._sim.nodes, self._scenario.right
        is_first = not self._power
        for node in nodes[len(self._power) :]:
            self._power.append(self._button("", partial(self._toggle_power, node.index)))
            is_right = is_first and 2 * node.index >= len(nodes)
            self._on_right.append(_narrow(widgets.Checkbox, node.name, 60, value=is_right))
        for node, power, box in zip(nodes, self._power, self._on_right, strict=True):
            is_down = node.state == "down"
            power.description = f"{'Restart' if is_down else 'Kill'} {node.name}"
            power.button_style = "danger" if is_down else ""
            box.indent, box.disabled = False, right is not None
            if right is not None:
                box.value = node.index in right
        self._nodes.children, self._sides.children = tuple(self._power), tuple(self._on_right)
        self._cut.disabled, self._heal.disabled = right is not None, right is None

    def _status_html(self) -> str:
        log = self._scenario.log
        first = max(0, len(log) - _LOG_LINES)
        items = "".join(f"<li>{_text(line)}</li>" for line in log[first:])
        return (
            f'<div class="dynakv-status" style="line-height:1.5;min-height:10em">'
            f"<b>{self._sim.now:.2f} virtual seconds.</b> "
            f'<span role="alert" style="color:#D55E00">{_text(self._problem)}</span>'
            f'<ol start="{first + 1}" style="margin:0">{items}</ol></div>'
        )

    def _versions(self) -> str:
        return versions(self._scenario.recorder, self._scenario.key).svg()

    def _timeline(self) -> str:
        return timeline(self._sim, self._scenario.recorder).svg()

    def _export(self) -> str:
        try:
            source = self._scenario.export()
        except DynakvError as error:
            return _text(error.message)
        link = "data:text/x-python;base64," + base64.b64encode(source.encode()).decode()
        return (
            f'<a download="test_playground.py" href="{link}"><u>Download test_playground.py</u></a>'
            f'<pre class="dynakv-export" style="line-height:1.4">{escape(source)}</pre>'
        )
