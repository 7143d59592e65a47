"""The shipped StatefulSet gets through its ordinary troubles without an operator."""

import concurrent.futures
import os
import re
import socket
import subprocess

from harness import case, check, eq, shows, until
from kubernetes import authority
from manifests import CONTAINER, POD, SETTINGS, STOP_HOOK, delete, is_alive, is_ready, lose_volume
from test_durable import may_stop
from test_founding import PODS, QUICK, publish, start_until_logged
from test_identity import damage
from traffic import PERSISTENT

SET = {"conf": SETTINGS + QUICK, "joined": False, "oracle": False}


def fill(bed, pods=PODS):
    bed.await_votes(*pods)
    publish(bed, "w-1", "before")
    for name in pods:
        bed.await_copies(name)


def is_back(bed, name, pods=PODS):
    bed[name].wait_ready()
    bed.await_votes(*pods)
    eq(until(lambda: bed.drain(name, "orders"), "the message"), ["before"])


@case(count=0, start=False, oracle=False)
def test_the_pod_has_the_memory_and_the_time_that_it_may_use(bed):
    eq(CONTAINER["resources"]["requests"]["memory"], CONTAINER["resources"]["limits"]["memory"])
    hook_s = sum(map(int, re.findall(r"-t (\d+)", STOP_HOOK[-1])))
    check(0 < hook_s <= POD["terminationGracePeriodSeconds"] - 30, "no time is left for the stop")


@case(count=0, start=False, oracle=False)
def test_a_hung_pod_is_killed_within_five_minutes(bed):
    probe = CONTAINER["livenessProbe"]
    grace_s = probe.get("terminationGracePeriodSeconds", POD["terminationGracePeriodSeconds"])
    total_s = probe["failureThreshold"] * probe["periodSeconds"] + probe["timeoutSeconds"] + grace_s
    check(total_s <= 300, f"the pod is killed after {total_s} s")


@case(names=("w-0",), start=False, weight=2, **SET)
def test_the_liveness_probe_passes_while_dns_is_silent(bed):
    pod = bed["w-0"]
    env = {"RABBITMQ_USE_LONGNAME": "true", "RABBITMQ_NODENAME": "rabbit@w-0.warren-nodes.shop.svc"}
    with pod.network():
        silent = socket.socket(type=socket.SOCK_DGRAM)
    bed.on_end(silent.close)
    silent.bind(("127.0.0.1", 53))
    bed.shell("w-0", "rm -f /etc/resolv.conf")  # It may be a link that leads out of the host's own files.
    bed.shell("w-0", r"printf 'nameserver 127.0.0.1\noptions timeout:30\n' > /etc/resolv.conf")
    pod.start(env=env, wait=False)
    until(lambda: "Starting broker" in pod.tail(10**6), "the process runs")
    check(is_alive(pod, env), "a pod that waits for its peers is not alive")
    check(not is_ready(pod), "it is ready without them")


@case(names=PODS, start=False, weight=8, long={"unset"}, table={"shipped": True, "unset": False}, **SET,
      steady=False)
def test_a_pod_that_is_cut_off_is_alive_but_not_ready(bed, pauses):
    for pod in () if pauses else bed:
        (pod.etc / "rabbitmq.conf").write_text(re.sub("cluster_partition_handling.*", "", SET["conf"]))
    bed.start(*PODS)
    bed.await_votes(*PODS)
    client = bed.connect("w-0")
    bed.cut("w-0", "w-1", "w-2")
    until(lambda: not is_ready(bed["w-0"]), "w-0 leaves the service")
    check(is_alive(bed["w-0"]) and is_ready(bed["w-1"]) and is_ready(bed["w-2"]), "another probe fails")
    eq(bed.ctl("w-1", "eval", "rabbit_nodes:reached_target_cluster_size().").stdout.strip(), "true")
    if not pauses:
        client.channel()
    bed.heal()
    until(lambda: is_ready(bed["w-0"]), "w-0 is ready again")


@case(names=(*PODS, "w-3"), weight=12, long={"told_at_once"},
      table={"told_at_once": False, "told_later": True}, **SET, steady=False)
def test_a_forgotten_pod_returns_with_its_old_volume(bed, is_cut):
    pods = (*PODS, "w-3")
    fill(bed, pods)
    delete(bed["w-3"])
    until(lambda: bed.ctl("w-0", "forget_cluster_node", "rabbit@w-3"), "w-3 is forgotten")
    if is_cut:
        bed.cut("w-3", *PODS)
        start_until_logged(bed, "w-3", "starts without confirmation")
        bed.heal()
    bed.start("w-3")
    is_back(bed, "w-3", pods)
    check(list(bed["w-3"].lib.rglob("store.kept-*")), "the old store is gone")


@case(names=PODS, weight=25, **SET)
def test_the_hooks_of_the_last_pods_end_when_the_set_is_deleted(bed):
    fill(bed)
    delete(bed["w-2"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        shows("".join(pool.map(delete, (bed["w-1"], bed["w-0"]))), "every other pod is gone or about to stop")
    bed.start(*PODS)
    is_back(bed, "w-2")


@case(names=PODS, weight=30, long=True, **SET)
def test_a_hook_waits_for_a_missing_pod_while_another_pod_stays(bed):
    fill(bed)
    delete(bed["w-2"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        hook = pool.submit(delete, bed["w-1"])
        check(not concurrent.futures.wait([hook], 20).done, "the hook did not wait")
        bed.start("w-2")
        check("critical" not in hook.result(), hook.result())


@case(names=PODS, weight=10, **SET)
def test_a_pod_on_a_new_volume_waits_while_a_queue_lived_only_there(bed):
    fill(bed)
    bed.channel("w-2").queue_declare("single", durable=True, arguments={"x-replicas": 1})
    lose_volume(bed["w-2"])
    start_until_logged(bed, "w-2", "queue 'single' in vhost '/' has no other copy")
    check(is_alive(bed["w-2"]), "the waiting pod would be killed")
    bed.ctl("w-0", "forget_cluster_node", "rabbit@w-2")
    is_back(bed, "w-2")


@case(names=PODS, weight=15, **SET)
def test_the_next_hook_waits_until_the_copy_of_a_replaced_pod_votes(bed):
    """The second of two classic copies has no vote, so no majority depends on the next pod."""
    bed.await_votes(*PODS)
    channel = bed.channel("w-0", confirm=True)
    channel.queue_declare("q", durable=True)
    for _ in range(24):  # Only the planner places a copy of this size.
        channel.basic_publish("", "q", os.urandom(500_000).hex(), PERSISTENT)
    bed.await_complete(*PODS)
    lose_volume(bed["w-2"])
    with open(bed["w-2"].etc / "rabbitmq.conf", "a") as conf:  # The new volume has no room at first.
        conf.write("\ndisk_free_limit.absolute = 100000GB\n")
    bed.start("w-2")
    until(lambda: may_stop(bed, "w-1"), "w-1 is not critical for a majority")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        hook = pool.submit(delete, bed["w-1"])
        try:
            until(lambda: shows(bed.shell("w-0", "rabbitmq-upgrade -t 3 await_rebuilt_copies", code=69),
                                "a missing copy of queue 'q'.* has not been placed yet; .*room"), "a reason")
            check(is_ready(bed["w-1"]), "the hook did not wait")
        finally:
            bed.ctl("w-2", "set_disk_free_limit", "1MB")
        check("Error" not in hook.result(), hook.result())
    shows(str(bed.rows("w-0", "list_queues", "members")), "w-2")
    eq(len(bed.drain("w-2", "q")), 24)


@case(names=PODS, weight=25, long=True, **SET)
def test_all_pods_lose_their_volumes_in_turn(bed):
    fill(bed)
    for name in PODS:
        lose_volume(bed[name])
        bed.start(name)
        bed.await_copies(name)
    is_back(bed, "w-0")


@case(names=PODS, weight=10, **SET)
def test_a_pod_with_a_damaged_store_waits_for_its_peers(bed):
    fill(bed)
    channel = bed.channel("w-2")
    for number in range(60):
        channel.exchange_declare(f"e{number}", durable=True)
    bed.power_off(*PODS)
    damage(bed["w-2"])
    start_until_logged(bed, "w-2", "waits for the other members to rebuild it")
    check(is_alive(bed["w-2"]), "the waiting pod would be killed")
    bed.start("w-0", "w-1")
    is_back(bed, "w-2")


@case(1, start=False, weight=2, oracle=False)
def test_the_server_reaps_orphans_as_process_1(bed):
    host = bed["n1"]
    host.spawn("unshare", "--pid", "--fork", "sh", "-c", "(true &); (sleep 1 &); exec rabbitmq-server")
    until(host.answers, "the node starts", last=host.tail)

    def children(pid):
        return subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True).stdout.split()

    [server] = children(next(pid for pid, words in host.processes().items() if words[0] == "unshare"))
    until(lambda: not children(server), "the orphans are gone")


@case(1, start=False, weight=2, oracle=False)
def test_the_log_has_the_lines_that_testcontainers_waits_for(bed):
    for name in ("api.pem", "api.key"):
        (bed["n1"].etc / name).write_bytes((authority("ours") / name).read_bytes())
    (bed["n1"].etc / "rabbitmq.conf").write_text(
        "listeners.ssl.default = 5671\nssl_options.certfile = /etc/rabbitmq/api.pem\n"
        "ssl_options.keyfile = /etc/rabbitmq/api.key\n")
    bed.start("n1")
    until(lambda: "Server startup complete" in bed["n1"].tail(), "the start is logged")
    bed.await_log("n1", r"started TLS \(SSL\) listener on (\[::\]|0\.0\.0\.0):5671")
