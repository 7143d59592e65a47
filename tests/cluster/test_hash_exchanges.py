"""The order of a consistent hash exchange's bindings, on all nodes, through a restart and a backup."""

from harness import case, eq, until

NODES = ("n1", "n2", "n3")
KEYS = [f"customer-{n}" for n in range(60)]
# The place, in the order of the bindings, of the queue that RabbitMQ 4.2.5 chooses for each key.
PLACES = "232130013220210332233232120303311230230102011100122012300030"


def places(bed, host, queues, reader=None):
    """Publishes each key through `host`, and returns the place of each key's queue."""
    channel = bed.channel(host, confirm=True)
    for key in KEYS:
        channel.basic_publish("ring", key, key)
    found = {}
    for place, queue in enumerate(queues):
        while body := (reader or channel).basic_get(queue, auto_ack=True)[2]:
            found[body.decode()] = str(place)
    return "".join(found.get(key, "-") for key in KEYS)


def ranks(bed, host):
    rows = bed.rows(host, "list_bindings", "destination_name", "rank")
    return {row["destination_name"]: row["rank"] for row in rows if row["rank"]}


@case(oracle=False, weight=10)
def test_a_ring_keeps_its_order_through_a_restart_and_a_backup(bed):
    queues = ["d", "a", "c", "b"]
    bed.channel("n1").exchange_declare("ring", "x-consistent-hash", durable=True)
    for queue, host in zip(queues, NODES * 2):
        channel = bed.channel(host)
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "ring", "1")
    eq([places(bed, host, queues) for host in NODES], [PLACES] * 3)
    exchanges = bed.rows("n2", "list_exchanges", "name", "hash_algorithm")
    eq([row["hash_algorithm"] for row in exchanges if row["name"] == "ring"], ["rabbitmq"])
    eq(ranks(bed, "n2"), {"d": 1, "a": 2, "c": 3, "b": 4})
    bed.power_off(*NODES)
    bed.start(*NODES)
    bed.await_complete(*NODES)
    eq(places(bed, "n3", queues), PLACES)
    path = bed["n1"].etc / "ring.bak"
    bed.ctl("n1", "backup", "create", str(path))
    bed.channel("n1").exchange_delete("ring")
    bed.ctl("n1", "backup", "restore", str(path))
    eq(places(bed, "n2", queues), PLACES)


@case(oracle=False)
def test_all_nodes_agree_on_the_places_of_exclusive_queues(bed):
    owner = bed.channel("n2")
    owner.exchange_declare("ring", "x-consistent-hash")
    queues = [owner.queue_declare("", exclusive=True).method.queue for _ in range(4)]
    for queue in [*queues, queues[0]]:
        owner.queue_bind(queue, "ring", "1")
    bed.ctl("n3", "stop_app")
    bed.ctl("n3", "start_app")
    for host in NODES:
        until(lambda host=host: len(ranks(bed, host)) == 4, "the bindings")
        eq(places(bed, host, queues, owner), PLACES)
