"""A web service on loopback that speaks only HTTP/2 over TLS."""

import contextlib
import socket
import ssl
import threading
import urllib.parse

from auth_server import Request
from node import free_port


class Http2Service:
    """`answer` and `certificate` are those of a `WebService`. Each answer must fit into one frame."""

    def __init__(self, answer, certificate):
        self.answer, self.port = answer, free_port()
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
        self._tls.set_alpn_protocols(["h2"])
        self._listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with contextlib.suppress(OSError), self._listener:
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, plain):
        # Other suites import this folder's tests, and do not have the package.
        from h2 import config, connection, events

        session = connection.H2Connection(config.H2Configuration(client_side=False, header_encoding="utf-8"))
        session.initiate_connection()
        headers, bodies = {}, {}
        with contextlib.suppress(OSError), self._tls.wrap_socket(plain, server_side=True) as link:
            while data := link.recv(65536):
                for event in session.receive_data(data):
                    if isinstance(event, events.RequestReceived):
                        headers[event.stream_id], bodies[event.stream_id] = dict(event.headers), b""
                    elif isinstance(event, events.DataReceived):
                        bodies[event.stream_id] += event.data
                    elif isinstance(event, events.StreamEnded):
                        self._respond(session, event.stream_id, headers.pop(event.stream_id),
                                      bodies.pop(event.stream_id))
                link.sendall(session.data_to_send())

    def _respond(self, session, stream, headers, form):
        target = urllib.parse.urlsplit(headers[":path"])
        fields = dict(urllib.parse.parse_qsl(form.decode() or target.query))
        answer = self.answer(Request(headers[":method"], target.path, fields, headers))
        status, body, *_ = (200, answer) if isinstance(answer, str) else answer
        session.send_headers(stream, [(":status", str(status))])
        session.send_data(stream, body.encode(), end_stream=True)
