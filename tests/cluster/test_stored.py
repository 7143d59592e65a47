"""What the first release stored opens whole, also when the node is killed meanwhile.

The folders come from stored/, whose README describes them.
"""

import contextlib
import json
import shutil
import tarfile
import time

from harness import TOP, case, check, eq, until
from test_durable import copies
from traffic import PERSISTENT

import pika

STORED = TOP / "tests" / "cluster" / "stored" / "first_release.tar.xz"
ENDS = {"stopped": "stopped", "killed": "killed"}
KEVIN = {"virtual_host": "shop", "credentials": pika.PlainCredentials("kevin", "kevins password")}

HELD = {  # in vhost /
    "orders": [*range(40, 200), "through an exchange"],
    "emptied": [],
    "never used": [],
    "mixed": range(0, 20, 2),  # the transient ones ended with their node
    "large": ["300000 x", "300000 y"],
    "latest": [7, 8, 9],
    "made again": ["new"],
    "jobs": ["one more"],
    "dead": range(0, 10, 2),
    "for a second": [],
    "late": range(5),
    "ranked": ["high", "high, too", "middle", "low"],
    "quorum": range(20, 100),
}


def unpack(bed, end):
    """Gives the host the first release's data; the definitions that it had told then."""
    host = bed["n1"]
    with tarfile.open(STORED) as archive:
        archive.extractall(host.folder / "stored", [m for m in archive if m.name.startswith(end)])
    (host.lib / "mnesia").mkdir(exist_ok=True)
    (host.folder / "stored" / end / "data").rename(data_of(host))
    return json.loads((host.folder / "stored" / end / "definitions.json").read_text())


def data_of(host):
    return host.lib / "mnesia" / host.node


def definitions(bed):
    bed.ctl("n1", "export_definitions", "/var/lib/rabbitmq/definitions.json")
    return json.loads((bed["n1"].lib / "definitions.json").read_text())


def brief(body):
    """A body as HELD has it."""
    text = body.decode()
    return text if len(text) < 1000 else f"{len(text)} {''.join(sorted(set(text)))}"


def all_is_there(bed, name="n1"):
    """Every queue has its messages in order; they go back to their places."""
    channel = bed.channel(name)
    until(lambda: channel.queue_declare("late", passive=True).method.message_count == len(HELD["late"]),
          "what has expired is where it belongs")
    for queue, wanted in HELD.items():
        found = [brief(body) for _, _, body in iter(lambda q=queue: channel.basic_get(q), (None, None, None))]
        eq(found, [str(body) for body in wanted], queue)
    channel.connection.close()


@case(1, start=False, weight=10, oracle=False, table=ENDS, on_disc=True)
def test_what_the_first_release_stored_is_there(bed, end):
    """After the conversion, and after a crash that follows it."""
    stored = unpack(bed, end)
    bed.start("n1")
    for _ in range(2):
        eq({**definitions(bed), "product_version": ""}, {**stored, "product_version": ""})
        all_is_there(bed)
        bed["n1"].kill()
        bed.start("n1")
    channel = bed.channel("n1", confirm=True)
    _, properties, _ = channel.basic_get("dead")
    eq(properties.headers["x-first-death-reason"], "rejected")
    channel.basic_publish("events", "order.next", "one more", PERSISTENT)  # the bindings work
    eq(bed.drain("n1", "orders")[-2:], ["through an exchange", "one more"])
    theirs = bed.channel("n1", **KEVIN)
    eq([int(theirs.basic_get("basket", True)[2]) for _ in range(10)], [*range(10)])


def slow_syncs(bed, host):
    """The environment in which each sync of the node takes 20 ms longer: one can be told from the next."""
    (host.folder / "run" / "slow-sync").write_text("20")
    return bed.slow_disc()


def on_disc(host):
    """What every write of the node changes: names, sizes, how much of the newest log is not zeros."""
    log = max((data_of(host) / "store").glob("*.log"))
    files = {path.name: path.stat().st_size for path in data_of(host).rglob("*")}
    return files, len(log.read_bytes().rstrip(b"\0"))


def kill_at_change(host, count, env):
    """Starts the node, and kills it after so many changes on its disc; False when it came up before."""
    seen, deadline = on_disc(host), time.monotonic() + 30
    host.start(env=env, wait=False)
    until(host.servers, "the process begins", pause=0.001)
    while count and not host.answers():
        check(time.monotonic() < deadline, "the node neither writes nor comes up:", host.tail())
        with contextlib.suppress(FileNotFoundError):  # an old file goes
            if seen != (seen := on_disc(host)):
                count -= 1
    host.kill()
    return not count


def killed_during_the_first_start(bed, step):
    """At every `step`th change on its disc, with the same data each time; the next start finds everything."""
    host, copy = bed["n1"], bed["n1"].folder / "copy"
    unpack(bed, "killed")
    data_of(host).rename(copy)
    env, count, before_it_was_up, slowed = slow_syncs(bed, host), 0, True, False
    while before_it_was_up:
        shutil.copytree(copy, data_of(host))
        before_it_was_up = kill_at_change(host, count, env)
        bed.start("n1")
        all_is_there(bed)
        host.kill()
        shutil.rmtree(data_of(host))
        count += step
        if not before_it_was_up and count <= 3 * step and not slowed:
            # On a busy machine several changes pass between two looks at the disc.
            (host.folder / "run" / "slow-sync").write_text("150")
            count, before_it_was_up, slowed = step, True, True
    check(count > 3 * step, "so few moments:", count)


@case(1, start=False, weight=25, oracle=False)
def test_a_node_with_the_first_releases_data_is_killed_during_their_conversion(bed):
    killed_during_the_first_start(bed, step=2)


@case(1, start=False, weight=60, long=True, oracle=False)
def test_a_node_with_the_first_releases_data_is_killed_everywhere_in_their_conversion(bed):
    killed_during_the_first_start(bed, step=1)


@case(2, joined=False, start=False, weight=15, oracle=False)
def test_queues_of_the_first_release_get_a_second_copy(bed):
    """Another node joins: it goes on with all messages when the first one stops."""
    unpack(bed, "killed")
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    for queue in HELD:
        until(lambda q=queue: copies(bed, "n1", q) == {"n1", "n2"}, f"a second copy of {queue}")
    bed.ctl("n1", "stop")
    bed["n1"].wait_gone()
    all_is_there(bed, "n2")
