"""Operators list and delete MQTT sessions and retained messages."""

from urllib.parse import quote

from harness import eq, has, until
from mqtt_site import rule


def page(site, what, query=""):
    answer = site.get(f"mqtt/{what}/{site.vhost}?{query}")
    return [row.get("client_id") or row["topic"] for row in answer["items"]], answer["next"]


def is_audited(site, *words):
    lines = site.node.log_text().splitlines()
    return any(all(word in line for word in (site.vhost, *words)) for line in lines)


def leave(site, client_id, reason=0, **more):
    site.stored(client_id, filters={"t": 1}, **more).disconnect(reason)
    until(lambda: client_id in page(site, "sessions", "offline=true")[0], "the end of the connection")


@rule()
def test_mqtt_lists_are_paged_and_filtered(site):
    client = site.stored("b")
    for name in ("a", "a/1", "c/1"):
        leave(site, name)
        eq(client.publish(name, retain=True) < 128, True)
    eq(page(site, "sessions", "page_size=2"), (["a", "a/1"], "a/1"))
    eq(page(site, "sessions", "page_size=2&after=a/1"), (["b", "c/1"], None))
    eq(page(site, "sessions", "offline=true&after=a"), (["a/1", "c/1"], None))
    eq(page(site, "sessions", "contains=c/"), (["c/1"], None))
    eq(page(site, "retained", "page_size=1&after=a"), (["a/1"], "a/1"))
    eq(page(site, "retained", "filter=c/%2B&after=a"), (["c/1"], None))
    for query in ("page_size=0", "page_size=501", "page_size=x", "filter=a%23"):
        eq(site.node.http("GET", f"/api/mqtt/retained/{site.vhost}?{query}")[0], 400, query)


@rule({"http": "http", "cli": "cli"})
def test_a_deleted_mqtt_session_loses_its_queue_and_sends_its_will(site, via):
    watcher = site.client(filters={"will": 0})
    leave(site, "c", reason=4, will={"topic": "will", "payload": "", "props": {"will_delay": 3000}})
    if via == "cli":
        site.node.ctl("delete_mqtt_session", "-p", site.vhost, "c")
    else:
        eq(site.node.http("DELETE", f"/api/mqtt/sessions/{site.vhost}/c")[0], 204)
    eq(site.node.http("GET", f"/api/queues/{site.vhost}/mqtt-subscription-cqos1")[0], 404)
    eq([watcher.message().topic, site.stored("c").connack.present], ["will", False])
    until(lambda: is_audited(site, "delete_mqtt_session", f"via={via}", "client_id=c"), "the audit line")


@rule()
def test_a_connected_or_unknown_mqtt_session_is_not_deleted(site):
    site.stored("c")
    has(site.node.ctl("delete_mqtt_session", "-p", site.vhost, "c", check=False).err, "is connected")
    eq([site.node.http("DELETE", f"/api/mqtt/sessions/{site.vhost}/{name}")[0] for name in "cd"], [400, 404])


@rule()
def test_the_mqtt_routes_obey_permissions(site):
    leave(site, "c")
    for topic in ("own/1", "other/1"):
        site.client().publish(topic, retain=True)
    user = site.user(allowed=False)
    site.put(f"users/{user}", {"password": "pw", "tags": "management"})

    def status(method, what, rest=""):
        return site.node.http(method, f"/api/mqtt/{what}/{site.vhost}{rest}", user=user, password="pw")[0]

    def retained(method, *filters):
        return [status(method, "retained", "?filter=" + quote(each)) for each in filters]

    eq(status("GET", "sessions"), 401)
    site.put(f"permissions/{site.vhost}/{user}", {"configure": "", "write": "", "read": ""})
    eq([status("GET", "sessions"), status("DELETE", "sessions", "/c")], [200, 401])
    eq(retained("GET", "own/1") + retained("DELETE", "own/1"), [401, 401])
    site.allow(user)
    site.put(f"topic-permissions/{site.vhost}/{user}",
             {"exchange": "amq.topic", "write": "^own", "read": "^own"})
    eq(retained("GET", "", "other/1", "own/#"), [401, 401, 200])
    eq(retained("DELETE", "", "#", "other/1", "own/1"), [400, 401, 401, 200])
    eq([page(site, "retained")[0], status("DELETE", "sessions", "/c")], [["other/1"], 204])
    until(lambda: is_audited(site, "clear_retained_messages", user, "cleared=1"), "the audit line")
