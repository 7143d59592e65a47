"""The recipe for moving in from RabbitMQ. A second Warren plays the old broker."""

import shutil

import pika
from harness import case, eq, until
from test_recipes import steps_of, type_steps

USER = {"credentials": pika.PlainCredentials("user", "password")}
KEYS = [f"order.{number}" for number in range(20)]


def fill_old_broker(bed):
    """A message that dies in `orders` reaches `retried` only with its own routing key."""
    bed.ctl("old", "add_user", "user", "password")
    bed.ctl("old", "set_permissions", "user", ".*", ".*", ".*")
    bed.ctl("old", "delete_user", "guest")
    channel = bed.channel("old", confirm=True, **USER)
    channel.exchange_declare("retry", "topic", durable=True)
    for queue, exchange, arguments in (("orders", "amq.topic", {"x-dead-letter-exchange": "retry"}),
                                       ("audit", "amq.topic", {}), ("retried", "retry", {})):
        channel.queue_declare(queue, durable=True, arguments=arguments)
        channel.queue_bind(queue, exchange, "order.*")
    for key in KEYS:
        channel.basic_publish("amq.topic", key, key, pika.BasicProperties(delivery_mode=2))


@case(names=("old", "new"), start=False, weight=5)
def test_moved_messages_keep_their_routing_keys(bed):
    def length(queue):
        return channel.queue_declare(queue, passive=True).method.message_count
    bed.start("old")
    bed.ctl("old", "set_compat_level", "4.2")
    fill_old_broker(bed)
    export, *move = steps_of("shovels.md", "Moving in")
    type_steps(bed, [export])
    shutil.copy(bed["old"].lib / "old.json", bed["new"].lib)
    type_steps(bed, move)

    channel = bed.channel("new", **USER)
    until(lambda: length("orders") == len(KEYS), "the messages arrive")
    for _ in KEYS:
        channel.basic_reject(channel.basic_get("orders")[0].delivery_tag, requeue=False)
    until(lambda: length("retried") == len(KEYS), "the dead letters arrive")
    found = [channel.basic_get("retried") for _ in KEYS]
    eq([(method.routing_key, body.decode()) for method, _, body in found], [(key, key) for key in KEYS])
    eq(length("audit"), 0, "copies in another queue with the same binding")
    eq([row["user"] for row in bed.rows("new", "list_users")], ["user"])
    eq(channel.connection._impl.server_properties["version"], "4.2.5")
