"""Any node tells the age and the fate of a queue's messages, and who has deleted a queue."""

import re
import time

from harness import case, check, eq, shows, until
from test_http import ALL, ask, by_name, get, queue_at
from traffic import PERSISTENT

OURS = {"env": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_management,rabbitmq_prometheus"}, "oracle": False}
AGE = "oldest_message_age_ms"


def metric(bed, host, name):
    return float(re.search(rf"^{re.escape(name)} (\S+)", bed.metrics(host), re.M)[1])


@case(weight=15, **OURS)
def test_the_age_of_the_oldest_message_survives_a_failover_and_a_restart_of_all_nodes(bed):
    before = time.time()
    for host, name, kind in (("n1", "old", "classic"), ("n2", "log", "stream"), ("n1", "young", "quorum")):
        queue_at(bed, host, name, 0, {"x-queue-type": kind}).basic_publish("", name, "m", PERSISTENT)
        until(lambda: (get(bed, "n3", f"queues/%2F/{name}").get(AGE) or 0) > 300, "a different age")
    after = time.time()
    queue_at(bed, "n3", "empty")
    bed.await_copies("n3")

    def check_ages():
        until(lambda: sum(bool(row.get(AGE)) for row in get(bed, "n3", "queues")) == 3, "the ages are known")
        least = time.time() - after
        rows = get(bed, "n3", f"queues?page=1&page_size=3&sort={AGE}&sort_reverse=true")["items"]
        eq([row["name"] for row in rows], ["old", "log", "young"])
        check(all(least <= row[AGE] / 1000 <= time.time() - before for row in rows), rows)
        return rows[0]["message_account"]

    eq(check_ages()["received"], 1)
    until(lambda: metric(bed, "n1", "warren_oldest_message_age_seconds") > 0.9, "the metric")
    bed["n1"].kill()
    account = check_ages()
    check(account["since"] > after * 1000 and (account["initial"], account["received"]) == (1, 0), account)
    for host in ("n2", "n3"):
        bed[host].kill()
    bed.start(*ALL)
    check_ages()


@case(2, weight=5, **OURS)
def test_each_message_is_counted_under_one_fate(bed):
    queue_at(bed, "n1", "q", 0, {"x-max-length": 20})
    channel = bed.channel("n2", confirm=True)
    for _ in range(27):
        channel.basic_publish("", "q", "m", PERSISTENT)
    for settle in (channel.basic_ack,) * 2 + (lambda tag: channel.basic_reject(tag, False),) * 3:
        settle(channel.basic_get("q")[0].delivery_tag)
    ids = [one["id"] for one in get(bed, "n2", "queues/%2F/q/messages?limit=4")["messages"]]
    ask(bed, "n2", "DELETE", "queues/%2F/q/messages", {"ids": ids})
    channel.basic_get("q")
    channel.queue_purge("q")
    bed.ctl("n2", "set_policy", "brief", "q", '{"message-ttl": 1}')
    for _ in range(5):
        channel.basic_publish("", "q", "m", PERSISTENT)
    row = until(lambda: (row := get(bed, "n2", "queues/%2F/q"))["messages"] == 1 and row, "the expiry")
    eq({name: count for name, count in row["message_account"].items() if count and name != "since"},
       dict(received=32, dropped=7, acknowledged=2, rejected=3, removed=4, purged=10, expired=5))
    eq(bed.rows("n2", "list_queues", "message_account"), [{"message_account": row["message_account"]}])


@case(2, weight=12, **OURS)
def test_a_hung_consumer_on_another_node_is_named_and_parked_queues_are_not(bed):
    bed.ctl("n1", "set_policy", "soon", ".*", '{"stuck-after": 1000}')
    dying = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}
    queue_at(bed, "n1", "dead")
    for name, arguments in (("expiring", dying | {"x-message-ttl": 0}), ("abandoned", {}),
                            ("retry", dying | {"x-message-ttl": 600_000}), ("work", {})):
        queue_at(bed, "n1", name, 0, arguments).basic_publish("", name, "m", PERSISTENT)
    worker = bed.channel("n2")
    worker.basic_consume("work", lambda *_: None, consumer_tag="billing")
    until(lambda: metric(bed, "n1", 'warren_stuck_queues{cause="hung_consumer"}') == 1, "the metric")
    eq({row["kind"]: [one["name"] for one in row["examples"]] for row in get(bed, "n2", "problems")
        if row["kind"].startswith("queue_")}, {"queue_stuck": ["work"], "queue_unconsumed": ["abandoned"]})
    shows(bed.ctl("n2", "explain", "queue", "work", code=1).text, "consumer 'billing' of user 'guest'")
    rows = by_name(bed.rows("n2", "list_queues", "name", "parked"))
    eq((rows["dead"]["parked"], rows["retry"]["parked"]), ("dead_letters", "retry"))
    worker.basic_ack(1)
    until(lambda: metric(bed, "n1", 'warren_stuck_queues{cause="hung_consumer"}') == 0, "the warning ends")


@case(2, weight=5, **OURS)
def test_an_exchange_shows_the_last_unroutable_keys_of_all_nodes(bed):
    first, second = bed.channel("n1", confirm=True), bed.channel("n2", confirm=True)
    first.exchange_declare("shop")
    for key in (*map(str, range(100)), "99"):
        first.basic_publish("shop", key, "m")
    second.queue_declare("brief", arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "shop"})
    second.basic_publish("", "brief", "m")
    rows = until(lambda: (rows := get(bed, "n1", "exchanges/%2F/shop/unroutable"))[8:] and rows, "both nodes")
    eq({(row["routing_key"], row["count"], row["user"] or row["queue"]) for row in rows},
       {("brief", 1, "brief"), ("99", 2, "guest"), *((str(key), 1, "guest") for key in range(92, 99))})
    eq(len(bed.rows("n2", "list_unroutable", "--exchange", "shop")), 9)
    first.exchange_delete("shop")
    first.exchange_declare("shop")
    until(lambda: not bed.rows("n2", "list_unroutable"), "a new exchange has no keys")


@case(2, weight=5, **OURS)
def test_users_see_the_audit_events_of_their_own_vhosts_from_all_nodes(bed):
    ask(bed, "n1", "PUT", "vhosts/other", code=201)
    ask(bed, "n1", "PUT", "users/dev", {"password": "dev", "tags": "management"}, code=201)
    bed.ctl("n1", "set_permissions", "dev", "", "", "")
    bed.ctl("n1", "set_policy", "-p", "other", "secret", "x", '{"max-length": 1}')
    queue_at(bed, "n1", 'a "b" vhost=other').queue_delete('a "b" vhost=other')
    rows = get(bed, "n2", "audit", user="dev")
    eq([(row["action"], row["name"], row["user"], row["node"]) for row in rows],
       [("delete_queue", 'a "b" vhost=other', "guest", "rabbit@n1")])
    for path in ("audit/other", "exchanges/other/amq.direct/unroutable"):
        ask(bed, "n2", "GET", path, user="dev", code=401)
    eq([row["action"] for row in get(bed, "n2", "audit?limit=3")],
       ["delete_queue", "set_policy", "set_permissions"])
    eq([row["vhost"] for row in bed.rows("n2", "list_audit_events", "--text", "secret")], ["other"])
    queue_at(bed, "n1", "q")
    ask(bed, "n2", "PUT", "queues/%2F/q/pause", user="dev", code=401)
    bed.ctl("n2", "delete_vhost", "other")
    bed.ctl("n2", "add_vhost", "other")
    bed.ctl("n2", "set_permissions", "-p", "other", "dev", "", "", "")
    eq(get(bed, "n2", "audit/other", user="dev"), [], "the events of the earlier virtual host")
