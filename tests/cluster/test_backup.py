"""Backups of running clusters and of stopped nodes, and restores into other clusters."""

import json
import os
import re
import shutil
import subprocess

import pika
from harness import TOP, case, check, eq, shows, until
from test_copies import leader
from traffic import Publisher, Worker, missing

KEPT_FILE = TOP / "tests" / "node" / "backup" / "format-1.bak"
HOME = "/var/lib/rabbitmq"
FULL = {"content_type": "text/plain", "content_encoding": "utf-8", "headers": {"n": 7, "list": ["a", 1]},
        "delivery_mode": 2, "correlation_id": "c", "reply_to": "r", "message_id": "m", "timestamp": 1234,
        "type": "t", "app_id": "a"}
RANKS = [1, 5, 0, 5, 3, 1]
DAY_MS = 86_400_000


def backup(bed, host, line, code=0):
    return bed.shell(host, f"set -o pipefail; cd {HOME} && rabbitmqctl backup {line}", code=code, timeout=120)


def send(channel, queue, body, exchange="", **properties):
    channel.basic_publish(exchange, queue, body, pika.BasicProperties(**{"delivery_mode": 2, **properties}))


def load(bed, host, queue, count, size=100):
    """Fills a durable queue quickly. Each body is different, and does not compress."""
    bed.shell(host, f"{bed.bin}/warren perf --quiet --durable -f -c 500 -y 0 --keep --random 100 "
                    f"-u {queue} -s {size} -C {count}", timeout=120)


def counts(bed, host, vhost="/"):
    rows = bed.rows(host, "list_queues", "name", "messages", options=("-p", vhost))
    return {row["name"]: row["messages"] for row in rows}


def peek(bed, host, queue, count, vhost="/", **arguments):
    """The first messages of a queue as (method, properties, body). They stay in it."""
    channel, found = bed.channel(host, virtual_host=vhost), []
    channel.basic_qos(prefetch_count=min(count, 60_000))
    for message in channel.consume(queue, inactivity_timeout=60, arguments=arguments):
        check(message[0], f"{queue} has {len(found)} messages, wanted {count}")
        found.append(message)
        if len(found) == count:
            channel.connection.close()
            return found


def bodies(bed, host, queue, vhost="/"):
    count = counts(bed, host, vhost)[queue]
    return [body for _, _, body in peek(bed, host, queue, count, vhost)] if count else []


def fill_sample(bed, host):
    """Messages of every kind. The kept file of format 1 was made from these."""
    bed.ctl(host, "add_user", "ann", "secret")
    bed.ctl(host, "set_policy", "limit", "^ranked$", '{"max-length": 1000}')
    channel = bed.channel(host, confirm=True)
    channel.queue_declare("ranked", durable=True, arguments={"x-max-priority": 5})
    for number, priority in enumerate(RANKS):
        send(channel, "ranked", str(number), priority=priority, **FULL)
    channel.queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
    for body in (b"gone", b"returned", b"", b"\x00\xff", b"last"):
        send(channel, "orders", body)
    channel.basic_ack(channel.basic_get("orders")[0].delivery_tag)
    for _ in range(2):
        method, _, body = channel.basic_get("orders")
        eq(body, b"returned")
        channel.basic_reject(method.delivery_tag, requeue=True)
    channel.queue_declare("events", durable=True, arguments={"x-queue-type": "stream"})
    for number in range(3):
        send(channel, "events", f"event {number}")
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "direct"})
    channel.queue_declare("due", durable=True)
    channel.queue_bind("due", "later", "due")
    send(channel, "due", "in a day", exchange="later", headers={"x-delay": DAY_MS})
    channel.connection.close()


def delayed(bed, host, vhost="/"):
    rows = bed.rows(host, "list_exchanges", "name", "messages_delayed", options=("-p", vhost))
    return next(row["messages_delayed"] for row in rows if row["name"] == "later")


def has_sample(bed, host, vhost="/"):
    bed.ctl(host, "authenticate_user", "ann", "secret")
    eq([row["name"] for row in bed.rows(host, "list_policies", options=("-p", vhost))], ["limit"])
    found = counts(bed, host, vhost)
    eq((found["ranked"], found["orders"], found["events"]), (6, 4, 3))
    until(lambda: counts(bed, host, vhost)["due"] + delayed(bed, host, vhost) == 1,
          "the delayed message waits, or has become due", 60)
    ranked = peek(bed, host, "ranked", 6, vhost)
    eq([(int(body), props.priority) for _, props, body in ranked],
       sorted(enumerate(RANKS), key=lambda pair: -pair[1]))
    for _, props, _ in ranked:
        eq({key: getattr(props, key) for key in FULL}, FULL)
    orders = peek(bed, host, "orders", 4, vhost)
    eq([body for _, _, body in orders], [b"returned", b"", b"\x00\xff", b"last"])
    eq((orders[0][0].redelivered, orders[0][1].headers["x-delivery-count"]), (True, 2))
    events = peek(bed, host, "events", 3, vhost, **{"x-stream-offset": "first"})
    eq([(props.headers["x-stream-offset"], body.decode()) for _, props, body in events],
       [(number, f"event {number}") for number in range(3)])


def last_backup(bed, host):
    rows = [row for row in bed.rows(host, "list_global_parameters") if row["name"] == "warren_last_backup"]
    return json.loads(rows[0]["value"]) if rows else None


@case(3, second_site=1, oracle=False, weight=12)
def test_three_nodes_to_one_and_back(bed):
    fill_sample(bed, "n1")
    large = os.urandom(9 << 20)
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("large", durable=True)
    send(channel, "large", large)
    channel.queue_declare("transient")
    send(channel, "transient", "not saved")

    backup(bed, "n2", "create one.bak --queue '^ord' --pace 100")
    eq(last_backup(bed, "n3"), None, "a narrowed backup does not count")
    shows(backup(bed, "n2", "list one.bak"),
          r"\A.*only queues that match.*\n.*\n/\torders\tquorum\t4\t14\t\n\Z")
    shows(backup(bed, "n2", "create all.bak"), "^Reading 6 queues", "^Saved the definitions and 15 messages")
    file = bed["n2"].lib / "all.bak"
    eq(file.stat().st_mode & 0o777, 0o600)
    recorded = until(lambda: last_backup(bed, "n3"), "every node knows of the backup")
    eq((recorded["messages"], recorded["bytes"]), (15, file.stat().st_size))
    bed.await_log("n2", "backup_started user=rmq-cli .*all.bak", "backup_finished .*complete=true")

    shutil.copy(file, bed["s1"].lib)
    shows(backup(bed, "s1", "restore all.bak --dry-run"), "^/\tranked\tclassic\t6\tdeclare and load$",
          "create user 'ann'")
    eq(counts(bed, "s1"), {})
    shows(backup(bed, "s1", "restore all.bak"), "^Restored 15 messages into 6 queues")
    bed.await_log("s1", "restore_started user=rmq-cli", "restore_finished .*message_count=15")
    eq((last_backup(bed, "s1"), counts(bed, "s1")["transient"], delayed(bed, "s1")), (None, 0, 1))
    backup(bed, "s1", "create - --pace 100 | gzip -1 > back.gz")
    has_sample(bed, "s1")
    check(bodies(bed, "s1", "large") == [large], "the large message differs")

    shutil.copy(bed["s1"].lib / "back.gz", bed["n3"].lib)
    bed.shell("n3", f"gunzip < {HOME}/back.gz | rabbitmqctl backup restore - --to-vhost copy", timeout=120)
    has_sample(bed, "n1", "copy")
    members = bed.rows("n1", "list_queues", "name", "members", options=("-p", "copy"))
    eq([len(row["members"]) for row in members if row["name"] == "orders"], [3])

    shows(backup(bed, "n2", "restore all.bak", code=70), "queue 'orders' in vhost '/' holds 4 messages",
          "Nothing was changed")
    bed.ctl("n1", "purge_queue", "orders")
    bed.ctl("n1", "change_password", "ann", "newer")
    send(channel, "orders", "newer")
    backup(bed, "n2", "restore all.bak --queue orders --as beside")
    saved = [b"returned", b"", b"\x00\xff", b"last"]
    eq((bodies(bed, "n3", "beside"), bodies(bed, "n3", "orders")), (saved, [b"newer"]))
    for times in (1, 2):
        backup(bed, "n2", "restore all.bak --queue orders --append")
        eq(sorted(bodies(bed, "n3", "orders")), sorted([b"newer"] + saved * times))
    bed.ctl("n1", "authenticate_user", "ann", "newer")


def start_tool(bed, host, *words):
    tool = subprocess.Popen(bed[host].inside("rabbitmqctl", "backup", *words), env=bed[host].environment(),
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    bed.on_end(tool.kill)
    return tool


class Rejecter(Worker):
    """Sends every message of a queue to its dead-letter exchange."""

    def __init__(self, bed, host, queue):
        self.queue, self.rejected = queue, 0
        super().__init__(bed, host, f"rejecter-{queue}")

    def work(self, channel):
        channel.basic_qos(prefetch_count=20)
        for method, _, _ in channel.consume(self.queue, inactivity_timeout=0.1):
            if self.over.is_set():
                return
            if method is not None:
                channel.basic_reject(method.delivery_tag, requeue=False)
                self.rejected += 1


def forwarding_to(queue, ttl=None):
    arguments = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
    return arguments if ttl is None else {**arguments, "x-message-ttl": ttl}


@case(3, second_site=1, oracle=False, weight=24)
def test_moving_messages_are_saved_across_a_failover(bed):
    channel = bed.channel("n1")
    for queue, arguments in {"a-dead": None, "z-expiring": forwarding_to("a-dead", 200),
                             "a-shovelled": None, "z-outgoing": None, "bulk": None,
                             "work": forwarding_to("retry"), "retry": forwarding_to("work", 700)}.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
    bed.ctl("n1", "set_parameter", "shovel", "on", json.dumps(
        {"src-uri": "amqp://", "src-queue": "z-outgoing",
         "dest-uri": "amqp://", "dest-queue": "a-shovelled"}))
    load(bed, "n1", "bulk", 600, 10_000)
    publishers = [Publisher(bed, "n2", queue, pause=0.01) for queue in ("z-expiring", "z-outgoing", "work")]
    rejecter = Rejecter(bed, "n3", "work")
    for publisher in publishers:
        publisher.wait_more(60, 60)
    publishers[-1].finish()
    until(lambda: rejecter.rejected > publishers[-1].sent, "messages go round the cycle", 60)
    eq(leader(bed, "n2", "bulk"), "n1")

    # The tool waits for the pipe in the middle of `bulk`, while its node and the leader die.
    before = [len(publisher.confirmed) for publisher in publishers]
    tool = start_tool(bed, "n2", "create", "-", "-n", "rabbit@n1", "--pace", "100")
    data = tool.stdout.read(500_000)
    bed["n1"].kill()
    publishers[0].wait_more(20, 60)
    rest, errors = tool.stdout.read(), tool.stderr.read().decode()
    eq(tool.wait(), 0, errors)
    for worker in (*publishers, rejecter):
        worker.finish()
    until(lambda: "backup_finished" in bed["n2"].tail(100_000) + bed["n3"].tail(100_000), "the audit line")

    (bed["s1"].lib / "busy.bak").write_bytes(data + rest)
    bed.channel("s1").queue_declare("retry", durable=True)  # without its TTL, so that nothing moves here
    bed.channel("s1").queue_declare("z-expiring", durable=True)
    backup(bed, "s1", "restore busy.bak --queue .")
    check(bodies(bed, "s1", "bulk") == bodies(bed, "n2", "bulk"), "bulk differs")
    for publisher, count, target in zip(publishers, before, ("a-dead", "a-shovelled", "retry")):
        del publisher.confirmed[count:]
        found = [body.decode() for queue in (publisher.queue, target) for body in bodies(bed, "s1", queue)]
        eq(missing(publisher, found), [], f"missing of {publisher.queue}")

    bed["n3"].kill()
    shows(backup(bed, "n2", "create down.bak --queue bulk -t 1", code=69), "queue 'bulk' .* cannot be read")
    check(not (bed["n2"].lib / "down.bak").exists())


@case(1, oracle=False, weight=6)
def test_an_interrupted_restore_goes_on_without_duplicates(bed):
    load(bed, "n1", "bulk", 2000, 8000)
    backup(bed, "n1", "create bulk.bak --pace 100")
    words = ("restore", f"{HOME}/bulk.bak", "--queue", "bulk", "--as", "again")
    tool = start_tool(bed, "n1", *words, "--pace", "3")
    watcher = bed.connect("n1")

    def has_begun():
        return watcher.channel().queue_declare("again", passive=True).method.message_count > 0
    until(has_begun, "the first messages are loaded", 120, pause=0.005)
    for pid in bed["n1"].processes():
        with open(f"/proc/{pid}/cmdline", "rb") as line:
            if b"restore" in line.read():
                os.kill(pid, 9)
    tool.wait()
    bed.power_off("n1")
    bed.start("n1")
    loaded = counts(bed, "n1")["again"]
    check(0 < loaded < 2000, "the restore was not interrupted:", loaded)
    record = next(row for row in bed.rows("n1", "list_global_parameters") if "restore" in row["name"])
    run = record["value"].strip('"')
    began, _, name = run.partition("-")
    bed.ctl("n1", "set_global_parameter", record["name"], f'"{int(began) - DAY_MS}-{name}"')
    shows(backup(bed, "n1", " ".join(words), code=70), f"holds {loaded} message", "An interrupted restore")
    bed.ctl("n1", "set_global_parameter", record["name"], f'"{run}"')
    shows(backup(bed, "n1", " ".join(words)), "^Continuing", f"had loaded {loaded} of them")
    check(bodies(bed, "n1", "again") == bodies(bed, "n1", "bulk"), "the queues differ")
    eq([row["name"] for row in bed.rows("n1", "list_global_parameters") if "restore" in row["name"]], [])
    shows(backup(bed, "n1", " ".join(words), code=70), "holds 2000 messages")
    bed.ctl("n1", "purge_queue", "again")
    backup(bed, "n1", " ".join(words))
    eq(counts(bed, "n1")["again"], 2000, "after another purge")


@case(1, oracle=False, weight=4)
def test_times_offsets_and_odd_names_are_kept(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("log", durable=True, arguments={
        "x-queue-type": "stream", "x-stream-max-segment-size-bytes": 100, "x-max-length-bytes": 1000})
    for number in range(20):
        send(channel, "log", f"{number:0200}")
    until(lambda: counts(bed, "n1")["log"] < 20, "the stream has dropped its first messages", 60)
    odd = b"odd \xff"
    bed.ctl("n1", "import_definitions", "-", stdin=json.dumps(
        {"queues": [{"vhost": "/", "name": "", "name_hex": odd.hex(), "durable": True}]}))
    send(channel, odd, "found")
    channel.queue_declare("dead", durable=True)
    channel.queue_declare("expiring", durable=True, arguments=forwarding_to("dead"))
    send(channel, "expiring", "soon", expiration="1500")
    send(channel, "expiring", "late", expiration=str(DAY_MS))
    backup(bed, "n1", "create times.bak --pace 100")
    until(lambda: counts(bed, "n1")["dead"] == 1, "the original expires", 60)
    backup(bed, "n1", "restore times.bak --to-vhost copy")
    copy = bed.channel("n1", virtual_host="copy")
    eq(copy.basic_get("expiring")[2], b"late", "a restore does not renew an expiry time")
    until(lambda: counts(bed, "n1", "copy")["dead"] >= 1, "the restored message is dead-lettered", 60)
    copy.confirm_delivery()
    copy.basic_publish("", odd, "a queue has exactly this name", mandatory=True)
    eq([count for name, count in counts(bed, "n1", "copy").items() if name.startswith("odd")], [2])
    found = peek(bed, "n1", "log", counts(bed, "n1", "copy")["log"], "copy", **{"x-stream-offset": "first"})
    offsets = [props.headers["x-stream-offset"] for _, props, _ in found]
    eq(offsets, [int(body) for _, _, body in found])
    check(offsets[0] > 0 and offsets[-1] == 19, offsets)


@case(1, oracle=False, weight=4)
def test_bad_input_changes_nothing_and_the_kept_file_is_restored(bed):
    kept, home = KEPT_FILE.read_bytes(), bed["n1"].lib
    for content, text in ((b"", "is empty"), (b'{"users": []}', "not a Warren backup"),
                          (kept[:-1], f"cut short: it ends at byte {len(kept) - 1}"),
                          (kept[:-30] + bytes([kept[-30] ^ 1]) + kept[-29:], r"damaged at byte \d+"),
                          (kept[:11] + b"\x02" + kept[12:], "format version 2")):
        (home / "bad.bak").write_bytes(content)
        for action in ("verify bad.bak", "restore bad.bak", "restore - < <(cat bad.bak)"):
            shows(backup(bed, "n1", action, code=65), text)
    (home / "kept.bak").write_bytes(kept)
    for line, code, text in (("restore none.bak", 65, "No such file"),
                             ("save kept.bak", 64, "create, verify"),
                             ("verify kept.bak --append", 64, "has no option --append"),
                             ("restore kept.bak --as x", 65, "--as needs one queue"),
                             ("create x.bak --pace 0", 65, "1 to 100"),
                             ("create x.bak --queue '('", 65, "Bad argument"),
                             ("create x.bak --queue none", 65, "no queue matches"),
                             ("create x.bak -p none", 65, "Virtual host 'none' does not exist"),
                             ("create none/x.bak", 70, "cannot write none/x.bak: No such file"),
                             ("create x.bak --erlang-cookie wrong", 69, "cookie"),
                             ("restore kept.bak --erlang-cookie wrong", 69, "cookie")):
        shows(backup(bed, "n1", line, code=code), text)
    eq((counts(bed, "n1"), last_backup(bed, "n1"), list(home.glob("x.bak*"))), ({}, None, []))
    shows(backup(bed, "n1", "verify kept.bak -n nobody@nowhere --erlang-cookie none"), "intact")
    backup(bed, "n1", "restore kept.bak")
    has_sample(bed, "n1")

    load(bed, "n1", "bulk", 1000, 1000)
    shows(backup(bed, "n1", "create - | head -c 10 > /dev/null", code=70), "closed the pipe")
    text = bed.shell("n1", f"cd {HOME} && mkdir small && unshare -m sh -c '"
                           "mount -t tmpfs -o size=64k none small;"
                           "cp kept.bak small; rabbitmqctl backup create small/kept.bak; echo exit $?;"
                           "ls -A small; cmp kept.bak small/kept.bak'")
    shows(text, "No space left on device", r"exit 70\nkept.bak\n\Z")
    until(lambda: len(re.findall("backup_failed .*cannot write", bed["n1"].tail(100_000))) == 2,
          "both failures are logged")
    eq(last_backup(bed, "n1"), None)


@case(2, second_site=1, oracle=False, weight=17)
def test_a_stopped_node_and_a_kept_store_are_saved(bed):
    fill_sample(bed, "n1")
    bed.channel("n2").queue_declare("elsewhere", durable=True, arguments={"x-replicas": 1})
    folder = "mnesia/rabbit@n1"
    shows(backup(bed, "n1", f"create running.bak --data-dir {folder}", code=65), "(?i)lock|in use")
    bed.power_off("n1")
    shows(backup(bed, "n2", "create part.bak --skip-unavailable -t 1"), "may lack messages of queue 'orders'")
    shows(backup(bed, "n1", f"create dead.bak --data-dir {folder}"), "14 messages",
          "queue 'elsewhere' .*: this node has no copy")
    home = bed["n1"].lib
    (home / folder / "store").rename(home / folder / "store.kept-1")
    shows(backup(bed, "n1", "create kept.bak --data-dir store.kept-1 --queue ranked"),
          "6 messages of 1 queue")
    shows(backup(bed, "n1", "create no.bak --data-dir /etc", code=65), "/etc is not a store")
    eq(sorted(path.name for path in home.glob("*.bak*")), ["dead.bak", "kept.bak"])
    shutil.copy(home / "dead.bak", bed["s1"].lib)
    backup(bed, "s1", "restore dead.bak")
    has_sample(bed, "s1")
