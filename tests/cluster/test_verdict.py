"""The API and the tools give one verdict, through alarms, a dead node and a lost majority."""

import json

from harness import case, check, eq, shows, until
from test_http import PLUGIN, ask, get, queue_at
from traffic import PERSISTENT

OURS = {"env": PLUGIN, "oracle": False}


def add_user(bed, name, tag, permission=".*"):
    ask(bed, "n1", "PUT", f"users/{name}", {"password": name, "tags": tag}, code=201)
    bed.ctl("n1", "set_permissions", name, *[permission] * 3)


def await_verdict(bed, level, can_lose, *kinds, user="guest"):
    def summary():
        verdict = get(bed, "n1", "verdict", user=user)
        return verdict["level"], verdict["can_lose"], {one["kind"] for one in verdict["findings"]}, verdict

    def matches():
        *found, verdict = summary()
        return found == [level, can_lose, set(kinds)] and verdict
    return until(matches, f"the verdict {level} with {kinds}", last=summary)


@case(weight=10, **OURS)
def test_every_user_and_the_tools_see_an_alarm_and_a_dead_node(bed):
    add_user(bed, "dev", "management", "^$")
    queue_at(bed, "n1", "q", 0, {"x-queue-type": "quorum"})
    bed.await_copies("n1")
    await_verdict(bed, "good", 1, user="dev")
    shows(bed.ctl("n1", "verdict").text, "All is well", "can lose 1 more node")

    bed.ctl("n2", "set_vm_memory_high_watermark", "0.00001")
    verdict = await_verdict(bed, "warning", 1, "alarm", user="dev")
    shows(verdict["findings"][0]["text"], "rabbit@n2 is short of memory")
    shows(" ".join(verdict["unexamined"]), "need the tag monitoring")
    bed.ctl("n2", "set_vm_memory_high_watermark", "0.6")

    bed["n3"].kill()
    for user in ("dev", "guest"):
        verdict = await_verdict(bed, "warning", 0, "node_absent", user=user)
    eq(verdict["unexamined"], ["the queues and alarms of rabbit@n3"])
    of_tool = json.loads(bed.ctl("n1", "verdict", "--formatter", "json", code=1).stdout)
    for other in (of_tool, bed.status("n1")["verdict"]):
        eq(other | {"time": 0}, verdict | {"time": 0})
    check(bed.ctl("n1", "cluster_status").stdout.endswith(bed.ctl("n1", "verdict", code=1).stdout))
    eq([one["name"] for row in get(bed, "n1", "problems") if row["kind"] == "not_examined"
        for one in row["examples"]], ["rabbit@n3"])


@case(weight=10, **OURS)
def test_a_lost_majority_first_advises_bringing_the_nodes_back(bed):
    add_user(bed, "dev", "management")
    queue_at(bed, "n1", "q", 0, {"x-queue-type": "quorum"})
    bed.await_copies("n1")
    bed.power_off("n2", "n3")
    verdict = await_verdict(bed, "outage", 0, "no_majority", "queue_unavailable", "node_absent", user="dev")
    eq(verdict["findings"][0]["kind"], "no_majority")
    check("force_boot" not in json.dumps(verdict), "a user who cannot run the commands gets them")
    bed.ctl("n1", "verdict", code=69)
    text = bed.ctl("n1", "cluster_status").text
    eq(text.count("force_boot"), 1)
    check(text.index("Start rabbit@n2, rabbit@n3") < text.index("force_boot"), text)
    bed.start("n2", "n3")
    await_verdict(bed, "good", 1)
    bed.ctl("n3", "stop_app")
    shows(bed.ctl("n3", "verdict", code=1).text, "The broker on rabbit@n3 is stopped", "Not examined")


@case(weight=10, **OURS)
def test_the_verdict_explain_and_the_health_check_agree_on_a_queue_without_a_leader(bed):
    queue_at(bed, "n1", "q", 0, {"x-queue-type": "quorum"})
    for name in ("a", "b"):
        bed.ctl("n1", "set_policy", name, "^q$", '{"max-length": 9}')
    bed.await_copies("n1")
    leaders = ("n1", "check_for_quorum_queues_without_an_elected_leader")
    bed.ctl(*leaders, tool="rabbitmq-diagnostics")
    bed.power_off("n2", "n3")
    await_verdict(bed, "outage", 0, "no_majority", "queue_unavailable", "node_absent", "policies_tie")
    bed.ctl(*leaders, tool="rabbitmq-diagnostics", code=69)
    shows(bed.ctl("n1", "explain", "queue", "q", code=1).text, "has no leader", "'a' and 'b' tie")


@case(1, conf="collect_statistics_interval = 500\n", weight=8, **OURS)
def test_growing_queues_and_dropped_messages_count_only_for_the_users_of_their_vhost(bed):
    bed.ctl("n1", "add_vhost", "other")
    ask(bed, "n1", "PUT", "users/dev", {"password": "dev", "tags": "management"}, code=201)
    bed.ctl("n1", "set_permissions", "-p", "other", "dev", ".*", ".*", ".*")
    channel = queue_at(bed, "n1", "q")

    def found():
        for key in ("q", "missing"):
            channel.basic_publish("", key, "m", PERSISTENT)
        return {one["kind"] for one in get(bed, "n1", "verdict")["findings"]}
    until(lambda: found() == {"queue_growing", "messages_dropped"}, "both findings", last=found)
    verdict = get(bed, "n1", "verdict", user="dev")
    eq(verdict["level"], "good")
    shows(verdict["unexamined"][0], "no permissions")
