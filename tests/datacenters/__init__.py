"""Real nodes on hosts in network namespaces, in two datacenters with an emulated link."""
