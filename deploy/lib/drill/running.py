"""The part of a running drill that the modules of single faults use. `own.Cluster` provides it."""

import argparse
from collections.abc import Callable
from typing import Any, Protocol, TypeVar

import hosts
import pika
from load import Load

Found = TypeVar("Found")


class Drill(Protocol):
    cluster: hosts.Cluster
    load: Load
    nodes: list[str]
    options: argparse.Namespace

    def dial(self, name: str) -> pika.BlockingConnection:
        """Connects to the node of a host."""

    def ask(self, *words: str, on: str = "") -> Any:
        """The answer of rabbitmqctl in JSON."""

    def until(self, probe: Callable[[], Found], trouble: str, timeout: float = 90) -> Found:
        """Polls until `probe` returns a true value, and returns it."""
