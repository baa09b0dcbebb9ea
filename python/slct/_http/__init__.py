"""Requests to the nodes: settings, failover and the transport."""
