"""Gives each MQTT test a virtual host and clients for it, over TCP, TLS or WebSocket."""

import transports
from harness import case, eq
from mqtt_wire import DISCONNECT, Client

WHY = "the rules are those of RabbitMQ 4.2 and of the MQTT standards"


class Site:
    def __init__(self, env, way="tcp", node=None):
        self.env, self.way, self.web, self.node = env, way, way in transports.WEB, node or env.node
        self.vhost = env.name("v")
        self.put(f"vhosts/{self.vhost}", {})
        self.allow("guest")

    def put(self, path, body):
        status, answer = self.node.http("PUT", f"/api/{path}", body)
        assert status in (201, 204), (path, status, answer)

    def get(self, path):
        status, answer = self.node.http("GET", f"/api/{path}")
        eq(status, 200, path)
        return answer

    def allow(self, user):
        self.put(f"permissions/{self.vhost}/{user}", {"configure": ".*", "write": ".*", "read": ".*"})

    def user(self, allowed=True):
        """A new user with the password "pw"."""
        name = self.env.name("u")
        self.put(f"users/{name}", {"password": "pw", "tags": ""})
        if allowed:
            self.allow(name)
        return name

    def raw(self, version=5, certificate=None):
        client = Client(transports.connect(self.node, "mqtt", self.way, certificate), version, self.web)
        self.env.undo(client.shut)
        return client

    def login(self, user="guest"):
        return {"user": f"{self.vhost}:{user}", "password": "guest" if user == "guest" else "pw"}

    def client(self, client_id=None, version=5, user="guest", filters=None, **more):
        """A client that has connected and subscribed."""
        client = self.raw(version)
        eq(client.connect(client_id or self.env.name("c"), **self.login(user), **more).reason, 0, "CONNACK")
        if filters:
            eq(client.subscribe(filters), [options & 3 for options in filters.values()], "SUBACK")
        return client

    def stored(self, client_id, **more):
        """A client of version 5.0 whose session outlives its connection."""
        return self.client(client_id, clean=False, props={"session_expiry": 3600}, **more)

    def amqp(self, key="#"):
        """An AMQP channel that consumes what is published with this binding key."""
        channel = self.env.ch(vhost=self.vhost, port=self.node.port)
        queue = channel.declare(exclusive=True).queue
        channel.bind(queue, "amq.topic", key)
        channel.consume(queue, no_ack=True)
        return channel


def rule(table=None, web=False, long=False):
    """Registers a test that takes a Site, for each transport.

    Without --long it runs over TCP, with `web` also over WebSocket, and with `long` not at all.
    """
    cases, long_cases = transports.each_way(table, web)

    def register(function):
        def test(env, chosen):
            way, argument = chosen
            function(Site(env, way), *([argument] if table else []))
        test.__name__, test.__doc__ = function.__name__, function.__doc__
        test.__module__ = function.__module__
        return case("mqtt", oracle=False, reason=WHY, table=cases, long=True if long else long_cases)(test)
    return register


def closes(client, reason, what=""):
    """The server closes the connection. Only version 5.0 is told the reason."""
    got = [(each.kind, each.reason) for each in client.last_packets()]
    eq(got, [(DISCONNECT, reason)] if client.version == 5 else [], what)


def topics_until(client, last):
    """The topics of the messages that come before the one with the topic `last`."""
    return list(iter(lambda: client.message().topic, last))
