"""A relay that takes the inter-node port of a test's host, and passes each connection to another host."""

import contextlib
import select
import socket
import ssl
import threading

PORT = 25672
TLS_HANDSHAKE = b"\x16"


class Relay:
    """`mode` is "passes", "blocks TLS", or "decrypts" with the certificate in the folder `keys`.

    `seen` holds all that the relay could read. The relay does not know the cookie.
    """

    def __init__(self, bed, host, target, mode, keys):
        self.target, self.mode, self.keys, self.seen = bed[target], mode, keys, bytearray()
        with bed[host].network():
            self.listener = socket.create_server(("", PORT))
        bed.on_end(lambda: self.listener.shutdown(socket.SHUT_RDWR))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError), self.listener:
            while True:
                threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def wrap(self, link, serves):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if serves else ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.set_alpn_protocols(["h2"])
        context.load_cert_chain(self.keys / "host.pem", self.keys / "host.key")
        return context.wrap_socket(link, server_side=serves)

    def serve(self, caller):
        with contextlib.suppress(OSError), contextlib.ExitStack() as links:
            links.enter_context(caller)
            is_tls = caller.recv(1, socket.MSG_PEEK) == TLS_HANDSHAKE
            if is_tls and self.mode == "blocks TLS":
                return
            with self.target.network():
                node = links.enter_context(socket.create_connection(("127.0.0.1", PORT)))
            if is_tls and self.mode == "decrypts":
                caller = links.enter_context(self.wrap(caller, serves=True))
                node = links.enter_context(self.wrap(node, serves=False))
            self.copy({caller: node, node: caller})

    def copy(self, other_end):
        for link in other_end:
            link.setblocking(False)
        while True:
            for link in select.select(list(other_end), [], [])[0]:
                with contextlib.suppress(ssl.SSLWantReadError):
                    if not (data := link.recv(1 << 16)):
                        return
                    self.seen += data
                    other_end[link].sendall(data)
