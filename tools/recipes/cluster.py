"""Chooses the protocol of the recipes. For gRPC, import from `over_grpc` instead."""

from over_http import events, execute

__all__ = ["events", "execute"]
