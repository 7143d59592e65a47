"""A small web service on loopback that a node asks: an HTTP authentication backend, or a source of files."""

import collections
import http.server
import ssl
import threading
import urllib.parse

from node import free_port

Request = collections.namedtuple("Request", "method path fields headers")


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def setup(self):
        super().setup()
        self.server.service.connections.append(self.connection)

    def do_GET(self):
        self._serve(urllib.parse.urlsplit(self.path).query)

    def do_POST(self):
        self._serve(self.rfile.read(int(self.headers["Content-Length"])).decode())

    def _serve(self, form):
        fields = dict(urllib.parse.parse_qsl(form, keep_blank_values=True))
        request = Request(self.command, urllib.parse.urlsplit(self.path).path, fields, self.headers)
        self.server.service.asked.append(request)
        answer = self.server.service.answer(request)
        status, body, *headers = (200, answer) if isinstance(answer, (str, bytes)) else answer
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, value in [("Content-Length", len(body)), *headers]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 512

    def handle_error(self, *_):
        """A node may give up on a request, or refuse the certificate."""


class WebService:
    """`answer(request)` returns a body, or a status, a body and pairs of headers. It may block.

    `certificate` is the path of the service's key and certificate, without a suffix.
    With `client_ca`, clients must show a certificate."""

    def __init__(self, answer, certificate=None, client_ca=None):
        self.answer, self.asked, self.port = answer, [], free_port()
        self.connections = []
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}"
        self._server = _Server(("127.0.0.1", self.port), _Handler)
        self._server.service = self
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
            if client_ca:
                context.load_verify_locations(client_ca)
                context.verify_mode = ssl.CERT_REQUIRED
            self._server.socket = context.wrap_socket(self._server.socket, server_side=True,
                                                      do_handshake_on_connect=False)
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        """Accepts no further connections."""
        self._server.shutdown()
        self._server.server_close()

    def auth_settings(self):
        """The settings that make this service the HTTP backend, with the paths /user and so on."""
        return "".join(f"auth_http.{kind}_path = {self.url}/{kind}\n"
                       for kind in ("user", "vhost", "resource", "topic"))
