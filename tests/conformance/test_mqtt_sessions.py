"""Persistent MQTT sessions whose queues an operator or a policy deletes."""

from urllib.parse import quote

from harness import eq, until
from mqtt_site import rule, topics_until


def queues(site):
    names = (row["name"].partition("mqtt-subscription-")[2] for row in site.get(f"queues/{site.vhost}"))
    return sorted(filter(None, names))


def delete(site, name):
    eq(site.node.http("DELETE", f"/api/queues/{site.vhost}/{name}")[0], 204)


def sessions(site):
    lines = site.node.ctl("list_mqtt_sessions", "-s", "-p", site.vhost).out.splitlines()
    return sorted(line.split("\t")[0] for line in lines)


@rule({"offline": (False, "c"), "connected": (True, "c"), "long_id": (True, "c" * 300)})
def test_no_session_is_present_after_its_queue_was_deleted(site, case):
    connected, client_id = case
    client = site.stored(client_id, filters={"t": 1})
    if not connected:
        client.disconnect()
    delete(site, "mqtt-subscription-" + quote(queues(site)[0], safe=""))
    if connected:
        client.last_packets()
    client = site.stored(client_id, filters={"t": 1})
    eq([client.connack.present, client.disconnect()], [False, []])
    eq(site.client().publish("t"), 0)
    client = site.stored(client_id)
    eq([client.connack.present, client.message().topic], [True, "t"])


@rule({"offline": False, "connected": True})
def test_a_session_that_has_lost_one_queue_is_not_present_and_keeps_the_other(site, connected):
    client = site.stored("c", filters={"lost": 0, "kept": 1})
    if not connected:
        client.disconnect()
    delete(site, "mqtt-subscription-cqos0")
    if connected:
        client.last_packets()
    site.client().publish("kept")
    client = site.stored("c")
    eq([client.connack.present, client.message().topic], [False, "kept"])
    client.disconnect()
    client = site.stored("c")
    eq(client.connack.present, True)
    client.disconnect()
    delete(site, "mqtt-subscription-cqos1")
    eq(site.stored("c").connack.present, False)


@rule()
def test_a_clean_start_does_not_count_as_the_loss_of_a_queue(site):
    site.stored("c", filters={"t": 1}).disconnect()
    site.client("c", props={"session_expiry": 3600}).disconnect()
    eq([queues(site), site.stored("c").connack.present], [[], True])


@rule({"policy": "policies", "operator_policy": "operator-policies"})
def test_an_expires_policy_ends_the_sessions_that_are_not_connected(site, kind):
    will = {"topic": "will", "payload": "", "props": {"will_delay": 3000}}
    connected = site.stored("connected", filters={"will": 1})
    site.stored("gone", filters={"a": 0, "b": 1}, will=will).disconnect(4)
    site.stored("other", filters={"b": 1}).disconnect()
    site.put(f"{kind}/{site.vhost}/idle", {"pattern": "^mqtt-subscription-(connected|gone)",
                                           "definition": {"expires": 200}, "apply-to": "queues"})
    until(lambda: queues(site) == ["connectedqos1", "otherqos1"], "the queues expire", 30)
    eq(topics_until(connected, "will"), [], "the will is due when its session ends")
    eq(sessions(site), ["connected", "other"])
    connected.disconnect()
    until(lambda: sessions(site) == ["other"], "the session ends after its connection", 30)
    eq([site.stored(name).connack.present for name in ("gone", "connected", "other")], [False, False, True])
