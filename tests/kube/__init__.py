"""A Kubernetes control plane on loopback, for tests/py/server/test_kubernetes.py."""
