"""How requests reach the management API: chunks, large bodies, HTTP/1.0 (RFC 9112)."""

import email.utils
import http.client
import json
import socket
import time

from harness import case, eq, has, until
from test_http import KEY
from test_http_tools import get_or_none

LOGIN = f"Host: a\r\nAuthorization: {KEY}\r\n"
CHUNKED = "Transfer-Encoding: chunked\r\n"


def _connect(env, node=None):
    link = socket.create_connection(("127.0.0.1", (node or env.node).http_port), timeout=60)
    env.undo(link.close)
    return link


def _answer(link):
    answer = http.client.HTTPResponse(link)
    answer.begin()
    answer.text = answer.read().decode()
    return answer


def _exchange(env, request, node=None):
    """Sends the whole request before it reads, as most clients do."""
    link = _connect(env, node)
    link.sendall(request.encode())
    return _answer(link)


def _chunks(body, size=4000):
    pieces = [body[at:at + size] for at in range(0, len(body), size)]
    return "".join(f"{len(piece):x}\r\n{piece}\r\n" for piece in pieces) + "0\r\n\r\n"


@case()
def test_many_small_chunked_requests_at_once(env):
    vhost, links = env.vhost(), [_connect(env) for _ in range(12)]
    for number, link in enumerate(links):
        head = f"PUT /api/queues/{vhost}/q{number} HTTP/1.1\r\n{LOGIN}{CHUNKED}\r\n"
        link.sendall((head + "1\r\n{\r\n").encode())
    eq(env.http("GET", "/api/whoami")[0], 200)
    for link in links:
        link.sendall(_chunks('"durable":false}').encode())
    eq([_answer(link).status for link in links], [201] * len(links))


@case()
def test_a_login_may_come_in_chunks(env):
    form = "Content-Type: application/x-www-form-urlencoded\r\n"
    head = f"POST /api/login HTTP/1.1\r\nHost: a\r\n{form}{CHUNKED}\r\n"
    eq(_exchange(env, head + _chunks("username=guest&password=guest", 7)).status, 200)


@case(oracle=False, reason="the limit for clients without a login is our own")
def test_a_growing_chunked_body_needs_a_login(env):
    body = _chunks("{" + " " * 300_000 + "}")
    head = "POST /api/definitions HTTP/1.1\r\n"
    eq(_exchange(env, f"{head}{LOGIN}{CHUNKED}\r\n{body}").status, 204)
    unfinished = body[:-5]
    eq(_exchange(env, f"{head}Host: a\r\n{CHUNKED}\r\n{unfinished}").status, 401)
    eq(_exchange(env, f"{head}Host: a\r\n{CHUNKED}\r\n1;{'x' * 100_000}").status, 431)


@case(node="own", oracle=False, reason="3.10 has no such setting")
def test_the_limit_of_a_body_is_a_setting(env):
    node = env.suite.nodes.make(env.name("body"), plugins=("rabbitmq_management",),
                                config="management.http.max_body_size = 11000000\n").start()
    env.undo(node.stop)
    until(lambda: get_or_none(node, "/api/whoami"), "the API")

    def post(size, login=LOGIN):
        return _exchange(env, f"POST /api/definitions HTTP/1.1\r\n{login}Content-Length: {size}\r\n\r\n"
                              "{}" + " " * (size - 2), node)
    eq(post(11_000_000).status, 204)
    refused = post(11_000_001)
    eq(refused.status, 413)
    has(json.loads(refused.text)["reason"], "11000000 bytes (management.http.max_body_size)")
    eq(post(9_000_000, "Host: a\r\n").status, 401)


@case()
def test_http_1_0_is_told_that_the_connection_stays(env):
    link = _connect(env)
    for _ in range(2):
        link.sendall(f"GET /api/whoami HTTP/1.0\r\n{LOGIN}Connection: keep-alive\r\n\r\n".encode())
        eq(_answer(link).getheader("connection"), "keep-alive")


@case()
def test_answers_have_a_date(env):
    before = int(time.time())
    date = _exchange(env, f"GET /api/whoami HTTP/1.1\r\n{LOGIN}\r\n").getheader("date")
    seconds = email.utils.parsedate_to_datetime(date).timestamp()
    eq(date, email.utils.formatdate(seconds, usegmt=True))
    eq(before - 2 <= seconds <= time.time() + 2, True, date)


@case()
def test_empty_lines_before_a_request_are_skipped(env):
    eq(_exchange(env, f"\r\n\r\nGET /api/whoami HTTP/1.1\r\n{LOGIN}\r\n").status, 200)


@case(table={"no-chunks": ("gzip", 400), "two": ("gzip, chunked", 501)},
      oracle=False, reason="3.10 answers both with 400")
def test_other_transfer_codings_are_refused(env, row):
    coding, status = row
    path = "/api/vhosts/" + env.name("v")
    request = f"PUT {path} HTTP/1.1\r\n{LOGIN}Transfer-Encoding: {coding}\r\n\r\n{_chunks('{}')}"
    eq(_exchange(env, request).status, status)
    eq(env.http("GET", path)[0], 404)
