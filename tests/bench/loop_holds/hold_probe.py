"""Measures the CPU time that a node's event loop uses while a trivial request waits."""

import contextlib
import multiprocessing
import pathlib
import select
import time

from bulk_client import BulkClient, request


class HoldProbe:
    """Create it before the other clients, because its process would keep their sockets open."""

    def __init__(self, pid: int, port: int, stack: contextlib.ExitStack) -> None:
        self.statistics = pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat")
        self.longest_ms = multiprocessing.RawValue("d")
        self.process = multiprocessing.get_context("fork").Process(target=self._ask, args=(port,))
        self.process.start()
        stack.callback(self.process.kill)

    def cpu_ms(self) -> float:
        return int(self.statistics.read_text().split()[0]) / 1e6

    def is_runnable(self) -> bool:
        return self.statistics.with_name("stat").read_text().rsplit(")", 1)[1].split()[0] != "S"

    def _ask(self, port: int) -> None:
        client, question = BulkClient.connect(port)[0], request("basic.qos")
        answer = select.poll()
        answer.register(client.socket, select.POLLIN)
        while True:
            time.sleep(0.005)
            client.socket.sendall(question)
            began = now = self.cpu_ms()
            while not answer.poll(0):  # Only a reading from before the answer counts.
                self.longest_ms.value = max(self.longest_ms.value, now - began)
                answer.poll(2)
                now = self.cpu_ms()
            client.receive()
