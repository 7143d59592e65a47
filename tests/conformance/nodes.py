"""The nodes of a run: one configuration per group name, started when first needed."""

import json
import os
import subprocess
import threading

import node as node_mod
import remote_queues
import tokens
import transports

MANAGED = ("rabbitmq_management", "rabbitmq_event_exchange",
           "rabbitmq_consistent_hash_exchange")

# What a group's node is started with: config text, plugins, environment, listen address.
GROUPS = {
    "main": dict(plugins=MANAGED),
    "alarm": dict(),
    "short": dict(config="handshake_timeout = 1500\nchannel_max = 20\nmax_message_size = 5000\n"
                         "consumer_timeout = 1000\nlog.exchange = true\n"
                         "credential_validator.validation_backend = "
                         "rabbit_credential_validator_min_password_length\n"
                         "credential_validator.min_length = 4\n",
                  logs_env=False,
                  oracle_advanced="[{rabbit,[{channel_tick_interval,300}]}].\n"),
    "mqtt": dict(config=lambda folder: transports.listeners(folder / "mqtt-certificates", "mqtt")
                 + f"prometheus.tcp.port = {node_mod.free_port()}\n",
                 plugins=("rabbitmq_management", "rabbitmq_prometheus",
                          "rabbitmq_mqtt", "rabbitmq_web_mqtt")),
    # RabbitMQ does not start with the settings of the group above.
    "plain_mqtt": dict(config=lambda _: f"mqtt.listeners.tcp.1 = {node_mod.free_port()}\n",
                       plugins=("rabbitmq_management", "rabbitmq_mqtt")),
    "conns": dict(config="connection_max = 3\nconsumer_max_per_channel = 2\n"),
    "advanced": dict(advanced="[{rabbit,[{default_consumer_prefetch,{false,3}}]}].\n"),
    "tokens": dict(config=lambda folder: tokens.Issuer(folder).config(),
                   plugins=("rabbitmq_management", "rabbitmq_auth_backend_oauth2")),
    "stomp": dict(config=lambda folder: transports.listeners(folder / "stomp-certificates", "stomp")
                  + "stomp.max_frame_size = 300000\n",
                  plugins=("rabbitmq_management", "rabbitmq_stomp", "rabbitmq_web_stomp")),
    "stomp_tcp": dict(config=lambda _: f"stomp.listeners.tcp.1 = {node_mod.free_port()}\n",
                      plugins=("rabbitmq_management", "rabbitmq_stomp")),
    "stream": dict(config=lambda folder: transports.listeners(folder / "stream-certificates", "stream", web=False)
                   + f"prometheus.tcp.port = {node_mod.free_port()}\nmax_message_size = 900000\n",
                   plugins=("rabbitmq_stream_management", "rabbitmq_prometheus")),
    "websocket": dict(config=lambda _: "".join(f"{key} = {node_mod.free_port()}\n" for key in (
        "mqtt.listeners.tcp.1", "stomp.listeners.tcp.1", "web_mqtt.tcp.port", "web_stomp.tcp.port",
        "prometheus.tcp.port")) + "web_stomp.use_http_auth = true\nweb_stomp.ws_opts.max_frame_size = 2000000\n",
        plugins=("rabbitmq_management", "rabbitmq_prometheus", "rabbitmq_web_mqtt", "rabbitmq_web_stomp")),
    "departed": dict(config=lambda _: "".join(f"{name}.listeners.tcp.1 = {node_mod.free_port()}\n"
                                              for name in ("mqtt", "stomp")),
                     plugins=("rabbitmq_management", "rabbitmq_mqtt", "rabbitmq_stomp")),
    "own": None,
}


class Nodes:
    """Starts nodes lazily and ends every one that it started.

    The main node is one of `members` nodes of a cluster; those of all other groups are alone.
    """

    def __init__(self, kind, folder, keep=False, bin_dir=None, members=1):
        self.kind, self.folder, self.keep, self.bin_dir = kind, folder, keep, bin_dir
        self.members, self.joined = members, []
        self.running, self.lock, self.locks = {}, threading.Lock(), {}
        self.extra, self._by_thread = [], {}
        self.epmd_port = None
        if kind == "oracle":
            state = folder / "epmd_port"
            if state.exists():
                self.epmd_port = int(state.read_text())
            else:
                self.epmd_port = node_mod.free_port()
                state.write_text(str(self.epmd_port))
            subprocess.run(["epmd", "-daemon", "-port", str(self.epmd_port)], check=True)

    def make(self, name, **kw):
        """A node that is not started yet, in a new folder; stopped at the end of the run."""
        node_mod.remove(self.folder / name)
        special = kw.pop("oracle_advanced", None)
        if callable(kw.get("config")):
            kw["config"] = kw["config"](self.folder)
        if special and self.kind == "oracle":
            kw["advanced"] = special
        made = node_mod.Node(self.kind, name, self.folder, bin_dir=self.bin_dir,
                             epmd_port=self.epmd_port, **kw)
        with self.lock:
            self.extra.append(made)
            self._by_thread.setdefault(threading.get_ident(), []).append(made)
        return made

    def end_test(self, shared):
        """Returns the incidents of the nodes that the calling thread's test has made, and of dead shared ones.

        The log of a shared node that lives is read at the end of the run.
        """
        with self.lock:
            own = self._by_thread.pop(threading.get_ident(), [])
        for stopped in (one for one in own if one.process is None):
            # The folders stay in memory until the run ends, and each store reserves 64 MiB.
            for reserve in stopped.folder.glob("data/*/store*/RESERVE"):
                reserve.unlink()
        return node_mod.incidents_of(own + [one for one in (shared, *self.joined) if one and one.died()])

    def get(self, group):
        """The running node of a group, or None for tests that start their own."""
        if GROUPS.get(group, 0) is None:
            return None
        with self.lock:
            lock = self.locks.setdefault(group, threading.Lock())
        with lock:
            node = self.running.get(group)
            if isinstance(node, node_mod.Node) and node.died():
                node.start()  # one crash should not hide what the other tests have to say
            if group not in self.running:
                try:
                    self.running[group] = self._kept(group) or self._started(group)
                    self._remember(group)
                except Exception as error:
                    self.running[group] = error
            if isinstance(self.running[group], Exception):
                raise RuntimeError(f"node of group {group}: {self.running[group]}")
            return self.running[group]

    def _started(self, group):
        """The group's new node; the main one after all other members have joined it."""
        if group != "main" or self.members == 1:
            return self.make(group, **GROUPS[group]).start()
        settings = {**GROUPS[group], "config": remote_queues.CONFIG, "steady": True}
        first = self.make(group, **settings).start()
        remote_queues.add_ballast(first)
        for number in range(2, self.members + 1):
            member = self.make(f"{group}{number}", **settings).start()
            for words in (("stop_app",), ("join_cluster", first.name), ("start_app",)):
                member.ctl(*words)
            self.joined.append(member)
        return first

    def _remember(self, group):
        if self.keep:
            n = self.running[group]
            (self.folder / f"{group}.json").write_text(json.dumps(
                [n.port, n.dist_port, n.http_port, n.process.pid if n.process else 0]))

    def _kept(self, group):
        """A node that an earlier run with --keep left running."""
        state = self.folder / f"{group}.json"
        if not self.keep or not state.exists():
            return None
        settings = {k: v for k, v in GROUPS[group].items() if k != "oracle_advanced"}
        if callable(settings.get("config")):
            settings["config"] = settings["config"](self.folder)
        old = node_mod.Node(self.kind, group, self.folder, bin_dir=self.bin_dir,
                            epmd_port=self.epmd_port, **settings)
        old.port, old.dist_port, old.http_port, old_pid = json.loads(state.read_text())
        old.env["RABBITMQ_NODE_PORT"], old.env["RABBITMQ_DIST_PORT"] = \
            str(old.port), str(old.dist_port)
        if not old.answers():
            return None
        text = (f"management.tcp.port = {old.http_port}\nmanagement.tcp.ip = 127.0.0.1\n"
                if "management" in str(GROUPS[group].get("plugins")) else "")
        old.config_path.write_text(text + settings.get("config", ""))
        return old

    def stop(self, hard=False):
        """Stops everything that this run started; kept groups stay."""
        kept = {id(n) for n in self.running.values()} if self.keep else set()
        for made in self.extra:
            if id(made) not in kept:
                (made.kill9 if hard and made.process else made.stop)()
        if self.kind == "oracle" and not self.keep:
            subprocess.run(["epmd", "-port", str(self.epmd_port), "-kill"], check=False,
                           capture_output=True, env={**os.environ,
                                                     "ERL_EPMD_RELAXED_COMMAND_CHECK": "1"})
