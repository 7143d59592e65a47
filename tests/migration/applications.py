"""Applications that run while a migration goes on."""

import threading
import time

import pika

PERSISTENT = pika.BasicProperties(delivery_mode=2)
QUORUM = {"x-queue-type": "quorum"}


def fill(channel, queue, numbers, size=0):
    """Publishes in transactions, which are as safe as confirms and much faster with this client."""
    channel = channel.connection.channel()
    channel.tx_select()
    for count, number in enumerate(numbers, 1):
        channel.basic_publish("", queue, b"%*d" % (size, number), PERSISTENT)
        if count % 2000 == 0:
            channel.tx_commit()
    channel.tx_commit()
    channel.close()


def take_all(broker, queue, vhost="/"):
    """Empties the queue, and describes each message completely."""
    channel, taken = broker.channel(vhost), []
    with channel.connection:
        count = channel.queue_declare(queue, passive=True).method.message_count
        deliveries = channel.consume(queue, auto_ack=True, inactivity_timeout=60)
        for _, (method, properties, body) in zip(range(count), deliveries):
            fields = {name: value for name, value in vars(properties).items() if value is not None}
            taken.append({"exchange": method.exchange, "key": method.routing_key,
                          "redelivered": method.redelivered,
                          "body": body, **fields})
    return taken


def numbers_in(broker, queue):
    return [int(message["body"]) for message in take_all(broker, queue)]


class Application(threading.Thread):
    """Uses `broker`, which a test may change, and reconnects after each failure."""

    def __init__(self, bed, broker, name):
        super().__init__(daemon=True, name=name)
        self.broker = broker
        bed.undo.callback(self.stop)
        self.start()

    def run(self):
        while broker := self.broker:
            try:
                channel = broker.channel(name=self.name)
                with channel.connection:
                    self.work(channel, lambda: self.broker is broker)
            except (pika.exceptions.AMQPError, OSError):
                time.sleep(0.2)

    def stop(self):
        self.broker = None
        self.join(60)


class Publisher(Application):
    """Publishes each number once. `confirmed` has those that must arrive."""

    def __init__(self, bed, broker, exchange, key, first=0):
        self.target, self.next, self.confirmed = (exchange, key), first, []
        super().__init__(bed, broker, "publisher of " + key)

    def work(self, channel, goes_on):
        channel.confirm_delivery()
        while goes_on():
            self.next += 1
            channel.basic_publish(*self.target, b"%d" % (self.next - 1), PERSISTENT)
            self.confirmed.append(self.next - 1)
            time.sleep(0.02)


class Consumer(Application):
    def __init__(self, bed, broker, queue):
        self.queue, self.numbers, self.keys = queue, [], set()
        super().__init__(bed, broker, "consumer of " + queue)

    def work(self, channel, goes_on):
        channel.basic_qos(prefetch_count=50)
        for method, _, body in channel.consume(self.queue, inactivity_timeout=0.1):
            if not goes_on():
                return
            if method:
                self.numbers.append(int(body))
                self.keys.add(method.routing_key)
                channel.basic_ack(method.delivery_tag)
