"""A node that is cut off sends its clients to the majority, by itself or through a load balancer."""

import socket
import time

import pika
from harness import case, check, eq, shows, until
from test_http import PLUGIN, ask, get
from traffic import PERSISTENT

PAUSE = "cluster_partition_handling = pause_minority\n"
QUICK = "warren.suspect_max = 1000\n"
READY, IN_SERVICE = "health/checks/ready-to-serve-clients", "health/checks/is-in-service"


def status(bed, name, path):
    return ask(bed, name, "GET", path, code=None).status


def takes_clients(bed, name):
    try:
        bed.connect(name).close()
    except pika.exceptions.AMQPConnectionError:
        return False
    return True


def closed_by_broker(connection):
    try:
        connection.process_data_events(0.1)
    except pika.exceptions.ConnectionClosedByBroker as closed:
        return closed
    return None


@case(conf=PAUSE + QUICK, env=PLUGIN, oracle=False, steady=False)
def test_pause_minority_sends_clients_to_the_majority(bed):
    channel = bed.channel("n3", confirm=True)
    channel.queue_declare("orders", durable=True)
    channel.basic_publish("", "orders", "held", PERSISTENT)
    eq(channel.basic_get("orders")[2], b"held")
    stays = bed.channel("n1", confirm=True)
    bed.cut("n3")
    closed = until(lambda: closed_by_broker(channel.connection), "n3 closes the connection")
    eq(closed.reply_code, 320)
    shows(closed.reply_text, "minority")
    check(not takes_clients(bed, "n3"), "n3 takes clients")
    eq([status(bed, "n3", path) for path in (READY, IN_SERVICE)], [503, 503])
    stays.basic_publish("", "orders", "meanwhile", PERSISTENT)
    bed.heal()
    until(lambda: status(bed, "n3", READY) == 200, "n3 is ready again")
    check(takes_clients(bed, "n3"), "n3 is ready, but takes no clients")
    until(lambda: bed.rows("n1", "list_queues", "messages_ready", options=("--online",))
          == [{"messages_ready": 2}], "the message that the client held is back")
    eq(bed.drain("n3", "orders"), ["held", "meanwhile"])


@case(conf=PAUSE + QUICK, env=PLUGIN, oracle=False, steady=False)
def test_the_end_of_a_pause_opens_no_port_that_an_operator_closed(bed):
    bed.cut("n3")
    until(lambda: not takes_clients(bed, "n3"), "n3 pauses")
    shows(bed.ctl("n3", "resume_listeners").text, "minority")
    check(not takes_clients(bed, "n3"), "n3 takes clients")
    bed.ctl("n3", "suspend_listeners")
    bed.heal()
    until(lambda: status(bed, "n3", IN_SERVICE) == 200, "the pause ends")
    check(not takes_clients(bed, "n3"), "n3 takes clients")
    bed.ctl("n3", "resume_listeners")
    check(takes_clients(bed, "n3"), "n3 takes no clients")


@case(conf=PAUSE + QUICK, env=PLUGIN, oracle=False, steady=False)
def test_a_node_that_cannot_open_its_port_after_a_pause_is_not_ready(bed):
    bed.expect("this node takes no clients, and keeps trying")
    bed.cut("n3")
    until(lambda: not takes_clients(bed, "n3"), "n3 pauses")
    with bed["n3"].network():
        other_program = socket.create_server(("127.0.0.1", 5672))
    with other_program:
        bed.heal()
        bed.await_log("n3", "takes no clients, and keeps trying")
        for path in (READY, IN_SERVICE, "aliveness-test/%2F", "healthchecks/node"):
            shows(get(bed, "n3", path, code=503)["reason"], "cannot open its client ports")
        shows(bed.ctl("n3", "node_health_check", code=70).text, "cannot open its client ports")
    until(lambda: status(bed, "n3", READY) == 200, "n3 is ready again")
    check(takes_clients(bed, "n3"), "n3 is ready, but takes no clients")


@case(2, conf=PAUSE + QUICK, env=PLUGIN, oracle=False, steady=False)
def test_one_of_two_never_pauses(bed):
    channel = bed.channel("n1")
    channel.queue_declare("local")
    bed["n2"].kill()
    for _ in range(2):  # each waits for a majority, longer together than a pause takes to begin
        shows(bed.ctl("n1", "add_vhost", "new", code=None).text, "no_majority")
    check(not any(closed_by_broker(channel.connection) for _ in range(15)), "n1 closed the connection")
    channel.basic_publish("", "local", "served")
    eq(bed.drain("n1", "local"), ["served"])
    get(bed, "n1", READY)


@case(conf=QUICK, env=PLUGIN, oracle=False, steady=False)
def test_a_node_that_is_cut_off_is_not_ready_for_clients(bed):
    checks = (READY, "aliveness-test/%2F")
    connection = bed.connect("n3")
    bed.cut("n3")
    until(lambda: all(status(bed, "n3", path) == 503 for path in checks), "n3 says it")
    until(lambda: all(status(bed, "n1", path) == 200 for path in checks), "the majority is ready")
    get(bed, "n3", IN_SERVICE)
    check(not any(closed_by_broker(connection) for _ in range(10)), "n3 paused without the setting")
    bed.heal()
    until(lambda: all(status(bed, "n3", path) == 200 for path in checks), "n3 is ready again")


@case(conf=QUICK, env=PLUGIN, oracle=False, steady=False)
def test_the_api_names_quorum_queues_without_a_leader(bed):
    path = "health/checks/quorum-queues-without-elected-leaders"
    bed.channel("n1").queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
    until(lambda: status(bed, "n3", f"{path}/all-vhosts") == 200, "the queue has a leader")
    bed.cut("n3")
    until(lambda: status(bed, "n3", f"{path}/all-vhosts") == 503, "n3 knows of no leader")
    eq(ask(bed, "n3", "GET", f"{path}/vhost/%2F/pattern/%5Eord", code=503).json["queues"],
       [{"name": "orders", "virtual_host": "/", "type": "quorum"}])
    eq([status(bed, "n3", f"{path}/{rest}") for rest in ("all-vhosts/pattern/other", "all-vhosts/pattern/%28",
                                                         "vhost/none")], [200, 400, 404])


@case(1, conf="connection_max = 1\n", env=PLUGIN, oracle=False)
def test_the_api_says_whether_the_node_has_room_for_a_connection(bed):
    path = "health/checks/below-node-connection-limit"
    get(bed, "n1", "health/checks/metadata-store/initialized/with-data")
    get(bed, "n1", path)
    connection = bed.connect("n1")
    eq(ask(bed, "n1", "GET", path, code=503).json["limit"], 1)
    connection.close()
    until(lambda: status(bed, "n1", path) == 200, "the place is free")


@case(2, env=PLUGIN, oracle=False)
def test_the_api_knows_that_a_stopped_node_has_handed_its_vote_over(bed):
    until(lambda: "survive no crash" in get(bed, "n1", "fault-tolerance")["text"], "both have a vote")
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone()
    left = get(bed, "n1", "fault-tolerance")
    shows(left["text"], "one goes on alone")
    eq(left, bed.status("n1")["can_lose"])


@case(oracle=False, steady=False)
def test_a_node_that_hung_routes_by_the_bindings_that_were_made_meanwhile(bed):
    here, there = bed.channel("n1"), bed.channel("n3")
    for queue in ("one", "two"):
        here.queue_declare(queue, durable=True)
    here.queue_bind("one", "amq.fanout")
    bed["n3"].pause()
    here.queue_bind("two", "amq.fanout")
    there.basic_publish("amq.fanout", "", "behind the binding", PERSISTENT)
    bed["n3"].resume()
    for queue in ("one", "two"):
        eq(until(lambda q=queue: bed.drain("n1", q), f"the message in {queue}"), ["behind the binding"])


@case(conf="warren.rebalance_after = 1000\n", weight=15, oracle=False, steady=False)
def test_one_broken_link_stops_no_client(bed):
    ends = {name: bed.channel(name, confirm=True) for name in ("n1", "n3")}
    queues = [f"{name}.{n}" for name in ends for n in range(8)]
    for queue in queues:
        ends[queue[:2]].queue_declare(queue, durable=True)
    bed.cut("n1", "n3")
    for name, channel in ends.items():
        channel.queue_declare(f"{name}.meanwhile", durable=True)
    queues += ["n1.meanwhile", "n3.meanwhile"]

    def all_led_by_n2():
        return {row["leader"] for row in bed.rows("n2", "list_queues", "leader")} == {bed["n2"].node}
    until(all_led_by_n2, "the node that reaches both leads")
    for queue in queues:
        for name, channel in ends.items():
            channel.basic_publish("", queue, name, PERSISTENT)
        eq(bed.drain("n3", queue), ["n1", "n3"])
    time.sleep(3)  # time is the subject: leaders would spread by now
    check(all_led_by_n2(), "leaders went back to the nodes that miss each other")
    bed.heal()
    until(lambda: not all_led_by_n2(), "leaders spread again")


@case(start=False, weight=15, oracle=False, steady=False)
def test_a_broken_link_moves_no_leader_to_a_disc_that_stalls(bed):
    bed.start("n1", "n3")
    bed["n2"].start(env=bed.slow_disc())
    for name in ("n2", "n3"):
        bed.join(name, "n1")
    bed.await_votes("n1", "n2", "n3")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
    channel.basic_publish("", "q", "first", PERSISTENT)
    bed.await_copies("n1")
    (bed["n2"].folder / "run" / "slow-sync").write_text("700")
    bed.cut("n1", "n3")
    for n in range(8):  # each waits for that disc: together longer than leaders take to move
        channel.basic_publish("", "q", str(n), PERSISTENT)
    eq(bed.rows("n1", "list_queues", "leader"), [{"leader": bed["n1"].node}])
