"""Nodes, tools and links find their peers although name servers, addresses or ports are not as usual.

A look-up at a silent NameServer takes longer than any wait of these tests.
"""

import json

from harness import case, eq, shows, until
from name_server import NameServer
from test_standby import caught_up, follow, has_depths
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")


def address_file(host):
    return host.lib / "mnesia" / host.node / "addresses"


def await_remembered(host, *peers):
    until(lambda: all(f"\n{peer}" in address_file(host).read_text() for peer in peers),
          f"{host.name} has stored the addresses of {peers}")


def publish(bed, name, queue, body):
    channel = bed.channel(name, confirm=True)
    channel.queue_declare(queue, durable=True)
    channel.basic_publish("", queue, body, PERSISTENT)
    channel.connection.close()


@case(weight=8, oracle=False)
def test_all_nodes_restart_without_dns_and_one_with_a_damaged_address_file(bed):
    publish(bed, "n1", "orders", "before")
    for host in bed:
        await_remembered(host, *(other.node for other in bed if other is not host))
    bed.power_off(*ALL)
    NameServer(bed, delay=None)
    address_file(bed["n3"]).write_bytes(bytes(range(256)))
    bed.start(*ALL)
    bed.until_running(ALL, ALL)
    bed.ctl("n3", "check_port_connectivity", tool="rabbitmq-diagnostics")
    publish(bed, "n3", "orders", "after")
    eq(bed.drain("n2", "orders"), ["before", "after"])
    await_remembered(bed["n3"], "rabbit@n1", "rabbit@n2")


@case(2, start=False, weight=8, oracle=False, env={"RABBITMQ_DIST_PORT": "25999"}, steady=False)
def test_a_node_joins_with_slow_dns_a_silent_first_address_and_another_port(bed):
    names = NameServer(bed, delay=3)
    names.names["n1"].insert(0, "127.0.0.9")  # The resolver prefers a local address.
    bed.shell("n2", "nft 'add table ip hole; add chain ip hole in { type filter hook input priority 0; }; "
                    "add rule ip hole in ip daddr 127.0.0.9 drop'")
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    bed.until_running(("n1", "n2"), ("n1", "n2"))
    names.delay = 0
    shows(bed.shell("n2", "getent ahosts n1"), r"\A127.0.0.9 ")
    bed.ctl("n2", "-n", "rabbit@n1", "status")


@case(1, second_site=1, weight=5, oracle=False)
def test_a_standby_finds_its_primary_after_a_restart_without_dns(bed):
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    await_remembered(bed["s1"], "n1:")
    bed.power_off("s1")
    NameServer(bed, delay=None)
    publish(bed, "n1", "orders", "late")
    bed.start("s1")
    has_depths(bed, "s1", {"orders": 1})


@case(2, joined=False, weight=6, oracle=False, conf="loopback_users = none\n",
      env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_shovel"})
def test_a_shovel_finds_its_broker_after_a_restart_without_dns(bed):
    shovel = {"src-uri": "amqp://", "src-queue": "out", "dest-queue": "in",
              "dest-uri": "amqp://guest:guest@n2?connection_timeout=3000"}
    bed.ctl("n1", "set_parameter", "shovel", "over", json.dumps(shovel))
    await_remembered(bed["n1"], "n2:5672")
    bed.power_off("n1")
    NameServer(bed, delay=None)
    bed.start("n1")
    publish(bed, "n1", "out", "late")
    has_depths(bed, "n2", {"in": 1})
