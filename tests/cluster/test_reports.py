"""The report and its bundle cover everything but secrets, and dry runs show what would be lost."""

import json
import re

from harness import case, check, eq, shows, until
from traffic import PERSISTENT

SECRETS = ("pw-of-ann", "pw-of-link", "tok-of-link", "tok-of-app", "pw-in-argument", "pw-in-conf",
           "body-of-order", "PRIVATE KEY")
CONF = "auth_http.user_path = https://svc:pw-in-conf@127.0.0.1:1/user\n"


def make_shop(bed):
    bed.ctl("n1", "add_vhost", "shop")
    bed.ctl("n1", "add_user", "ann", stdin="\ufeffpw-of-ann\r\n")
    bed.ctl("n1", "authenticate_user", "ann", "pw-of-ann")
    for user in ("guest", "ann"):
        bed.ctl("n1", "set_permissions", "-p", "shop", user, ".*", ".*", ".*")
    channel = bed.channel("n1", confirm=True, virtual_host="shop")
    channel.queue_declare("invoices", durable=True, arguments={"x-queue-type": "quorum"})
    for _ in range(3):
        channel.basic_publish("", "invoices", "body-of-order", PERSISTENT)
    return channel


def bundle(bed, host):
    """Returns the names of the files, and their text."""
    bed.shell(host, "rabbitmq-diagnostics report --bundle report.tar.gz")
    names = bed.shell(host, "tar -tzf report.tar.gz").replace("warren-report/", "").split()
    return names, bed.shell(host, "tar -xzOf report.tar.gz")


@case(3, oracle=False, conf=CONF, weight=6)
def test_a_bundle_has_all_nodes_and_no_secret_even_while_its_own_node_is_down(bed):
    channel = make_shop(bed)
    channel.basic_consume("invoices", lambda *_: None, arguments={"x-password": "pw-in-argument"})
    bed.ctl("n1", "set_parameter", "-p", "shop", "federation-upstream", "far",
            '{"uri": "amqp://ann:pw-of-link@127.0.0.1:1?token=tok-of-link"}')
    bed.ctl("n1", "set_global_parameter", "app-token", '"tok-of-app"')
    report = bed.ctl("n2", "report", tool="rabbitmq-diagnostics").text
    shows(report, "queues for vhost / ", "queues for vhost shop ", "^invoices\t")
    check("invoices" not in bed.ctl("n2", "report", "-p", "/").text.partition("Listing queues")[2])
    rows = bed.ctl("n2", "report", "--formatter", "json_stream").stdout.splitlines()
    eq([row["vhost"] for row in map(json.loads, filter(None, rows)) if row.get("name") == "invoices"],
       ["shop"])

    names, text = bundle(bed, "n2")
    for node in ("n1", "n2", "n3"):
        for part in ("report.txt", "verdict.txt", "log.txt", "settings.txt", "timeline.json", "metrics.txt"):
            check(f"nodes/rabbit@{node}/{part}" in names, node, part, names)
    shows(text, "^invoices\t", "^rabbitmq_queues ", r"ann:\(hidden\)@")
    check("Missing:" not in text, re.findall("Missing:.*", text))
    json.loads(bed.shell("n2", "tar -xzOf report.tar.gz warren-report/nodes/rabbit@n1/timeline.json"))
    users = json.loads(bed.ctl("n1", "export_definitions", "-").stdout)["users"]
    hashes = [user["password_hash"] for user in users]
    cookie = bed.shell("n2", "cat ~/.erlang.cookie").strip()
    eq([secret for secret in (*SECRETS, *hashes, cookie) if secret in text + report], [])

    bed.ctl("n2", "report", "--bundle", "none.tar.gz", "--erlang-cookie", "wrong", code=69)
    bed.shell("n2", "test ! -e none.tar.gz")
    bed["n2"].kill()
    names, text = bundle(bed, "n2")
    for name in ("objects.txt", "nodes/rabbit@n2/log.txt", "nodes/rabbit@n3/metrics.txt"):
        check(name in names, name, names)
    shows(text, "^Missing: node rabbit@n2 does not answer")


@case(3, oracle=False, weight=6)
def test_dry_runs_count_the_losses_and_change_nothing(bed):
    channel = make_shop(bed)
    channel.queue_declare("own", exclusive=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True,
                             arguments={"x-delayed-type": "direct"})
    bed.ctl("n1", "add_super_stream", "-p", "shop", "clicks", "--partitions", "2")
    bed.ctl("n1", "set_topic_permissions", "-p", "shop", "ann", "amq.topic", "a", "b")
    bed.ctl("n1", "set_user_limits", "ann", '{"max-channels": 5}')
    first = bed.rows("n1", "list_messages", "id", options=("-p", "shop", "invoices"))[0]["id"]
    before = bed.ctl("n1", "export_definitions", "-").stdout

    def plan(line, host="n2"):
        return bed.ctl(host, *line.split(), "--dry-run").text

    until(lambda: "messages: 3" in plan("delete_vhost shop"), "the sums have the messages")
    for line, *wanted in (
            ("purge_queue -p shop invoices", "^Affected messages: 3$"),
            ("delete_queue -p shop invoices", "^Affected messages: 3$", "^Affected consumers: 0$"),
            ("delete_queue -p shop own", "^Affected messages: 0$"),
            ("delete_queue -p shop absent", "would fail: no queue 'absent'"),
            ("delete_super_stream -p shop clicks", "'clicks-0' .* is deleted", "'clicks-1' .* is deleted"),
            ("move_messages -p shop invoices own --text order", "^Affected messages: 3$"),
            (f"move_messages -p shop invoices own {first}", f"Message {first} has the key 'invoices'"),
            ("cancel_delayed_messages -p shop later --all", "^Affected messages: 0$"),
            ("clear_retained_messages -p shop #", "^Affected messages: 0$"),
            ("delete_user ann", "^Affected permissions: 1$", "^Affected connections: 0$"),
            ("set_permissions -p shop ann a b c", "ann"),
            ("clear_permissions -p shop ann", "are cleared"),
            ("clear_topic_permissions -p shop ann", "amq.topic"),
            ("clear_user_limits ann all", 'will be {} instead of {"max-channels":5}'),
            ("set_vhost_tags shop live", "tags will be 'live'"),
            ("close_all_connections -p shop why", "^Affected connections: 1$"),
            ("close_all_user_connections guest why", "^Affected connections: 1$"),
            ("delete_member -p shop invoices rabbit@n3", "falls from 3 to 2"),
            ("shrink rabbit@n3", "^Affected copies: 1$"),
            ("forget_cluster_node rabbit@n1", "'own' .* only copy", "^Affected queues: 1$"),
            ("stop_app", "^Affected connections: 0$"),
            ("migrate discard", "^Affected queues: 4$")):
        text = plan(line)
        shows(text, *wanted, "nothing was done")
        check("Warning" not in text and ("would fail" in text) == ("absent" in line), line, text)
    eq(bed.ctl("n1", "export_definitions", "-").stdout, before)
    eq(channel.queue_declare("invoices", passive=True).method.message_count, 3)
    bed.ctl("n3", "stop_app")
    shows(plan("reset", "n3"), "loses all", "^Affected copies of other queues: 3$")
