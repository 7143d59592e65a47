"""A runaway queue, a full virtual host and the alarm of one node stop only the publishers concerned."""

import os

from harness import case, check, shows, until
from test_resources import MB, QUORUM, alarm, free
from traffic import PERSISTENT, Publisher, drained, nothing_lost

ALL = ("n1", "n2", "n3")


class Flood:
    """Publishes until the connection is blocked. `pace` gets the number of messages that were taken."""

    def __init__(self, bed, host, queue, size=200_000, most=5_000, pace=lambda taken: None):
        self.channel, self.reason, self.sent = bed.channel(host), None, 0
        self.channel.connection.add_on_connection_blocked_callback(self.blocked)
        self.channel.connection.add_on_connection_unblocked_callback(lambda *_: self.blocked(None, None))
        probe = self.channel.connection.channel()
        while self.reason is None:
            check(self.sent < most, "the publisher was never blocked")
            pace(self.sent)
            self.channel.basic_publish("", queue, os.urandom(size), PERSISTENT)
            self.sent += 1
            probe.basic_qos(prefetch_count=1)  # The node has read the message when this returns.
            self.channel.connection.process_data_events()

    def blocked(self, _, frame):
        self.reason = frame and frame.method.reason

    def until_unblocked(self):
        until(lambda: self.channel.connection.process_data_events() or self.reason is None, "unblocked")


def leader(bed, host, queue):
    rows = bed.rows(host, "list_queues", "name", "leader")
    return next((row["leader"] for row in rows if row["name"] == queue), None)


def until_messages(bed, host, queue, wanted):
    until(lambda: {"name": queue, "messages": wanted} in
          bed.rows(host, "list_queues", "--online", "name", "messages"),
          f"{wanted} messages in {queue}")


def committed_on(bed, host, stream):
    rows = bed.rows(host, "stream_status", stream, tool="rabbitmq-streams")
    return next((row.get("committed_offset") or 0 for row in rows if row["node"] == f"rabbit@{host}"), 0)


@case(3, disc_mb=700, oracle=False, weight=12,
      conf="disk_free_limit.absolute = 100MB\nwarren.store_write_buffer = 1MiB\n")
def test_a_stream_that_fills_the_disc_of_a_follower_holds_only_its_publisher(bed):
    """The store's logs and compactions take space for a moment, which on so small a disc could raise the
    alarm or end the hold. The room therefore shrinks only when the store has compressed a backlog."""
    backlog = 500

    def pace(taken):
        until(lambda: committed_on(bed, "n3", "reports") >= backlog + taken - 5, "n3 catches up")

    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("reports", durable=True, arguments={"x-queue-type": "stream"})
    channel.queue_declare("orders", durable=True, arguments=QUORUM)
    until(lambda: bed.shell("n3", "find /var/lib/rabbitmq/mnesia -name RESERVE -size +1M"), "the reserve")
    unused = free(bed["n3"])
    for _ in range(backlog):
        channel.basic_publish("", "reports", bytes(200_000), PERSISTENT)
    pace(0)
    until(lambda: free(bed["n3"]) > unused - 20 * MB, "n3 deletes its logs")
    bed.ctl("n3", "set_disk_free_limit", str(unused - 48 * MB))
    orders = Publisher(bed, "n2", "orders", pause=0.01)
    flood = Flood(bed, "n2", "reports", pace=pace)
    shows(flood.reason, "low on disk: queue 'reports' in vhost '/' has grown to .* on node rabbit@n3")
    orders.wait_more(20)
    until(lambda: "waiting: user" in bed.ctl("n1", "explain", "queue", "reports", code=1).text, "n1 names it")
    check(not alarm(bed, "n3"), "the alarm is on")
    bed.ctl("n3", "set_disk_free_limit", "0")
    flood.until_unblocked()
    until_messages(bed, "n1", "reports", backlog + flood.sent)
    orders.finish()
    nothing_lost([orders], drained(bed, "n1"))


@case(2, ram=("n2",), oracle=False, weight=6)
def test_a_queue_that_fills_the_memory_of_a_ram_node_holds_only_its_publisher(bed):
    def pace(taken):
        until(lambda: owner.queue_declare("reports").method.message_count == taken, "n2 has all", pause=0.001)

    owner = bed.channel("n2")
    owner.queue_declare("reports")
    with open(f"/proc/{bed['n2'].servers()[0]}/statm", encoding="ascii") as pages:
        used = int(pages.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    bed.ctl("n2", "set_vm_memory_high_watermark", "absolute", str(used + 240 * MB))
    flood = Flood(bed, "n1", "reports", pace=pace)
    shows(flood.reason, "low on memory: queue 'reports' in vhost '/' .* on node rabbit@n2")
    other = bed.channel("n2", confirm=True)
    other.queue_declare("orders")
    other.basic_publish("", "orders", "one book")
    check(not alarm(bed, "n2", "memory"), "the alarm is on")
    other.queue_purge("reports")
    flood.until_unblocked()


@case(3, oracle=False, weight=5)
def test_the_stored_bytes_of_a_virtual_host_count_once_over_all_nodes(bed):
    for host in ("n1", "n2"):
        channel = bed.channel(host, confirm=True)
        channel.queue_declare(host, durable=True, arguments=QUORUM)
        channel.basic_publish("", host, bytes(MB), PERSISTENT)

    def stored(host):
        return bed.rows(host, "list_vhosts", "stored_bytes")[0]["stored_bytes"] // MB

    for host in ALL:
        until(lambda h=host: stored(h) == 2, f"{host} knows the sum")
    bed.ctl("n1", "set_vhost_limits", '{"max-stored-bytes": 1500000}')
    flood = Flood(bed, "n3", "n1", size=1, most=1_000_000)
    shows(flood.reason, "max-stored-bytes")
    bed.channel("n1").queue_purge("n2")
    bed.channel("n1").queue_purge("n1")
    flood.until_unblocked()


@case(3, conf="warren.alarm_scope = node\n", oracle=False, weight=8,
      table={"disc": ("set_disk_free_limit", "1000000GB", "50MB"),
             "memory": ("set_vm_memory_high_watermark", "0", "0.4")}, long={"memory"})
def test_an_alarm_with_the_scope_of_the_node_moves_its_leaders_and_lets_others_go_on(bed, setting):
    command, short, enough = setting
    channel = bed.channel("n1")
    channel.queue_declare("q", durable=True, arguments=QUORUM)
    channel.queue_declare("only-there")
    bed.await_copies("n1")
    publisher = Publisher(bed, "n2", "q", pause=0.01)
    publisher.wait_more(5)
    bed.ctl("n1", command, short)
    until(lambda: leader(bed, "n2", "q") in ("rabbit@n2", "rabbit@n3"), "another node leads")
    own = bed.channel("n1")
    own.basic_publish("", "nowhere", "")
    until(lambda: {"state": "blocked"} in bed.rows("n1", "list_connections", "state"), "n1 blocks its client")
    other = Flood(bed, "n3", "only-there", size=1, most=1_000_000)
    shows(other.reason, "queue 'only-there' in vhost '/' needs node rabbit@n1")
    publisher.wait_more(20)
    bed.ctl("n1", command, enough)
    other.until_unblocked()
    until_messages(bed, "n1", "only-there", other.sent)
    publisher.finish()
    nothing_lost([publisher], drained(bed, "n2"))
