"""An altered queue through a failover, a restart, a backup and a standby, and at a large scale."""

import json
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Bed, case, check, closes, eq, shows, until
from pika.adapters.blocking_connection import BlockingChannel
from test_backup import backup, counts, load, peek
from test_copies import leader
from test_standby import caught_up, definitions, follow, publish, standby
from test_stored import HELD, unpack
from traffic import Consumer, Publisher, Worker, missing, nothing_lost

ALL = ("n1", "n2", "n3")
OLD = {"x-max-length": 1_000_000}
NEW = {"x-queue-type": "quorum", "x-max-length": 2_000_000}
TO_NEW = ("--type", "quorum", "--set", "x-max-length=2000000")
JOBS = [str(number) for number in range(20)]


class Declarer(Worker):
    """Declares the queue again and again, as the starting instances of an application do."""

    def __init__(self, bed: Bed, host: str, arguments: dict) -> None:
        self.arguments, self.declared = arguments, 0
        super().__init__(bed, host, f"declarer-{host}")

    def work(self, channel: BlockingChannel) -> None:
        while not self.over.wait(0.005):
            channel.queue_declare("jobs", durable=True, arguments=self.arguments)
            self.declared += 1

    def wait_more(self, count: int) -> None:
        goal = self.declared + count
        until(lambda: self.declared >= goal or self.errors, "further declarations")


def declare(bed: Bed, host: str, arguments: dict) -> BlockingChannel:
    channel = bed.channel(host, confirm=True)
    channel.queue_declare("jobs", durable=True, arguments=arguments)
    return channel


def definition(bed: Bed, host: str) -> dict:
    queues = map(json.loads, definitions(bed, host)["queues"])
    return next(queue for queue in queues if queue["name"] == "jobs")


def check_altered(bed: Bed, host: str) -> None:
    """The queue has the new arguments, and accepts exactly the two versions."""
    for arguments in (NEW, OLD):
        declare(bed, host, arguments)
    with closes(406, "inequivalent arg"):
        declare(bed, host, {**NEW, **OLD})
    eq(definition(bed, host)["arguments"], NEW)


@case(2, oracle=False)
def test_every_node_explains_a_declaration_that_one_has_refused(bed: Bed) -> None:
    declare(bed, "n1", OLD)
    with closes(406, "inequivalent arg"):
        declare(bed, "n2", NEW)

    def explains(host: str) -> bool:
        text = bed.ctl(host, "explain", "queue", "jobs", code=None).text
        return text.count("rabbit@n2 refused a declaration") == 1 and "alter_queue -p / jobs" in text

    until(lambda: explains("n1") and explains("n2"), "both nodes name the command")


@case(3, oracle=False)
def test_a_consumer_on_any_node_keeps_the_former_arguments_from_ending(bed: Bed) -> None:
    declare(bed, "n1", OLD)
    worker = bed.channel("n3")
    worker.basic_qos(prefetch_count=4, global_qos=True)
    worker.basic_consume("jobs", print)
    bed.ctl("n1", "alter_queue", "jobs", *TO_NEW, "--force")
    until(lambda: definition(bed, "n2")["former_arguments"][0]["last_used_ms"], "the use is recorded")
    shows(bed.ctl("n2", "alter_queue", "jobs", "--end-former", code=65).text,
          "1 consumer on rabbit@n3 would be refused after a reconnect")
    worker.connection.close()
    bed.ctl("n2", "alter_queue", "jobs", "--end-former")


# At level 4.2 the two types differ in their priorities, so the queue also begins a new term.
@case(3, oracle=False, weight=4, long={"killed_before", "level_4_2"},
      table={"killed_after": ("3.10", False), "killed_before": ("3.10", True), "level_4_2": ("4.2", False)})
def test_an_application_rolls_to_quorum_while_the_leader_dies(bed: Bed, how: tuple[str, bool]) -> None:
    level, kills_first = how
    bed.ctl("n1", "set_compat_level", level)
    declare(bed, "n1", OLD)
    victim = until(lambda: leader(bed, "n1", "jobs"), "the queue has a leader")
    first, second = (name for name in ALL if name != victim)
    consumer = Consumer(bed, second, "jobs")
    old = [Publisher(bed, first, "jobs"), Declarer(bed, first, OLD)]
    until(lambda: len(consumer.got) >= 100, "the old version works")
    bed.await_copies(victim)

    if kills_first:
        bed.power_off(victim)
    bed.ctl(first, "alter_queue", "jobs", *TO_NEW, "--force")
    new = [Publisher(bed, second, "jobs"), Declarer(bed, second, NEW)]
    if not kills_first:
        bed.power_off(victim)
    for client in old + new:
        client.wait_more(50)
    for client in old:
        client.finish()
    until(lambda: definition(bed, second)["former_arguments"][0]["last_used_ms"], "the last use is recorded")
    bed.ctl(second, "alter_queue", "jobs", "--end-former")
    with closes(406, "inequivalent arg"):
        declare(bed, first, OLD)
    for client in new:
        client.wait_more(20)
        client.finish()

    publishers = [old[0], new[0]]
    until(lambda: not any(missing(each, consumer.got) for each in publishers), "all messages arrive")
    consumer.finish()
    nothing_lost(publishers, lambda _: consumer.got)
    eq([each.nacked for each in publishers], [0, 0], "refused messages")
    for client in (consumer, *old, *new):
        eq((client.errors, client.channels), ([], 1), f"errors and connections of {client.name}")


@case(3, oracle=False, weight=4)
def test_an_alteration_outlasts_a_restart_of_all_nodes_with_the_old_definitions(bed: Bed) -> None:
    publish(declare(bed, "n1", OLD), "jobs", JOBS)
    exported = bed.ctl("n1", "export_definitions", "-").stdout
    for host in bed:
        (host.etc / "old.json").write_text(exported)
        (host.etc / "rabbitmq.conf").write_text(f"load_definitions = {host.etc / 'old.json'}\n")
    bed.ctl("n2", "alter_queue", "jobs", *TO_NEW)
    bed.power_off(*ALL)
    bed.start(*ALL)
    bed.await_leaders(*ALL)
    bed.ctl("n3", "import_definitions", bed["n3"].etc / "old.json")
    for name in ALL:
        check_altered(bed, name)
    eq(bed.drain("n3", "jobs"), JOBS)


@case(3, oracle=False, steady=False, long=True, weight=10)
def test_new_arguments_wait_on_a_node_that_has_missed_the_alteration(bed: Bed) -> None:
    declare(bed, "n1", OLD)
    channel = declare(bed, "n3", OLD)
    bed.await_copies("n3")
    bed.split(["n1", "n2"], ["n3"])
    until(lambda: bed.ctl("n1", "alter_queue", "jobs", *TO_NEW), "the majority alters the queue")
    until(lambda: bed.ctl("n3", "alter_queue", "jobs", "--type", "classic", code=69), "n3 doubts its copy")
    with ThreadPoolExecutor() as pool:
        declared = pool.submit(channel.queue_declare, "jobs", durable=True, arguments=NEW)
        time.sleep(0.5)  # The cut outlasts the arrival of the declaration.
        bed.heal()
        declared.result()
    check_altered(bed, "n3")


@case(3, joined=False, start=False, oracle=False, weight=3)
def test_backups_and_definitions_carry_an_alteration_to_new_clusters(bed: Bed) -> None:
    bed.start("n1", "n2")
    publish(declare(bed, "n1", OLD), "jobs", JOBS)
    backup(bed, "n1", "create before.bak")
    bed.ctl("n1", "alter_queue", "jobs", *TO_NEW)
    backup(bed, "n1", "create after.bak")

    shutil.copy(bed["n1"].lib / "after.bak", bed["n2"].lib)
    backup(bed, "n2", "restore after.bak")
    file = bed["n3"].etc / "new.json"
    file.write_text(bed.ctl("n1", "export_definitions", "-").stdout)
    (bed["n3"].etc / "rabbitmq.conf").write_text(f"load_definitions = {file}\n")
    bed.start("n3")
    for name in ("n2", "n3"):
        eq(definition(bed, name), definition(bed, "n1"))
        check_altered(bed, name)
    eq(bed.drain("n2", "jobs"), JOBS)

    backup(bed, "n1", "restore before.bak --append")
    check_altered(bed, "n1")
    eq(bed.drain("n1", "jobs"), JOBS * 2)


@case(1, second_site=1, oracle=False, weight=4)
def test_a_standby_follows_alterations_in_both_directions(bed: Bed) -> None:
    channel = declare(bed, "n1", OLD)
    bed.ctl("n1", "set_compat_level", "4.3")  # Its quorum queues store priorities in a form of their own.
    channel.queue_declare("ranked", durable=True)
    for queue in ("jobs", "ranked"):
        publish(channel, queue, JOBS)
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    bed.ctl("s1", "stop_app")  # It will learn of the alterations and the later messages together.
    bed.ctl("n1", "alter_queue", "jobs", *TO_NEW)
    bed.ctl("n1", "alter_queue", "ranked", "--type", "quorum", "--force")
    publish(channel, "jobs", ["later"])
    publish(channel, "ranked", ["urgent"], priority=5)
    bed.ctl("s1", "start_app")
    caught_up(bed, "s1")
    eq(definitions(bed, "s1"), definitions(bed, "n1"))
    shows(bed.ctl("s1", "alter_queue", "jobs", "--end-former", code=69).text, "standby of")

    standby(bed, "s1", "switchover")
    check_altered(bed, "s1")
    eq(bed.drain("s1", "ranked"), ["urgent", *JOBS])
    bed.ctl("s1", "alter_queue", "jobs", "--end-former")
    caught_up(bed, "n1")
    bed.power_off("s1")
    standby(bed, "n1", "promote")
    with closes(406, "inequivalent arg"):
        declare(bed, "n1", OLD)
    eq(bed.drain("n1", "jobs"), [*JOBS, "later"])


@case(1, start=False, oracle=False, weight=2)
def test_a_queue_that_the_first_release_has_stored_can_be_altered(bed: Bed) -> None:
    unpack(bed, "stopped")
    bed.start("n1")
    until(lambda: bed.ctl("n1", "alter_queue", "orders", "--set", "x-max-length=2", "--force"),
          "the queue is altered")
    publish(bed.channel("n1", confirm=True), "orders", ["new"])
    eq(bed.drain("n1", "orders"), [HELD["orders"][-1], "new"])


def timed_alteration(bed: Bed, publisher: Publisher, *words: str) -> str:
    """Prints the duration, and the longest gap between the publisher's confirms."""
    publisher.wait_more(5)
    publisher.longest, began = 0.0, time.monotonic()
    text = bed.ctl("n2", "alter_queue", *words, timeout=600).stdout
    seconds = time.monotonic() - began
    publisher.wait_more(200, timeout=600)
    print(f"{' '.join(words)}: {seconds:.2f} s, longest gap {publisher.longest:.2f} s", flush=True)
    return text


@case(3, oracle=False, long=True, weight=60)
def test_a_million_waiting_messages_stay_through_alterations(bed: Bed) -> None:
    load(bed, "n1", "jobs", 1_000_000, size=20)
    head = [body for _, _, body in peek(bed, "n2", "jobs", 1000)]
    publisher = Publisher(bed, "n2", "jobs", pause=0.01)
    timed_alteration(bed, publisher, "jobs", "--type", "quorum")
    timed_alteration(bed, publisher, "jobs", "--set", "x-message-ttl=86400000", "--force")
    timed_alteration(bed, publisher, "jobs", "--type", "classic", "--set", "x-max-priority=5")
    bed.await_copies("n1")
    bed.power_off("n1")
    publisher.wait_more(5)
    publisher.finish()
    eq((publisher.errors, publisher.nacked), ([], 0))
    total = 1_000_000 + len(publisher.confirmed)
    until(lambda: counts(bed, "n2")["jobs"] == total, f"{total} messages", last=lambda: counts(bed, "n2"))
    check([body for _, _, body in peek(bed, "n2", "jobs", 1000)] == head, "the first messages differ")


@case(3, oracle=False, long=True, weight=90)
def test_one_command_alters_ten_thousand_queues(bed: Bed) -> None:
    names = [f"q{number}" for number in range(10_000)]
    file = bed["n1"].etc / "queues.json"
    file.write_text(json.dumps({
        "queues": [{"vhost": "/", "name": name, "arguments": OLD} for name in names],
        "bindings": [{"vhost": "/", "source": "amq.fanout", "destination": name} for name in names]}))
    bed.ctl("n1", "import_definitions", file, timeout=600)
    channel = declare(bed, "n2", OLD)
    publish(channel, "", ["before"], exchange="amq.fanout")
    publisher = Publisher(bed, "n2", "jobs", pause=0.01)
    shows(timed_alteration(bed, publisher, "--pattern", "^q", *TO_NEW), "queues: 10000 altered$")
    publisher.finish()
    publish(channel, "", ["after"], exchange="amq.fanout")

    def altered() -> set[str]:
        rows = bed.rows("n3", "list_queues", "name", "type", "messages")
        return {row["name"] for row in rows if (row["type"], row["messages"]) == ("quorum", 2)}
    until(lambda: altered() == set(names), "two messages everywhere", pause=1, last=lambda: len(altered()))
    for name in names[::500]:
        channel.queue_declare(name, durable=True, arguments=OLD)
        eq(bed.drain("n3", name), ["before", "after"])
