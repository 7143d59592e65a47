"""A Java listener that gives up as frameworks do comes through faults that pass."""

import collections
import os
import time

from applications import JAVA, PROGRAMS, Service
from harness import case, check, eq, until

LOGIN_PORT = 8000
LOGIN_CONF = "auth_backends.1 = internal\nauth_backends.2 = http\nauth_http.http_method = get\n" + "".join(
    f"auth_http.{kind}_path = http://127.0.0.1:{LOGIN_PORT}/{kind}\n"
    for kind in ("user", "vhost", "resource", "topic"))
PATIENCE_S = 90


class Listener:
    """Runs beside its node, and counts the first words of its output in `reports`."""

    def __init__(self, bed, node, login):
        self.reports = collections.Counter()
        env = {"NODES": "127.0.0.1", "LOGIN": login, "PATH": os.environ["PATH"]}
        bed.on_end(Service(bed[node], [*JAVA, "Listener"], env, f"listener-{login}.txt",
                           lambda word, _: self.reports.update([word])).stop)

    def await_report(self, word):
        until(lambda: self.reports[word] or self.reports["stopped"], f"the report '{word}'", PATIENCE_S)
        check(not self.reports["stopped"], "the listener has given up")


def start_login_service(bed):
    command = ["/usr/bin/python3", PROGRAMS / "login_service.py", str(LOGIN_PORT)]
    service = Service(bed["n1"], command, {}, "login-service.txt", lambda *_: None)
    bed.on_end(service.stop)
    return service


def check_that_all_work(bed, node, *listeners):
    """Each listener must get a job on the first connection that it has opened."""
    for listener in listeners:
        listener.await_report("ready")
    channel = bed.channel(node)
    for _ in listeners:
        channel.basic_publish("", "jobs", b"job")
    for listener in listeners:
        listener.await_report("done")
        eq([listener.reports["connected"], listener.reports["lost"]], [1, 0])


@case(1, conf=LOGIN_CONF, oracle=False, weight=15)
def test_listeners_outlast_an_absent_login_service(bed):
    service = start_login_service(bed)
    bed.channel("n1").queue_declare("jobs", durable=True)
    connected = Listener(bed, "n1", "early")
    connected.await_report("ready")
    service.stop()
    connecting = Listener(bed, "n1", "late")
    time.sleep(6)
    connecting.await_report("retries")
    start_login_service(bed)
    check_that_all_work(bed, "n1", connected, connecting)


@case(oracle=False, weight=25, table={"10_s": 10, "30_s": 30}, long={"30_s"})
def test_a_listener_with_a_named_reply_queue_outlasts_a_lost_majority_of(bed, seconds):
    bed.channel("n1").queue_declare("jobs", durable=True)
    bed.await_copies("n1")
    bed.power_off("n1", "n2")
    listener = Listener(bed, "n3", "guest")
    listener.await_report("connected")
    time.sleep(seconds)
    bed.start("n1", "n2")
    check_that_all_work(bed, "n3", listener)
