"""Starts the node for migration.mjs. A second node plays the old broker."""

import contextlib

import pika

import node


@contextlib.contextmanager
def running(folder):
    old, new = (node.Node("warren", name, folder, plugins=("rabbitmq_management",))
                for name in ("old", "new"))
    with contextlib.ExitStack() as stack:
        for broker in (old, new):
            stack.callback(broker.start().stop)
        address = pika.ConnectionParameters("127.0.0.1", old.port, heartbeat=0)
        channel = stack.enter_context(pika.BlockingConnection(address)).channel()
        for queue in ("orders", "invoices") * 3:
            channel.queue_declare(queue, durable=True)
            channel.basic_publish("", queue, b"m")
        channel.basic_qos(prefetch_count=1)
        channel.basic_consume("invoices", lambda *_: None)
        new.ctl("migrate", "start", f"guest@127.0.0.1:{old.http_port}", stdin="guest")
        yield new, old
