"""`warren perf` counts a message as lost only if the broker has lost it."""

import contextlib
import json
import select
import socket
import socketserver
import threading

from harness import case, eq, has
from test_perf_protocols import OURS, counts, perf

CONSUME_OK, DELIVER = b"\0\x3c\0\x15\x01c", b"\0\x3c\0\x3c\x01c"  # with the tool's consumer tag


def uri_of(vhost, port):
    return f"amqp://guest:guest@127.0.0.1:{port}/{vhost}"


def relay(env, forward):
    """Returns a port. `forward` gets the node's unsent bytes, and returns those to send, or None to wait."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            held = b""
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", env.node.port)) as node:
                while some := (source := select.select([self.request, node], [], [])[0][0]).recv(1 << 16):
                    if source is not node:
                        node.sendall(some)
                    elif (due := forward(held := held + some)) is not None:
                        self.request.sendall(due)
                        held = b""

    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    env.undo(lambda: (server.shutdown(), server.server_close()))
    return server.server_address[1]


def failure_of(done):
    result = json.loads(done.stdout)
    eq((done.returncode, result["lost"]), (70, 0))
    return result["failure"]


@case(**OURS)
def test_perf_takes_deliveries_that_arrive_together_with_consume_ok(env):
    port = relay(env, lambda held: None if CONSUME_OK in held and DELIVER not in held else held)
    uri = uri_of(env.vhost(), port)
    eq(counts(perf(env.node, uri, "-C 3 -c 3 -q 1 --drain")), (3, 3))
    eq(counts(perf(env.node, uri, "-C 3 -c 3 -y 0 --keep")), (3, 0))
    eq(counts(perf(env.node, uri, "-C 3 -c 3 -q 1")), (3, 6), "with the messages of the earlier run")


@case(table={"acks_rarer_than_the_prefetch": ("-q 2 -A 5", (10, 10)),
             "queue_without_consumer": ("--queues 3 -x 3 -y 2", (30, 20)),
             "fanout_with_fewer_consumers": ("--fanout 3 -y 2", (10, 20)),
             "drained_stream": ("--queue-type stream --durable -q 5 -y 2 --drain", (10, 20))}, **OURS)
def test_perf_expects_the_deliveries_that_its_options_allow(env, row):
    words, wanted = row
    eq(counts(perf(env.node, uri_of(env.vhost(), env.node.port), f"-C 10 -c 10 {words}")), wanted)


@case(**OURS)
def test_perf_does_not_count_waiting_messages_as_lost(env):
    def withhold(held):
        return held[:held.index(DELIVER) - 7] if DELIVER in held else held

    done = perf(env.node, uri_of(env.vhost(), relay(env, withhold)), "-C 5 -c 5 -q 1 --drain --wait 0.1")
    has(failure_of(done), "queue 'perf' still has")
    words = "-C 5 -c 5 -q 1 --drain --wait 0.1 --queue-type stream --durable --stream-offset next"
    has(failure_of(perf(env.node, uri_of(env.vhost(), env.node.port), words)), "5 messages at the beginning")


@case(**OURS)
def test_perf_counts_no_loss_when_its_connection_breaks(env):
    def cut(held):
        if DELIVER in held:
            raise ConnectionAbortedError
        return held

    has(failure_of(perf(env.node, uri_of(env.vhost(), relay(env, cut)), "-C 5 -c 5")), "closed")


@case(**OURS)
def test_perf_counts_confirmed_messages_that_reach_no_queue_as_lost(env):
    done = perf(env.node, uri_of(env.vhost(), env.node.port), "-C 5 -c 5 -k nowhere --wait 0.1")
    eq((done.returncode, json.loads(done.stdout)["lost"]), (70, 5))
