"""Lists of the management API whose rows come from several nodes: pages and sums."""

from harness import case, eq, until
from test_clients import ONE_COPY
from test_http import ALL, PLUGIN, get, queue_at


@case(env=PLUGIN, oracle=False)
def test_sorted_pages_of_queues_include_those_of_a_dead_node(bed):
    for count, name in enumerate(ALL, 1):
        queue_at(bed, name, f"a.{name}", count, ONE_COPY)
        queue_at(bed, name, f"b.{name}", count + 3, ONE_COPY)

    def page(number, more=""):
        answer = get(bed, "n1", f"queues?page={number}&page_size=4&sort=messages&sort_reverse=true{more}")
        return [(row["name"], row.get("messages"), row["state"]) for row in answer["items"]]
    until(lambda: page(2) == [("a.n2", 2, "running"), ("a.n1", 1, "running")], "the shortest last")
    bed["n3"].kill()
    living = [("b.n2", 5, "running"), ("b.n1", 4, "running"), ("a.n2", 2, "running"), ("a.n1", 1, "running")]
    until(lambda: page(1) == living, "the queues of the living nodes first")
    eq(page(2), [("b.n3", None, "down"), ("a.n3", None, "down")])
    until(lambda: page(1, "&name=a.") == [*living[2:], ("a.n3", None, "down")], "a filter on all nodes")


@case(env=PLUGIN, oracle=False)
def test_counters_of_an_exchange_are_summed_over_the_nodes(bed):
    for count, name in enumerate(ALL, 1):
        channel = bed.channel(name, confirm=True)
        for _ in range(count):
            channel.basic_publish("amq.direct", "nowhere", "counted")

    def published(path):
        found = get(bed, "n2", path)
        rows = found if isinstance(found, list) else [found]
        return {row["name"]: row["message_stats"]["publish_in"] for row in rows if "message_stats" in row}
    for path in ("exchanges", "exchanges/%2F/amq.direct"):
        until(lambda path=path: published(path) == {"amq.direct": 6}, f"the sum in {path}")
