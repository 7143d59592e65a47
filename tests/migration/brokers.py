"""The two sides of a migration: a real RabbitMQ and a cluster of Warren, both on loopback."""

import os
import urllib.parse

import pika

import node as nodes
import servers
from harness import until

USER, PASSWORD = "admin", "old s3cret/:@"
PLUGINS = ("rabbitmq_management", "rabbitmq_mqtt", "rabbitmq_stream_management", "rabbitmq_shovel_management",
           "rabbitmq_federation_management")
QUIET_ERLANG = "+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}"


def quoted(name):
    return urllib.parse.quote(name, safe="")


class Broker(nodes.Node):
    """A node of either kind with listeners for MQTT and streams."""

    def __init__(self, kind, name, folder, config="", plugins=PLUGINS, **more):
        self.mqtt_port, self.stream_port = nodes.free_port(), nodes.free_port()
        if "rabbitmq_mqtt" in plugins:
            config += f"mqtt.listeners.tcp.1 = 127.0.0.1:{self.mqtt_port}\n"
        if "rabbitmq_stream" in str(plugins):
            config += f"stream.listeners.tcp.1 = 127.0.0.1:{self.stream_port}\n"
            config += "stream.advertised_host = localhost\n"
        super().__init__(kind, name, folder, "collect_statistics_interval = 500\n" + config, plugins, **more)

    def api(self, method, path, body=None):
        status, answer = self.http(method, "/api/" + path, body, USER, PASSWORD)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer

    def channel(self, vhost="/", name="test", user=USER, password=PASSWORD):
        """A channel on a new connection, which lives as long as the channel is referenced."""
        return pika.BlockingConnection(pika.ConnectionParameters(
            "127.0.0.1", self.port, vhost, pika.PlainCredentials(user, password), heartbeat=0,
            client_properties={"connection_name": name})).channel()

    def ready(self, queue, vhost="/"):
        channel = self.channel(vhost)
        with channel.connection:
            return channel.queue_declare(queue, passive=True).method.message_count


class RabbitMQ(Broker):
    """`programs` has the folders of the scripts and of Erlang. Nodes of one cluster share `epmd_port`."""

    def __init__(self, name, folder, programs, epmd_port, config="", plugins=PLUGINS):
        sbin, erlang = programs
        env = {"PATH": f"{erlang}:{os.environ['PATH']}", "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": QUIET_ERLANG}
        # In rabbitmq.conf, RabbitMQ 4.0 takes a password with a colon for an encrypted value.
        env["RABBITMQ_DEFAULT_PASS"] = PASSWORD
        super().__init__("oracle", name, folder, f"default_user = {USER}\n{config}",
                         plugins, bin_dir=sbin, env=env, epmd_port=epmd_port)
        self.url = f"http://127.0.0.1:{self.http_port}"

    def start(self, timeout=300, wait=True):
        known = len(self.log_text())
        super().start(timeout, wait)
        until(lambda: "Server startup complete" in self.log_text()[known:], "the end of the start", timeout)
        self.major = int(self.api("GET", "overview")["rabbitmq_version"].split(".")[0])
        return self

    def clear(self):
        """Leaves the broker as it was after its first start."""
        for row in self.api("GET", "parameters/shovel"):
            self.api("DELETE", f"parameters/shovel/{quoted(row['vhost'])}/{quoted(row['name'])}")
        for vhost in self.api("GET", "vhosts"):
            self.api("DELETE", "vhosts/" + quoted(vhost["name"]))
        for user in self.api("GET", "users"):
            if user["name"] != USER:
                self.api("DELETE", "users/" + quoted(user["name"]))
        self.api("PUT", "vhosts/%2F", {})
        until(lambda: not self.api("GET", "connections"), "the old connections to end")


def programs_in(prefix):
    if prefix is None:
        root = servers.unpacked("rabbitmq-server")
        return next(root.glob("usr/lib/rabbitmq/lib/rabbitmq_server-*/sbin")), root / "usr/lib/erlang/bin"
    return prefix / "lib" / "rabbitmq" / "sbin", prefix / "bin"
