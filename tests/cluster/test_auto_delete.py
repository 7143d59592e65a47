"""Auto-delete queues whose consumers' node fails."""

from harness import case, eq, until


@case(weight=10, oracle=False, steady=False)
def test_a_subscriber_takes_its_queue_away_from_a_silent_node(bed):
    def subscribe(node):
        channel, events = bed.channel(node), []
        channel.exchange_declare("events", "fanout", auto_delete=True)
        channel.queue_declare("cache", auto_delete=True)
        channel.queue_bind("cache", "events")
        channel.add_on_cancel_callback(lambda _: events.append("cancelled"))
        channel.basic_consume("cache", lambda *delivery: events.append(delivery[3]), auto_ack=True)
        return lambda: channel.connection.process_data_events(0.05) or events

    old = subscribe("n3")
    bed["n3"].pause()
    new = subscribe("n2")
    bed["n3"].resume()
    eq(until(old, "the old consumer is told"), ["cancelled"])
    publisher = bed.channel("n3")
    until(lambda: publisher.basic_publish("events", "", "event") or new(), "the new consumer gets events")
    eq(set(new()), {b"event"})


@case(weight=15, oracle=False)
def test_a_durable_queue_ends_if_its_consumer_dies_with_the_leader(bed):
    channel = bed.channel("n1", confirm=True)
    for queue in ("used", "unused"):
        channel.queue_declare(queue, durable=True, auto_delete=True)
    channel.basic_consume("used", lambda *_: None)
    channel.basic_publish("", "used", "The confirm shows that the earlier records are committed.")
    bed["n1"].kill()
    until(lambda: [row["name"] for row in bed.rows("n2", "list_queues", "name")] == ["unused"],
          "only the queue without a former consumer is left", timeout=60)
