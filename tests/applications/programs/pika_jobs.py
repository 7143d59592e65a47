"""A work queue as a newcomer writes it with Pika: one connection per job, and no recovery in the worker."""

import os
import sys
import time

import pika


def open_channel():
    nodes = [pika.ConnectionParameters(node, virtual_host=os.environ["VHOST"])
             for node in os.environ["NODES"].split(",")]
    channel = pika.BlockingConnection(nodes).channel()
    channel.queue_declare("jobs", durable=True)
    return channel


def work(channel, method, _properties, body):
    time.sleep(0.1)
    print("done", body.decode(), flush=True)
    channel.basic_ack(method.delivery_tag)


if sys.argv[1] == "work":
    consumer = open_channel()
    consumer.basic_qos(prefetch_count=1)
    consumer.basic_consume("jobs", work)
    consumer.start_consuming()
else:
    for job in map(str.strip, sys.stdin):
        try:
            publisher = open_channel()
            publisher.basic_publish("", "jobs", job, pika.BasicProperties(delivery_mode=2))
            publisher.connection.close()
            print("sent", job, flush=True)
        except Exception as error:
            print("failed", job, repr(error), flush=True)
