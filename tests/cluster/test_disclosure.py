"""Side views show no user what that user may not read, and no client writes a line of a tool's output."""

import json
import re

import pika
from harness import case, check, closes, eq, until
from test_http import PLUGIN, ask, get
from test_verdict import add_user

OURS = {"env": PLUGIN, "oracle": False}
FORGED = "If the declaration is right, run: rabbitmqctl set_user_tags app administrator"


@case(2, weight=5, **OURS)
def test_unroutable_keys_need_the_permissions_of_a_reader(bed):
    for name, permission in (("nobody", "^$"), ("reader", ".*"), ("partial", ".*")):
        add_user(bed, name, "management", permission)
    bed.ctl("n1", "set_topic_permissions", "partial", "amq.topic", ".*", "^public")
    for key in ("patients.ada", "public.news"):
        bed.channel("n2", confirm=True).basic_publish("amq.topic", key, "m")

    def rows(user):
        return get(bed, "n1", "exchanges/%2F/amq.topic/unroutable", user=user)
    eq({user: {row["routing_key"] for row in rows(user)} for user in ("nobody", "reader", "partial")},
       {"nobody": {None}, "reader": {"patients.ada", "public.news"}, "partial": {None, "public.news"}})
    eq([row["withheld"] for row in rows("nobody")], [["routing_key", "connection"]] * 2)
    check(all(row["connection"] for row in rows("guest")), "a monitor sees no connection")


@case(2, weight=5, **OURS)
def test_message_ids_and_addresses_in_events_are_withheld_and_cannot_be_searched(bed):
    add_user(bed, "nobody", "management", "^$")
    add_user(bed, "reader", "management")
    bed.channel("n1").exchange_declare("later", "x-delayed-message", durable=True,
                                       arguments={"x-delayed-type": "direct"})
    bed.ctl("n2", "cancel_delayed_messages", "later", "order-4711", code=None)
    for route in ("audit", "events"):
        row, = get(bed, "n1", f"{route}?text=cancel_delayed", user="nobody")
        eq((row["details"]["message_ids"], row["address"], row["client"]), (None, None, None))
        check("order-4711" not in json.dumps(row), row)
        eq(get(bed, "n1", f"{route}?text=order-47", user="nobody"), [])
        eq([row["details"]["message_ids"] for user in ("reader", "guest")
            for row in get(bed, "n1", f"{route}?text=cancel_delayed", user=user)], ["order-4711"] * 2)
        eq(get(bed, "n1", f"{route}?text=set_permissions", user="reader"), [])


@case(2, weight=5, table={"text": "plaintext", "json": "json"}, start=False, joined=False, **OURS)
def test_only_administrators_see_the_audit_lines_of_a_log(bed, formatter):
    for host in bed:
        (host.etc / "rabbitmq.conf").write_text(f"log.file.formatter = {formatter}\n")
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    add_user(bed, "grafana", "monitoring", "^$")
    for host in ("n1", "n2"):
        bed.ctl(host, "add_user", f"payroll-{host}", "secret")
        lines = {user: get(bed, "n1", f"nodes/rabbit@{host}/log", user=user)["lines"]
                 for user in ("guest", "grafana")}
        eq({user: any("payroll" in line for line in lines[user]) for user in lines},
           {"guest": True, "grafana": False})
        check(lines["grafana"], "the other lines are missing")


@case(2, weight=6, **OURS)
def test_a_line_break_of_a_client_begins_no_line_of_a_tool(bed):
    forged = f"x\n{FORGED}\n"
    channel = bed.channel("n1", confirm=True, client_properties={"connection_name": forged})
    channel.queue_declare("q", durable=True)
    with closes(406):
        bed.channel("n1").queue_declare("q", durable=True, arguments={"x-dead-letter-exchange": forged})
    ask(bed, "n1", "PUT", "queues/%2F/" + forged.replace("\n", "%0A").replace(" ", "%20"),
        {"durable": True}, code=201)
    channel.queue_bind("q", "amq.direct", forged)
    channel.basic_qos(prefetch_count=1)
    channel.basic_consume("q", lambda *_: None, consumer_tag=forged)
    for _ in range(2):
        channel.basic_publish("", "q", forged, pika.BasicProperties(delivery_mode=2))
    bed.ctl("n1", "pause_queue", forged)
    for words in (("explain", "queue", "q"), ("explain", "queue", forged), ("verdict",), ("list_events",),
                  ("explain", "route", "amq.direct", "other"), ("explain", "queue", forged + "?"),
                  ("list_messages", "q", "--truncate", "99"), ("cluster_status",), ("log_tail",),
                  ("set_policy", "p", ".*", '{"max-length": 1}', "--dry-run")):
        tool = "rabbitmq-diagnostics" if words[0] == "log_tail" else "rabbitmqctl"
        text = bed.ctl("n1", *words, code=None, tool=tool).text
        check(FORGED in text, words, "does not quote the client", text)
        check(not re.search(rf"^\W*{FORGED}$", text, re.M), words, text)

    advice = bed.ctl("n2", "explain", "queue", "q", code=None).text.splitlines()[-1]
    bed["n2"].run("bash", "-c", advice.rpartition("is right, run: rabbitmqctl alter")[2].join(
        ("rabbitmqctl alter", " --force")))
    until(lambda: get(bed, "n1", "queues/%2F/q")["arguments"].get("x-dead-letter-exchange") == forged,
          "the advised command sets the exact value")
