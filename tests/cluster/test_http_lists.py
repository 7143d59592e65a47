"""Lists of the management API whose rows come from several nodes: pages and sums."""

import pika
from harness import case, check, eq, until
from test_clients import ONE_COPY
from test_http import ALL, PLUGIN, ask, get, queue_at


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


SORT_COLUMNS = {
    "connections": "name vhost user node state channels channel_max frame_max timeout send_pend "
                   "auth_mechanism connected_at ssl peer_host peer_port recv_oct send_oct protocol",
    "channels": "name vhost user node number confirm consumer_count prefetch_count messages_unacknowledged "
                "messages_unconfirmed messages_uncommitted message_stats.publish connection_details.name",
    "consumers": "consumer_tag prefetch_count ack_required active queue.name queue.vhost "
                 "channel_details.name channel_details.user exclusive"}


@case(env=PLUGIN, oracle=False)
def test_pages_of_clients_are_parts_of_the_whole_list(bed):
    ask(bed, "n1", "PUT", "users/ann", {"password": "ann", "tags": "management"}, code=201)
    bed.ctl("n1", "set_permissions", "ann", ".*", ".*", ".*")
    for name in ALL:
        until(lambda name=name: get(bed, name, "vhosts", user="ann"), f"{name} knows the user")
        queue_at(bed, name, name, 0, ONE_COPY)
        for user, channels in (("guest", 30), ("ann", 3), ("guest", 1), ("ann", 9)):
            connection = bed.connect(name, credentials=pika.PlainCredentials(user, user))
            for number in range(channels):
                channel = connection.channel()
                if number % 3:
                    channel.basic_publish("", "nowhere", "counted")
                channel.basic_qos(prefetch_count=number % 7)
                channel.basic_consume("n1" if number % 5 else name, print, auto_ack=number % 2 == 0)

    def compare(path, user):
        rows = get(bed, "n2", path, user=user)
        check(len(rows) > 4, path, rows)
        for page in (2, (len(rows) - 1) // 2):  # Members send keys first for a page beyond 100 rows.
            answer = get(bed, "n2", f"{path}&page={page}&page_size=2", user=user)
            eq((answer["items"], answer["filtered_count"]), (rows[2 * page - 2:2 * page], len(rows)), path)

    for kind, columns in SORT_COLUMNS.items():
        path = f"{kind}?columns=name,node,consumer_tag"
        for user in ("guest", "ann"):
            compare(path, user)
        for number, column in enumerate(columns.split()):
            compare(f"{path}&sort={column}&sort_reverse={'true' if number % 2 else 'false'}", "guest")
    compare("vhosts/%2F/channels?columns=name&name=(2", "guest")

    consumers = [row for row in get(bed, "n2", "consumers") if row["queue"]["name"] == "n1"]
    check(len(consumers) > 100, "so many consumers are written in pieces")
    eq(get(bed, "n2", "queues/%2F/n1")["consumer_details"], consumers)
    eq(get(bed, "n2", "queues/%2F/n1?columns=consumer_details"), {"consumer_details": consumers})
    eq(get(bed, "n2", "queues/%2F/n1?columns=name"), {"name": "n1"})
