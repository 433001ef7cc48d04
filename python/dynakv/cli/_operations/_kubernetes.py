"""A cluster on Kubernetes: its StatefulSet, its volumes, and the resource that holds its count."""

from __future__ import annotations

import os
from collections.abc import Callable
from http import HTTPStatus
from typing import Any

import urllib3
from kubernetes import client, config

from dynakv import ConfigError
from dynakv.scaling import Platform, Progress

API_ERRORS = (client.ApiException, urllib3.exceptions.HTTPError)
_GROUP, _VERSION, _PLURAL = "scaling.dynakv.internal", "v1", "dynakvclusters"
_TIMEOUT_S = 10
_POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"


def describe_error(error: Exception) -> str:
    """Return one of `API_ERRORS` in one line."""
    return " ".join(str(getattr(error, "body", None) or error).split())


def _call(method: Callable[..., Any], *arguments: object, **options: object) -> Any:
    return method(*arguments, **options, _request_timeout=_TIMEOUT_S)


def _if_found(method: Callable[..., Any], *arguments: object, **options: object) -> Any:
    try:
        return _call(method, *arguments, **options)
    except client.ApiException as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return None


class KubernetesPlatform(Platform):
    """Runs the nodes as pods. The resource and the StatefulSet have the same name.

    A volume's mark is its UID in the resource's status, so a new claim of that name has none.
    """

    def __init__(self, namespace: str, name: str) -> None:
        try:
            if "KUBECONFIG" in os.environ:
                config.load_kube_config(os.environ["KUBECONFIG"])
            else:
                config.load_incluster_config()
        except config.ConfigException as error:
            raise ConfigError(f"run the controller in a pod, or set KUBECONFIG: {error}") from None
        self.prefix = f"{name}-"
        self._name, self._namespace = name, namespace
        self._resource = (_GROUP, _VERSION, namespace, _PLURAL, name)
        self._apps, self._core = client.AppsV1Api(), client.CoreV1Api()
        self._custom, self._policy = client.CustomObjectsApi(), client.PolicyV1Api()
        self._status: dict[str, Any] = {}
        self._generation = 0

    def read_desired_count(self) -> int:
        """Read the resource. Call this before each step."""
        resource = _call(self._custom.get_namespaced_custom_object, *self._resource)
        self._status = resource.get("status", {})
        self._generation = resource["metadata"]["generation"]
        return int(resource["spec"]["replicas"])

    def report(self, progress: Progress, *, suspends_autoscaler: bool) -> None:
        """Update the status. Without a selector, a HorizontalPodAutoscaler keeps the count."""
        self._update_status(
            replicas=progress.members or self._status.get("replicas", 0),
            state=progress.state,
            message=progress.message,
            selector="" if suspends_autoscaler else f"app={self._name}",
            observedGeneration=self._generation,
        )

    def protect_members(self, count: int) -> None:
        """Let evictions stop one member at a time, whatever the state of the spares."""
        place = self._name, self._namespace
        budget = _if_found(self._policy.read_namespaced_pod_disruption_budget, *place)
        if budget is None:
            return
        spec = budget.spec
        pods = [f"{self.prefix}{number}" for number in range(count)]
        expressions = spec.selector and spec.selector.match_expressions
        selected = [each.values for each in expressions or ()]
        if (spec.min_available, selected) != (count - 1, [pods]):
            members = {"key": _POD_NAME_LABEL, "operator": "In", "values": pods}
            selector = {"matchLabels": {"app": self._name}, "matchExpressions": [members]}
            change = {"spec": {"minAvailable": count - 1, "selector": selector}}
            _call(self._policy.patch_namespaced_pod_disruption_budget, *place, change)

    def node_count(self) -> int:
        scale = _call(self._apps.read_namespaced_stateful_set_scale, self._name, self._namespace)
        return int(scale.spec.replicas or 0)

    def set_node_count(self, count: int) -> None:
        change = {"spec": {"replicas": count}}
        _call(self._apps.patch_namespaced_stateful_set_scale, self._name, self._namespace, change)

    def is_stopped(self, number: int) -> bool:
        pod = f"{self.prefix}{number}"
        return _if_found(self._core.read_namespaced_pod, pod, self._namespace) is None

    def mark_volume(self, number: int, *, marked: bool) -> None:
        uid = self._claim_uid(number) if marked else ""
        self._update_status(markedVolumes={**self._marks(), self._claim(number): uid})

    def has_marked_volume(self, number: int) -> bool:
        marked = self._marks().get(self._claim(number))
        return marked is not None and marked == self._claim_uid(number)

    def _marks(self) -> dict[str, str]:
        return dict(self._status.get("markedVolumes", {}))

    def _claim(self, number: int) -> str:
        return f"data-{self.prefix}{number}"

    def _claim_uid(self, number: int) -> str | None:
        read = self._core.read_namespaced_persistent_volume_claim
        claim = _if_found(read, self._claim(number), self._namespace)
        return None if claim is None else str(claim.metadata.uid)

    def _update_status(self, **fields: object) -> None:
        if self._status | fields != self._status:
            patch = self._custom.patch_namespaced_custom_object_status
            self._status = _call(patch, *self._resource, {"status": fields})["status"]
