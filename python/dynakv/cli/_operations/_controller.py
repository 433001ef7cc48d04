"""controller: scales a cluster on Kubernetes."""

from __future__ import annotations

from contextlib import ExitStack
from typing import Annotated

import typer

import dynakv
from dynakv._common.clock import monotonic
from dynakv.cli._shared._connecting import connect
from dynakv.cli._shared._errors import reports_errors
from dynakv.cli._shared._options import At
from dynakv.cli._shared._output import say
from dynakv.cli._shared._service import told_to_stop
from dynakv.scaling import Controller, Platform, Progress

__all__ = ["controller"]

_STEP_INTERVAL_S = 1.0


class _ConnectingController:
    """Starts the initial members and connects to them before its first step."""

    def __init__(self, stack: ExitStack, platform: Platform, at: str, initial_count: int) -> None:
        self._stack, self._platform, self._at = stack, platform, at
        self._initial_count = initial_count
        self._controller: Controller | None = None

    def step(self, desired: int) -> Progress:
        if self._controller is None:
            if self._platform.node_count() < self._initial_count:
                self._platform.set_node_count(self._initial_count)
            try:
                client = self._stack.enter_context(connect(self._at))
            except dynakv.ConfigError:
                raise
            except dynakv.DynakvError as error:
                return Progress("waiting", f"cannot connect to the cluster: {error.message}", 0)
            self._controller = Controller(client.admin, self._platform)
        return self._controller.step(desired)


@reports_errors
def controller(
    *,
    name: Annotated[
        str, typer.Option(help="Name of the DynaKVCluster and its StatefulSet.")
    ] = "dynakv",
    namespace: Annotated[str, typer.Option(help="Their namespace.")] = "dynakv",
    initial_members: Annotated[
        int, typer.Option(metavar="N", min=1, help="Number of nodes that form the cluster.")
    ] = 3,
    cooldown: Annotated[
        float,
        typer.Option(
            metavar="SECONDS",
            min=0,
            help="Time after a move for which an autoscaler stays suspended.",
        ),
    ] = 120,
    at: At = "127.0.0.1:7400",
) -> None:
    """Make the members of a cluster on Kubernetes match the count in its DynaKVCluster resource.

    It runs until Ctrl-C or SIGTERM, in a pod or with KUBECONFIG, and needs the extra kubernetes.
    """
    try:
        from dynakv.cli._operations._kubernetes import (
            API_ERRORS,
            KubernetesPlatform,
            describe_error,
        )
    except ModuleNotFoundError as error:
        raise dynakv.ConfigError(
            f"the controller needs {error.name}: pip install 'dynakv[kubernetes]'"
        ) from None
    platform = KubernetesPlatform(namespace, name)
    # A move may have ended just before this start.
    moved_at, last_line = monotonic(), ""
    with told_to_stop() as stop, ExitStack() as stack:
        steps = _ConnectingController(stack, platform, at, initial_members)
        while not stop.wait(_STEP_INTERVAL_S):
            try:
                progress = steps.step(platform.read_desired_count())
                if progress.members:
                    platform.protect_members(progress.members)
                now = monotonic()
                moved_at = now if progress.is_copying else moved_at
                platform.report(progress, suspends_autoscaler=now - moved_at <= cooldown)
                line = f"{progress.state}: {progress.message}"
            except API_ERRORS as error:
                line = f"a request to Kubernetes failed: {describe_error(error)}"
            if line != last_line:
                say(last_line := line)
