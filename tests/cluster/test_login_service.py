"""A login service moves to another address under the same name."""

import contextlib
import http.server
import socket
import socketserver
import threading

import pika

from harness import case, eq, until

PORT = 8099
CONF = "auth_backends.1 = http\nauth_http.request_timeout = 600000\n" + "".join(
    f"auth_http.{kind}_path = http://logins:{PORT}/{kind}\n"
    for kind in ("user", "vhost", "resource", "topic"))


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.server.links.add(self.connection)
        self.server.speaks.wait()
        self.send_response(self.server.status)
        self.send_header("Content-Length", len(self.server.word))
        self.end_headers()
        self.wfile.write(self.server.word)

    def log_message(self, *_):
        pass


class Binds(socketserver.StreamRequestHandler):
    """Answers each short request of LDAP as a bind: with success or with invalidCredentials."""

    def handle(self):
        self.server.links.add(self.connection)
        while head := self.rfile.read(2):
            message_id = self.rfile.read(head[1])[:3]
            code = 0 if self.server.word == b"allow" else 49
            self.wfile.write(b"\x30\x0c" + message_id + bytes([0x61, 7, 10, 1, code, 4, 0, 4, 0]))


class Service(http.server.ThreadingHTTPServer):
    """It takes the name `logins` over, and allows everything until the test changes it."""

    def __init__(self, bed, address, handler=Handler):
        with bed["n1"].network():
            super().__init__((address, PORT), handler)
        self.status, self.word, self.speaks, self.links = 200, b"allow", threading.Event(), set()
        self.speaks.set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        bed.on_end(self.stop)
        bed.shell("n1", f"others=$(grep -v logins /etc/hosts); "
                        f"printf '%s\\n' \"$others\" '{address} logins' > /etc/hosts")

    def handle_error(self, *_):
        """The node may have given up on a request."""

    def stop(self):
        self.shutdown()
        self.server_close()
        for link in list(self.links):
            with contextlib.suppress(OSError):
                link.shutdown(socket.SHUT_RDWR)
        self.speaks.set()


def check_move(bed, handler, leave):
    def logs_in():
        try:
            bed.connect("n1", credentials=pika.PlainCredentials("shop", "pw"), stack_timeout=3).close()
        except Exception:  # pika has no common class for a failed handshake
            return False
        return True

    former = Service(bed, "127.0.0.2", handler)
    until(logs_in, "a login at the first address")
    leave(former)
    present = Service(bed, "127.0.0.3", handler)
    # libcurl would keep the former address for a minute, and a connection that answers for ever.
    until(logs_in, "a login at the new address", 45, pause=0.5)
    eq(bool(present.links), True)


def deny(service):
    service.word = b"deny"


@case(1, conf=CONF, oracle=False, weight=8, table={
    "refuses": Service.stop,
    "fails": lambda former: setattr(former, "status", 503),
    "is-silent": lambda former: former.speaks.clear(),
    "denies": deny})
def test_logins_follow_a_service_whose_former_address(bed, leave):
    check_move(bed, Handler, leave)


@case(1, oracle=False, weight=8, table={"refuses": Service.stop, "denies": deny},
      conf=f"auth_backends.1 = ldap\nauth_ldap.servers.1 = logins\nauth_ldap.port = {PORT}\n"
           "auth_ldap.connection_pool_size = 1\n")
def test_logins_follow_a_directory_whose_former_address(bed, leave):
    check_move(bed, Binds, leave)
