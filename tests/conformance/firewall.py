"""A relay on loopback that can forget its open connections, as a firewall does when it loses its state."""

import contextlib
import select
import socket
import threading

from harness import until
from node import free_port


class Firewall:
    """Passes each connection to `port` on to `target_port`."""

    def __init__(self, target_port):
        self.target_port, self.port, self.losses, self.open = target_port, free_port(), 0, set()
        self._listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self._accept, daemon=True).start()

    def lose_connections(self):
        """The clients of the open connections receive nothing more, not even an end. New ones are served."""
        until(lambda: self.open, f"a connection to port {self.target_port}")
        self.losses += 1

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with contextlib.suppress(OSError), self._listener:
            while True:
                client = self._listener.accept()[0]
                threading.Thread(target=self._serve, args=(client, self.losses), daemon=True).start()

    def _serve(self, client, losses):
        self.open.add(client)
        with contextlib.suppress(OSError), client:
            with socket.create_connection(("127.0.0.1", self.target_port)) as server:
                self._relay(client, server, losses)
            while self.losses != losses and client.recv(65536):
                pass
        self.open.discard(client)

    def _relay(self, client, server, losses):
        while True:
            ready = select.select([client, server], [], [], 0.1)[0]
            if self.losses != losses:
                return
            for source in ready:
                if not (data := source.recv(65536)):
                    return
                (server if source is client else client).sendall(data)
