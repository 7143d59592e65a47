"""Peers in Kubernetes (K8S of the install list): pods with numbers, and pods that only the API knows."""

import itertools
import random
import shutil

import manifests
from harness import case, check, eq, until
from kubernetes import Api, Service, install_account, settings
from traffic import Consumer, Publisher, drained, missing, nothing_lost

PODS = ("w-0", "w-1", "w-2")
NAMED = ("w-a", "w-b", "w-c")
SET = """cluster_formation.peer_discovery_backend = rabbit_peer_discovery_k8s
cluster_formation.k8s.host = kubernetes.default
cluster_formation.k8s.address_type = hostname
cluster_formation.target_cluster_size_hint = 3
"""


def one_cluster(bed, names):
    bed.until_running(names, set(names))
    bed.until_members(names, names)


@case(names=PODS, conf=SET, joined=False, start=False, weight=15, oracle=False)
def test_pods_are_one_cluster(bed):
    """Whoever comes first waits for the pod with number 0, also when that one has lost its volume."""
    for order in (PODS, PODS[::-1]):
        for name in order:
            bed.start(name, wait=False)
        for name in order:
            bed[name].wait_ready(60)
        one_cluster(bed, PODS)
        if order is PODS:
            for name in PODS:
                bed[name].kill()
                shutil.rmtree(bed[name].lib / "mnesia", ignore_errors=True)
    bed.channel("w-1").queue_declare("kept", durable=True)
    bed.power_off(*PODS)
    bed.start(*PODS)
    one_cluster(bed, PODS)
    bed.await_votes(*PODS)
    bed["w-0"].kill()
    shutil.rmtree(bed["w-0"].lib / "mnesia", ignore_errors=True)
    bed.start("w-0", wait=False)
    until(lambda: "w-1" in bed["w-0"].tail(4000), "w-0 says whom it found")
    check(not bed["w-0"].answers(), "w-0 founded a cluster beside the one of the others")
    bed.ctl("w-1", "forget_cluster_node", "rabbit@w-0")
    bed["w-0"].wait_ready(60)
    one_cluster(bed, PODS)
    eq([row["name"] for row in bed.rows("w-0", "list_queues", "name")], ["kept"])


@case(names=PODS, conf=SET, joined=False, start=False, long=True, weight=200, oracle=False)
def test_every_order_of_first_starts(bed):
    for order in list(itertools.permutations(PODS)) * 5:
        for name in order:
            bed.start(name, wait=False)
        for name in order:
            bed[name].wait_ready(60)
        one_cluster(bed, PODS)
        for name in PODS:
            bed[name].kill()
            shutil.rmtree(bed[name].lib / "mnesia", ignore_errors=True)


OPERATOR = SET + """management.tcp.port = 15672
cluster_partition_handling = pause_minority
queue_master_locator = min-masters
disk_free_limit.absolute = 2GB
cluster_formation.randomized_startup_delay_range.min = 0
cluster_formation.randomized_startup_delay_range.max = 60
cluster_name = broker
"""


@case(names=PODS, conf=OPERATOR, joined=False, start=False, weight=25, oracle=False)
def test_the_cluster_operators_commands(bed):
    """What RabbitMQ's cluster operator runs in each pod, from the first probe to the stop."""
    def whole(name):  # the start-up probe
        return bed.ctl(name, "eval", "rabbit_nodes:reached_target_cluster_size().").stdout.strip()

    for name in PODS:
        (bed[name].etc / "enabled_plugins").write_text("[rabbitmq_peer_discovery_k8s,rabbitmq_management].")
    bed.start(PODS[0])
    eq(whole(PODS[0]), "false", "one of three")
    bed.start(*PODS[1:])
    one_cluster(bed, PODS)
    eq([whole(name) for name in PODS], ["true"] * 3)
    for line in ("rabbitmqctl enable_feature_flag all", "rabbitmq-queues rebalance all",
                 "rabbitmq-plugins set rabbitmq_peer_discovery_k8s rabbitmq_management rabbitmq_prometheus"):
        bed.shell(PODS[0], line)
    for name in PODS[::-1]:  # a rolling restart
        bed.shell(name, "rabbitmq-upgrade await_online_quorum_plus_one -t 60 && "
                        "rabbitmq-upgrade await_online_synchronized_mirror -t 60 || true && "
                        "rabbitmq-upgrade drain -t 60")
        bed[name].stop()
        bed.start(name)
        one_cluster(bed, PODS)


@case(names=PODS, conf=manifests.SETTINGS, joined=False, start=False, long=True,
      weight=60, oracle=False)
def test_a_rolling_restart_under_load(bed):
    """As Kubernetes does it with our manifests: from the last pod to the first, each when the one before is
    ready. Nothing confirmed is lost, and a client reconnects only when its own pod goes."""
    bed.start(*PODS)
    one_cluster(bed, PODS)
    kinds = {"plain": None, "quorum": {"x-queue-type": "quorum"}, "read": None}
    for queue, arguments in kinds.items():
        bed.channel(PODS[0]).queue_declare(queue, durable=True, arguments=arguments)
    service = Service(bed, PODS, random.Random(7))
    clients = [Publisher(service, f"client{n}", queue, pause=0.002)
               for n, queue in enumerate([*kinds, *kinds])]
    reader = Consumer(service, "reader", "read")
    for client in clients:
        client.wait_more(20)
    for pod in reversed(PODS):
        service.leave(pod)
        said = manifests.delete(bed[pod])
        check("Error" not in said, said)
        bed.start(pod)
        check(manifests.is_alive(bed[pod]) and manifests.is_ready(bed[pod]), f"a probe of {pod} fails")
        service.enter(pod)
        for client in clients:
            client.wait_more(20)
    for client in [*clients, reader]:
        client.finish()
        met = service.restarts_met(client.host)
        check(client.channels <= 1 + met, client.name, "connected", client.channels, "times, and met", met,
              "restarts:",
              client.errors)
    nothing_lost([client for client in clients if client.queue != "read"], drained(bed, PODS[0]))
    reader.link.close()  # what it was sent and has not read goes back
    left = bed.drain(PODS[0], "read", settle=0.3)
    for client in clients:
        if client.queue == "read":
            eq(missing(client, reader.got + left), [], client.name)


def apis(bed, names, **more):
    found = {}
    for name in names:
        install_account(bed[name])
        found[name] = Api(bed[name], **more)
        bed.on_end(found[name].stop)
    return found


@case(names=NAMED, conf=settings(3), joined=False, start=False, weight=12, oracle=False, steady=False)
def test_the_api_names_the_pods(bed):
    """Not ready yet, and one after the other: nobody founds a cluster before all are known."""
    found = apis(bed, NAMED)
    for api in found.values():
        api.unready = list(NAMED[:2])
    bed.start(*NAMED, wait=False)
    for name in NAMED:
        until(lambda n=name: "so far rabbit@w-a, rabbit@w-b" in bed[n].tail(4000), f"{name} waits")
        check(not bed[name].answers(), f"{name} serves before it found its peers")
    for api in found.values():
        api.ready, api.unready = [NAMED[0]], list(NAMED[1:])
    for name in NAMED:
        bed[name].wait_ready(60)
    one_cluster(bed, NAMED)
    for name in NAMED:
        until(lambda n=name: ("Normal", "Created", f"Node rabbit@{n} is registered") in found[n].events,
              "an event",
              last=lambda n=name: found[n].events)


@case(names=("w-a",), conf=settings(1), joined=False, start=False, weight=25, oracle=False)
def test_an_api_that_fails(bed):
    """Each fault is said with what to look at, and the node goes on asking."""
    api = apis(bed, ("w-a",))["w-a"]
    api.ready, api.token = ["w-a"], "another"
    bed.start("w-a", wait=False)

    def said(text):
        until(lambda: text in bed["w-a"].tail(3000), f"'{text}' in the log")
        check(not bed["w-a"].answers(), f"it starts although '{text}'")

    said("answers 401")
    rounds = len(api.asked) + 5
    until(lambda: len(api.asked) > rounds, "it asks again")
    eq(bed["w-a"].tail(9000).count("answers 401"), 1, "a fault that lasts is said once a minute")
    (bed["w-a"].etc / "token").write_text("another")  # Kubernetes writes a new one now and then
    api.token, api.status = "another", 404
    said("cluster_formation.k8s.service_name must name")
    api.status, api.ready = 200, []
    said("so far nobody")
    install_account(bed["w-a"], ca="theirs")
    said("certificate verify failed")
    install_account(bed["w-a"])
    api.token, api.ready, api.failures, api.delay = "a-token", ["w-a"], 2, 3
    bed["w-a"].wait_ready(60)
    check(api.failures == 0 and len(api.asked) > 5, api.asked)
    check(any(event[:2] == ("Warning", "Failed") and "answers 404" in event[2] for event in api.events),
          api.events)


@case(names=("w-a",), conf=settings(1, "::1"), joined=False, start=False, weight=5, oracle=False)
def test_a_pod_reaches_the_kubernetes_api_over_ipv6(bed):
    api = apis(bed, ("w-a",), address="::1")["w-a"]
    api.unready = ["w-a"]
    bed.start("w-a")
