"""Federation in a cluster: the links of a node that dies or is drained go on elsewhere."""

import json

from harness import case, check, until
from test_standby import caught_up, follow, standby
from traffic import Consumer, Publisher, missing

ALL = ("n1", "n2", "n3")
QUORUM = {"x-queue-type": "quorum"}
STRIKES = {
    "dies": lambda bed, host: bed[host].kill(),
    "is_drained": lambda bed, host: bed.ctl(host, "drain", tool="rabbitmq-upgrade"),
    "hangs": lambda bed, host: bed[host].pause(),
    "is_cut_off": lambda bed, host: bed.split([host], [name for name in ALL if name != host]),
}


class ExchangePublisher(Publisher):
    """Publishes to the exchange that has the name given as its queue."""

    def work(self, channel):
        publish = channel.basic_publish
        channel.basic_publish = lambda _, name, *message: publish(name, "", *message)
        super().work(channel)


def runner(bed, asked):
    """The host that runs the only link, as another host reports it. None while no host does."""
    rows = bed.rows(asked, "federation_status")
    check(len(rows) <= 1, "the link is listed once:", rows)
    return next((row["node"].partition("@")[2] for row in rows if row["status"] == "running"), None)


def link_moves(bed, strike, publisher_of):
    """The upstream is the cluster itself. `to` gets the messages that are published to `from`."""
    value = {"uri": "amqp://", "exchange": "from", "queue": "from", "queue-type": "quorum",
             "reconnect-delay": 1, "prefetch-count": 100}
    bed.ctl("n1", "set_parameter", "federation-upstream", "u", json.dumps(value))
    first = until(lambda: runner(bed, "n2"), "the link runs")
    here = next(name for name in ALL if name != first)
    consumer, publisher = Consumer(bed, here, "to"), publisher_of(bed, here, "from", pause=0.002)
    until(lambda: len(consumer.got) > 50, "messages pass the link")
    strike(bed, first)
    until(lambda: runner(bed, here) not in (None, first), "another node runs the link")
    publisher.wait_more(50)
    publisher.finish()
    until(lambda: not missing(publisher, list(consumer.got)), "every confirmed message arrives",
          last=lambda: missing(publisher, list(consumer.got))[:5])
    consumer.finish()


def federate(bed, kind):
    bed.ctl("n1", "set_policy", "--apply-to", kind, "p", "^to$", '{"federation-upstream": "u"}')


@case(weight=10, oracle=False, table=STRIKES, long={"is_drained", "hangs", "is_cut_off"}, steady=False)
def test_an_exchange_link_moves_when_its_node(bed, strike):
    channel = bed.channel("n1")
    channel.exchange_declare("to", "fanout", durable=True)
    channel.queue_declare("to", durable=True, arguments=QUORUM)
    channel.queue_bind("to", "to")
    federate(bed, "exchanges")
    link_moves(bed, strike, ExchangePublisher)


@case(weight=10, oracle=False, table=STRIKES, long={"is_drained", "hangs", "is_cut_off"}, steady=False)
def test_a_queue_link_moves_when_its_node(bed, strike):
    bed.channel("n1").queue_declare("to", durable=True, arguments=QUORUM)
    federate(bed, "queues")
    link_moves(bed, strike, Publisher)


@case(weight=8, oracle=False, env={"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_prometheus"})
def test_a_link_that_no_node_runs_says_why(bed):
    bed.channel("n1").queue_declare("to", durable=True, arguments={"x-replicas": 1})
    bed.ctl("n1", "set_parameter", "federation-upstream", "u", '{"uri": "amqp://", "queue": "from"}')
    federate(bed, "queues")
    home = until(lambda: runner(bed, "n2"), "the link runs")
    here = next(name for name in ALL if name != home)
    (row,) = until(lambda: bed.rows(here, "federation_status"), "the link is listed")
    bed.ctl(here, "restart_federation_link", row["id"])
    bed[home].kill()

    def reasons():
        return [row["error"] for row in bed.rows(here, "federation_status", "--only-down")]
    until(lambda: any(f"@{home} should run the link" in why for why in reasons()),
          "the reason", last=reasons)
    until(lambda: any('rabbitmq_federation_links{status="error"} 1\n' in bed.metrics(name)
                      for name in ALL if name != home), "the metric counts the link", 60)


@case(1, second_site=1, oracle=False, weight=6, long=True)
def test_links_follow_a_switchover_to_the_standby(bed):
    bed.channel("n1").queue_declare("to", durable=True)
    bed.ctl("n1", "set_parameter", "federation-upstream", "u", '{"uri": "amqp://", "queue": "from"}')
    federate(bed, "queues")
    until(lambda: runner(bed, "n1") == "n1", "the link runs on the primary")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")

    def waits(host):
        return any("standby" in row["error"] for row in bed.rows(host, "federation_status", "--only-down"))
    until(lambda: waits("s1"), "the standby runs no link")
    standby(bed, "s1", "switchover")
    until(lambda: runner(bed, "s1") == "s1", "the link runs on the new primary")
    until(lambda: waits("n1"), "the former primary runs no link")


@case(1, second_site=1, oracle=False, weight=6)
def test_an_exchange_link_keeps_its_upstream_queue_across_a_switchover(bed):
    channel = bed.channel("n1")
    channel.exchange_declare("to", "fanout", durable=True)
    bed.ctl("n1", "set_parameter", "federation-upstream", "u", '{"uri": "amqp://", "exchange": "from"}')
    federate(bed, "exchanges")

    def link_queues(host):
        return [(row["name"], row["consumers"])
                for row in bed.rows(host, "list_queues", "--online", "name", "consumers")]
    until(lambda: runner(bed, "n1") == "n1", "the link runs on the primary")
    ((name, _),) = link_queues("n1")
    follow(bed, "s1", ("n1",))
    until(lambda: "federation_queue_name" in bed.ctl("s1", "list_global_parameters").stdout,
          "the standby knows the name")
    caught_up(bed, "s1")
    standby(bed, "s1", "switchover")
    until(lambda: link_queues("s1") == [(name, 1)], "the new primary consumes from the same queue",
          last=lambda: link_queues("s1"))
