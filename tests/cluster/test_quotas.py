"""Quotas count over the whole cluster, and are copied to a standby and into a backup."""

import json
import time

from harness import case, check, eq, until
from test_backup import backup
from test_standby import caught_up, follow
from traffic import Publisher, drained, nothing_lost

ALL = ("n1", "n2", "n3")
RATE = 20


def quotas(bed, host):
    return {(row["name"], row["limit"]): row for row in bed.rows(host, "list_quotas")}


@case(oracle=False, weight=8)
def test_publishers_on_three_nodes_share_one_rate(bed):
    """A slow machine only lowers the rate. The simulation checks that the whole rate is used."""
    bed.channel("n1").queue_declare("q", durable=True)
    bed.ctl("n1", "set_vhost_limits", '{"max-publish-rate": 0}')
    for host in ALL:
        until(lambda h=host: quotas(bed, h), f"{host} has the limit")
    publishers = [Publisher(bed, host, "q") for host in ALL]

    def waiting():
        return quotas(bed, "n1")["/", "max-publish-rate"]["waiting_publishers"]

    until(lambda: waiting() == 3, "n1 knows of all three publishers")
    began = time.monotonic()
    bed.ctl("n1", "set_vhost_limits", json.dumps({"max-publish-rate": RATE}))
    for publisher in publishers:
        until(lambda p=publisher: len(p.confirmed) >= RATE, f"{publisher.name} gets its share")
    confirmed = sum(len(publisher.confirmed) for publisher in publishers)
    seconds = time.monotonic() - began
    check(confirmed <= RATE * (seconds + 1) * 1.5, confirmed, "messages in", seconds, "s")

    bed.ctl("n1", "set_vhost_limits", '{"max-publish-rate": 0}')
    until(lambda: waiting() == 3, "all three wait again")
    bed["n3"].kill()
    until(lambda: waiting() == 2, "the dead node counts no more")
    bed.ctl("n1", "clear_vhost_limits")
    for publisher in publishers[:2]:
        publisher.wait_more(RATE)
    for publisher in publishers:
        publisher.finish()
    nothing_lost(publishers, drained(bed, "n1"))


@case(1, second_site=1, oracle=False, weight=4)
def test_quotas_are_restored_from_a_backup_and_copied_to_a_standby(bed):
    of_vhost = {"max-publish-rate": 1, "max-publish-byte-rate": 2, "max-stored-bytes": 3,
                "max-mqtt-sessions": 4, "max-retained-messages": 5}
    wanted = {**{("/", name): value for name, value in of_vhost.items()}, ("kevin", "max-publish-rate"): 6}

    def values(host):
        return {key: row["value"] for key, row in quotas(bed, host).items()}

    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("q", durable=True)
    for _ in range(50):
        channel.basic_publish("", "q", "more than the quotas allow")
    bed.ctl("n1", "add_user", "kevin", "secret")
    bed.ctl("n1", "set_user_limits", "kevin", '{"max-publish-rate": 6}')
    bed.ctl("n1", "set_vhost_limits", json.dumps(of_vhost))
    backup(bed, "n1", "create all.bak")
    bed.ctl("n1", "clear_vhost_limits")
    bed.ctl("n1", "delete_user", "kevin")
    channel.queue_delete("q")
    backup(bed, "n1", "restore all.bak")
    follow(bed, "s1", ("n1",))
    caught_up(bed, "s1")
    for host in ("n1", "s1"):
        eq(values(host), wanted)
        until(lambda h=host: bed.rows(h, "list_queues", "--online", "messages") == [{"messages": 50}],
              "all messages")
