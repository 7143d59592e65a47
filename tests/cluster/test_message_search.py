"""The tools and the API search every message of a queue, and say which ones they could not read."""

import bz2
import gzip
import json
import time
import zlib

import pika
from harness import case, eq, shows, until
from test_http import PLUGIN, ask, get, queue_at
from traffic import PERSISTENT

OURS = {"env": PLUGIN, "oracle": False}


def listed(bed, queue, *options, column="payload"):
    return [row[column] for row in bed.rows("n2", "list_messages", column, options=(queue, *options))]


def search_all(bed, path, first=None):
    """Follows the pages as the manual says, and returns the answers."""
    answers = [first or get(bed, "n2", path)]
    while answers[-1]["next"]:
        until_id = answers[-1]["until"] or ""
        answers.append(get(bed, "n2", f"{path}&from={answers[-1]['next']}&until={until_id}"))
    return answers


@case(2, weight=8, **OURS)
def test_a_search_reads_whole_and_compressed_bodies_and_counts_the_others(bed):
    channel = queue_at(bed, "n1", "q")
    text = json.dumps({"items": ["widget"] * 50, "order": "A-4711"}).encode()
    padded = b"." * (32768 - 3) + b"A-4711"
    bodies = {"plain": text, "gzip": gzip.compress(text), "zlib": zlib.compress(text),
              "fast zlib": zlib.compress(text, 3), "small window": zlib.compress(text, wbits=9),
              "far": b"." * 3_000_000 + text, "astride": padded, "packed astride": gzip.compress(padded),
              "members": gzip.compress(b"other") + gzip.compress(text), "absent": gzip.compress(b"A-4712"),
              "cut": gzip.compress(bytes(range(256)) * 99 + text)[:200], "zstd": b"\x28\xb5\x2f\xfd....",
              "like zlib": b"x^2 + y^2", "bzip2": bz2.compress(text, 5),
              "bomb": gzip.compress(bytes(65 << 20) + text, 1)}
    for name, body in bodies.items():
        channel.basic_publish("", "q", body, pika.BasicProperties(message_id=name, delivery_mode=2))
    channel.basic_publish("", "q", b"\x8b\x02", pika.BasicProperties(content_encoding="br"))
    answers = search_all(bed, "queues/%2F/q/messages?text=a-4711&truncate=0")
    eq([one["properties"]["message_id"] for answer in answers for one in answer["messages"]],
       list(bodies)[:9])
    eq({reason: sum(answer["unread"].get(reason, 0) for answer in answers)
        for reason in ("damaged", "other_compression", "too_large")},
       {"damaged": 1, "other_compression": 3, "too_large": 1})
    eq((sum(answer["examined"] for answer in answers), answers[-1]["left"]), (16, 0))
    shows(bed.ctl("n2", "list_messages", "q", "--text", "nowhere").stderr,
          "3 of the messages could not be read", "damaged", "64 MiB")


@case(2, weight=15, **OURS)
def test_a_long_search_goes_on_in_portions_and_ignores_later_messages(bed):
    channel = queue_at(bed, "n1", "q")
    bulk = bed.channel("n1")
    for n in range(30_000):
        bulk.basic_publish("", "q", f"<{n}>" + "." * 4000, PERSISTENT)
    until(lambda: bulk.queue_declare("q", passive=True).method.message_count == 30_000, "all have arrived")
    path = "queues/%2F/q/messages?text=<29999>&within=1&truncate=7"
    first = get(bed, "n2", path)
    eq((first["messages"], first["examined"] + first["left"]), ([], 30_000))
    channel.basic_publish("", "q", "<29999> again", PERSISTENT)
    answers = search_all(bed, path, first)
    eq([one["payload"] for answer in answers for one in answer["messages"]], ["<29999>"])
    eq(sum(answer["examined"] for answer in answers), 30_000)
    eq(listed(bed, "q", "--text", "<0>", "--newest", "--truncate", "3"), ["<0>"])


@case(2, weight=6, **OURS)
def test_a_listing_begins_at_the_newest_message_also_across_gaps(bed):
    channel = queue_at(bed, "n1", "q")
    for n in range(3000):
        channel.basic_publish("", "q", str(n))
    ids = listed(bed, "q", "--limit", "3000", column="id")
    channel.queue_declare("aside", durable=True)
    bed.ctl("n2", "move_messages", "q", "aside", *ids[5:2990], ids[2999], ids[2995])
    left = [str(n) for n in (*range(5), *range(2990, 2995), *range(2996, 2999))]
    eq(listed(bed, "q"), left)
    eq(listed(bed, "q", "--newest"), left[::-1])
    pages = search_all(bed, "queues/%2F/q/messages?newest=true&limit=3")
    eq([one["payload"] for page in pages for one in page["messages"]], left[::-1])
    ask(bed, "n2", "GET", "queues/%2F/q/messages?offset=3", code=400)
    ask(bed, "n2", "GET", "queues/%2F/q/messages?newest=true&state=unacked", code=400)


@case(2, weight=6, **OURS)
def test_a_stream_is_listed_from_an_offset_or_a_time(bed):
    channel = queue_at(bed, "n1", "log", 0, {"x-queue-type": "stream"})
    eq(listed(bed, "log", "--newest") + listed(bed, "log", "--time", "1h"), [])
    for n in range(600):
        if n == 400:
            time.sleep(0.05)  # Time is the subject: it lies between two messages.
            middle = str(int(time.time() * 1000))
            time.sleep(0.05)
        channel.basic_publish("", "log", str(n), PERSISTENT)
    eq(listed(bed, "log", "--offset", "598", column="offset"), [598, 599])
    eq(listed(bed, "log", "--time", middle, "--limit", "2"), ["400", "401"])
    eq(listed(bed, "log", "--time", middle, "--newest", "--limit", "2"), ["399", "398"])
    eq(listed(bed, "log", "--offset", "1", "--newest"), ["1", "0"])
    eq(listed(bed, "log", "--newest", "--limit", "999"), [str(n) for n in range(599, -1, -1)])
    eq(listed(bed, "log", "--time", "1h", "--limit", "1") + listed(bed, "log", "--offset", "600"), ["0"])


@case(2, weight=6, **OURS)
def test_the_tool_moves_chosen_found_or_all_messages(bed):
    channel = queue_at(bed, "n1", "restored")
    queue_at(bed, "n2", "live")
    for body in ("a blue", "b", "c blue", "d", "e"):
        channel.basic_publish("", "restored", body, PERSISTENT)
    for words in (("live",), ("live", "--all", "--text", "x"), ("", "--all")):
        bed.ctl("n2", "move_messages", "restored", *words, code=64)
    bed.ctl("n2", "move_messages", "restored", "missing", "--text", "nowhere", code=65)
    channel.queue_declare("short", durable=True, arguments={"x-max-length": 1})
    channel.basic_publish("", "short", "live", PERSISTENT)
    shows(bed.ctl("n2", "move_messages", "restored", "short", "--all", code=70).text, "--allow-drops")
    bed.ctl("n2", "move_messages", "restored", "short", "--text", "nowhere", "--allow-drops")
    shows(bed.ctl("n2", "move_messages", "restored", "live", "--text", "BLUE").text, "Moved 2 messages")
    last = listed(bed, "restored", column="id")[-1]
    bed.ctl("n2", "move_messages", "restored", "live", last)
    shows(bed.ctl("n2", "move_messages", "restored", "live", last, code=69).text, "1 no longer ready")
    bed.ctl("n2", "move_messages", "restored", "live", "--all")
    eq((listed(bed, "restored"), listed(bed, "live")), ([], ["a blue", "c blue", "e", "b", "d"]))
