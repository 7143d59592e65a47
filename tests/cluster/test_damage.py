"""Flipped bits in table files."""

import hashlib
import urllib.request

from harness import case, check, eq, shows, until
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
COUNT = 12
METRICS = "http://127.0.0.1:15692/metrics"
TYPES = {kind: {"x-queue-type": kind} for kind in ("classic", "quorum")}


def body(queue: str, number: int) -> str:
    """Larger than a block, and without repetitions that compression would hide."""
    return hashlib.shake_128(f"{queue} {number}".encode()).hexdigest(25_000)


def bodies(queue: str, without=()) -> list:
    return [body(queue, number) for number in range(COUNT) if number not in without]


def scrub(bed, name: str, code: int | None = 0) -> str:
    return bed.ctl(name, "scrub", tool="rabbitmq-diagnostics", code=code).text


def fill(bed, queue: str, arguments=None) -> None:
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare(queue, durable=True, arguments=arguments)
    for text in bodies(queue):
        channel.basic_publish("", queue, text, PERSISTENT)
    channel.connection.close()
    bed.await_complete(*bed.test.hosts)


def flip(bed, name: str, queue: str, number: int) -> None:
    """In each table file of the node that holds the message. A scrub has put it there."""
    mark, hits = body(queue, number).encode(), 0
    for table in (bed[name].lib / "mnesia" / f"rabbit@{name}" / "store").glob("*.sst"):
        data = table.read_bytes()
        found = [at for start in range(20_000, 21_000, 24) if (at := data.find(mark[start:start + 24])) >= 0]
        if found:
            with table.open("r+b") as file:
                file.seek(found[0])
                file.write(bytes([data[found[0]] ^ 0x10]))
            hits += 1
    check(hits, f"message {number} of {queue} is in no table file of {name}")


def state(bed, queue: str) -> str:
    rows = bed.rows("n1", "list_queues", "name", "state")
    return next(row["state"] for row in rows if row["name"] == queue)


def has_last_copy(bed, name: str) -> bool:
    return "last copy in service" in bed.ctl(name, "check_if_node_is_quorum_critical",
                                             tool="rabbitmq-queues", code=None).text


def go_on_without(bed, queue: str) -> dict:
    row, = bed.rows("n1", "repair_queue", queue, options=("--dry-run",))
    shows(bed.ctl("n1", "repair_queue", queue, code=69).text, "--dry-run")
    shows(bed.ctl("n1", "repair_queue", queue, "--token", "00000000", code=69).text, "other messages")
    bed.ctl("n1", "repair_queue", queue, "--token", row["token"])
    return row


@case(weight=20, oracle=False)
def test_one_bit_on_each_of_three_nodes(bed):
    fill(bed, "q", TYPES["quorum"])
    for name in ALL:
        scrub(bed, name)
    bed.power_off(*ALL)
    for number, name in enumerate(ALL):
        flip(bed, name, "q", 3 * number + 1)
    bed.start(*ALL)
    check(bed.drain("n1", "q") == bodies("q"), "messages are missing or changed")
    for name in ALL:
        check(not list(bed[name].lib.rglob("store.damaged-*")), name, "gave its store up")


@case(2, weight=25, oracle=False, steady=False)
def test_a_queue_goes_on_although_its_newest_copy_is_out_of_service(bed):
    """Only n1 has the last message, so no checkpoint covers it, and n2 cannot be elected."""
    fill(bed, "q", TYPES["quorum"])
    channel = bed.channel("n1")
    bed["n2"].pause()
    channel.basic_publish("", "q", body("q", COUNT), PERSISTENT)
    store = bed["n1"].lib / "mnesia" / "rabbit@n1" / "store"
    until(lambda: any(body("q", COUNT)[-24:].encode() in log.read_bytes() for log in store.glob("*.log")),
          "n1 has written the message")
    scrub(bed, "n1")
    bed.power_off("n1", "n2")
    flip(bed, "n1", "q", COUNT)
    bed.start("n1", "n2")
    until(lambda: "copy on rabbit@n1" in bed.ctl("n2", "repair_queue", "q", "--dry-run", code=None).text,
          "the copy has given up its repair", 30)
    until(lambda: has_last_copy(bed, "n2"), "n2 knows that the other copy is closed")
    go_on_without(bed, "q")
    bed.await_complete("n1", "n2")
    until(lambda: not has_last_copy(bed, "n2"), "n2 knows that the other copy is back")
    until(lambda: bed.ctl("n1", "transfer_leadership", "q", "rabbit@n2", tool="rabbitmq-queues",
                          code=None).returncode == 0, "n2 leads")
    check(bed.drain("n2", "q") == bodies("q"), "confirmed messages are missing or changed")


@case(weight=15, oracle=False)
def test_a_bit_that_nobody_reads_is_repaired(bed):
    fill(bed, "q")
    shows(scrub(bed, "n3"), "No damage was found")
    flip(bed, "n3", "q", 5)
    shows(scrub(bed, "n3"), "1 damaged blocks were found, and no message is lost")
    bed["n3"].stop()
    bed.start("n3")
    until(lambda: bed.ctl("n1", "transfer_leadership", "q", "rabbit@n3", tool="rabbitmq-queues",
                          code=None).returncode == 0, "n3 leads")
    check(bed.drain("n3", "q") == bodies("q"), "messages are missing or changed")
    eq(bed["n3"].log.joinpath("rabbit@n3.log").read_text().count("repaired count=1"), 1)


@case(1, weight=12, oracle=False, table=TYPES)
def test_a_single_node_goes_on_without_the_message(bed, arguments):
    fill(bed, "hit", arguments)
    fill(bed, "other")
    scrub(bed, "n1")
    bed["n1"].stop()
    flip(bed, "n1", "hit", 4)
    bed.start("n1")
    shows(scrub(bed, "n1", code=69), "queue 'hit' in vhost '/' is damaged")
    eq([state(bed, "hit"), state(bed, "other")], ["damaged", "running"])
    shows(bed.ctl("n1", "explain", "queue", "hit", code=1).text,
          "1 message cannot be read, from position 5 on", "repair_queue")
    shows(bed.ctl("n1", "verdict", code=69).text, "hit .* is damaged", "repair_queue")
    check(bed.drain("n1", "other") == bodies("other"), "the other queue has changed")
    channel = bed.channel("n1")
    while channel.basic_get("hit")[0]:
        pass
    channel.connection.close()
    row = go_on_without(bed, "hit")
    eq([str(row["position"]), str(row["messages"])], ["5", "1"])
    eq(bed.rows("n1", "list_queues", "name", "state", "message_bytes")[0],
       {"name": "hit", "state": "running", "message_bytes": (COUNT - 1) * 50_000})
    bed["n1"].kill()
    bed.start("n1")
    shows(scrub(bed, "n1"), "No damage was found")
    check(bed.drain("n1", "hit") == bodies("hit", without=[4]), "other messages are missing or changed")


@case(1, weight=10, oracle=False)
def test_a_stream_goes_on_without_the_message(bed):
    fill(bed, "s", {"x-queue-type": "stream"})
    scrub(bed, "n1")
    bed["n1"].stop()
    flip(bed, "n1", "s", 4)
    bed.start("n1")
    channel, got = bed.channel("n1"), []
    channel.basic_qos(prefetch_count=100)
    channel.basic_consume("s", lambda *delivery: got.append(delivery[3].decode()),
                          arguments={"x-stream-offset": "first"})
    until(lambda: state(bed, "s") == "damaged", "the stream is damaged")
    row = go_on_without(bed, "s")
    eq([str(row["position"]), str(row["messages"])], ["4", "1"])
    until(lambda: channel.connection.process_data_events(0.1) or len(got) >= COUNT - 1,
          "the reader goes on")
    check(got == bodies("s", without=[4]), "other messages are missing or changed")


@case(weight=20, oracle=False)
def test_three_copies_lack_the_same_message(bed):
    fill(bed, "q", TYPES["quorum"])
    for name in ALL:
        scrub(bed, name)
    bed.power_off(*ALL)
    for name in ALL:
        flip(bed, name, "q", 4)
    bed.start(*ALL)
    for name in ALL:
        scrub(bed, name, code=69)
    until(lambda: state(bed, "q") == "damaged", "the queue is damaged", last=lambda: state(bed, "q"))
    eq(str(go_on_without(bed, "q")["messages"]), "1")
    check(bed.drain("n2", "q") == bodies("q", without=[4]), "other messages are missing or changed")
    for name in ALL:
        until(lambda n=name: scrub(bed, n, code=None).count("No damage was found"), f"{name} is sound", 60)


@case(1, weight=8, oracle=False)
def test_metrics_count_what_the_scrub_finds(bed):
    def metrics() -> dict:
        with bed["n1"].network(), urllib.request.urlopen(METRICS, timeout=30) as page:
            lines = page.read().decode().splitlines()
        return {name: float(value) for name, _, value in (line.rpartition(" ") for line in lines)
                if name.startswith("warren_")}

    bed.ctl("n1", "enable", "rabbitmq_prometheus", tool="rabbitmq-plugins")
    fill(bed, "q")
    scrub(bed, "n1")
    counted = ("warren_scrub_faults_total", "warren_queues_damaged", "warren_repaired_entries_total")
    eq([metrics()[name] for name in counted], [0, 0, 0])
    flip(bed, "n1", "q", 4)
    scrub(bed, "n1", code=69)
    eq([metrics()[name] for name in counted], [1, 1, 0])
    check("warren_scrub_age_seconds" in metrics(), "the age of the last pass is missing")


@case(1, weight=10, oracle=False)
def test_a_node_starts_with_damage_at_the_head_of_a_log(bed):
    """Each start looks at the first entry of every log."""
    fill(bed, "hit")
    fill(bed, "other")
    scrub(bed, "n1")
    bed["n1"].stop()
    flip(bed, "n1", "hit", 0)
    bed.start("n1")
    scrub(bed, "n1", code=69)
    bed["n1"].kill()
    bed.start("n1")
    check(bed.drain("n1", "other") == bodies("other"), "the other queue has changed")
    until(lambda: state(bed, "hit") == "damaged", "the queue is damaged")
    go_on_without(bed, "hit")
    check(bed.drain("n1", "hit") == bodies("hit", without=[0]), "other messages are missing or changed")
