"""A queue is not deleted while a node that is cut off may still confirm its messages."""

from harness import case, closes, eq, shows, until
from timers import SHORT_OUTAGE_WAIT
from traffic import PERSISTENT

ONE_COPY = {"x-replicas": 1}


def names(bed):
    return [row["name"] for row in bed.rows("n1", "list_queues", "name")]


@case(weight=20, oracle=False, steady=False, conf=SHORT_OUTAGE_WAIT)
def test_a_queue_stays_while_the_node_with_its_only_copy_is_cut_off(bed):
    publisher = bed.channel("n3", confirm=True)
    publisher.queue_declare("orders", durable=True, arguments=ONE_COPY)
    bed.cut("n3")
    refusal = "no answer from 'rabbit@n3'.*queue 'orders'.*--force.*forget_cluster_node"
    shows(bed.ctl("n1", "delete_vhost", "/", code=69).text, refusal)
    shows(bed.ctl("n1", "delete_queue", "orders", code=69).text, refusal)
    with closes(541, refusal):
        bed.channel("n1").queue_delete("orders")
    publisher.basic_publish("", "orders", "late", PERSISTENT)
    bed.heal()
    # The nodes may need longer to reconnect than a request waits.
    until(lambda: bed.rows("n1", "list_queues", "state") == [{"state": "running"}], "n1 reaches the queue")
    eq(bed.drain("n1", "orders"), ["late"])


@case(weight=15, oracle=False, steady=False)
def test_a_forced_deletion_needs_no_silent_node_and_reports_no_count(bed):
    for name in ("first", "second"):
        bed.channel("n3").queue_declare(name, durable=True, arguments=ONE_COPY)
    bed.cut("n3")
    bed.ctl("n1", "delete_queue", "first", code=69)
    shows(bed.ctl("n1", "delete_queue", "first", "--force").text, "an unknown number of ready messages")
    remainder, other = sorted(names(bed))
    shows(remainder, r"amq\.deleted-\d+-first")
    eq(other, "second")
    bed.ctl("n1", "delete_vhost", "/", "--force")
    eq(bed.rows("n1", "list_vhosts", "name"), [])
