"""The programs of the suite: how each is built and run. Owner: tests/clients/run."""

import collections
import os
import pathlib
import subprocess

import flows
import node
from harness import until

HERE = pathlib.Path(__file__).resolve().parent
Program = collections.namedtuple("Program", "name function")
PROGRAMS = []


def program(function):
    """Adds `function(suite) -> (number passed, [failures])` to the list."""
    PROGRAMS.append(Program(function.__name__, function))
    return function


def environment(suite, **more):
    return {**os.environ, "AMQP_PORT": str(suite.port), "AMQP_BROKER": suite.kind, "PYTHONDONTWRITEBYTECODE": "1",
            "HOME": str(suite.folder), **more}


def build(command, env=None, cwd=None):
    done = subprocess.run([str(word) for word in command], env=env, cwd=cwd, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]}: exit {done.returncode}: {done.stdout[-1200:]}")


@program
def durability(suite):
    return flows.durability(suite)


@program
def notes_page(suite):
    return flows.notes_page(suite)


@program
def java(suite):
    classes = suite.folder / "classes"
    path = ":".join(f"/usr/share/java/{jar}.jar" for jar in ("amqp-client", "slf4j-api"))
    build(["javac", "-proc:none", "-cp", path, "-d", classes, HERE / "java" / "Client.java"])
    return suite.run_command("java", ["java", "-XX:TieredStopAtLevel=1", "-Xshare:auto", "-cp",
                                      f"{classes}:{path}", "Client"], environment(suite))


@program
def go(suite):
    """Debian keeps Go libraries as source below one GOPATH; the compiler's cache is the user's."""
    env = environment(suite, GOPATH="/usr/share/gocode", GO111MODULE="off", GOFLAGS="-p=2",
                      GOCACHE=os.environ.get("GOCACHE", os.path.expanduser("~/.cache/go-build")))
    build(["go", "build", "-o", suite.folder / "go_client", "main.go"], env, HERE / "go")
    return suite.run_command("go", [suite.folder / "go_client"], env)


@program
def pika(suite):
    return suite.run_command("pika", ["/usr/bin/python3", HERE / "python" / "pika_client.py"],
                             environment(suite))


def certificates(folder):
    """An authority and a certificate of this host, for two days."""
    openssl = lambda *args: build(["openssl", *args], cwd=folder)  # noqa: E731
    openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "ca.key", "-out", "ca.pem",
            "-days", "2", "-subj", "/CN=Clients CA", "-addext", "keyUsage=keyCertSign")
    openssl("req", "-newkey", "rsa:2048", "-nodes", "-keyout", "server.key", "-out", "server.csr",
            "-subj", "/CN=localhost")
    (folder / "server.ext").write_text("subjectAltName=DNS:localhost,IP:127.0.0.1\n")
    openssl("x509", "-req", "-in", "server.csr", "-CA", "ca.pem", "-CAkey", "ca.key",
            "-CAcreateserial", "-out", "server.pem", "-days", "2", "-extfile", "server.ext")


def over_tls(suite, name, command):
    """All cases of a program once more, on a TLS listener of a node of its own."""
    port = node.free_port()
    one = suite.node(name)
    certificates(one.folder)
    one.config_path.write_text(
        f"listeners.ssl.default = {port}\n" + "".join(
            f"ssl_options.{key} = {one.folder}/{file}\n" for key, file in (
                ("cacertfile", "ca.pem"), ("certfile", "server.pem"), ("keyfile", "server.key"))))
    one.start()
    return suite.run_command(name, command, environment(
        suite, AMQP_PORT=str(port), AMQP_TLS_CA=str(one.folder / "ca.pem")))


@program
def pika_tls(suite):
    return over_tls(suite, "pika_tls", ["/usr/bin/python3", HERE / "python" / "pika_client.py"])


@program
def php(suite):
    return suite.run_command("php", ["php", "-d", "include_path=/usr/share/php",
                                     HERE / "php" / "client.php"], environment(suite))


@program
def ruby(suite):
    return suite.run_command("ruby", ["ruby", HERE / "ruby" / "client.rb"], environment(suite))


def npm_folder(suite):
    """Where the packages of node/package-lock.json are, fetched once per checkout."""
    with suite.npm:
        folder = HERE / "node"
        if not (folder / "node_modules" / ".package-lock.json").exists():
            build(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder)
        return folder


@program
def amqplib(suite):
    folder = npm_folder(suite)
    return suite.run_command("amqplib", ["node", folder / "amqplib.mjs"], environment(suite))


@program
def amqplib_tls(suite):
    return over_tls(suite, "amqplib_tls", ["node", npm_folder(suite) / "amqplib.mjs"])


@program
def cloudamqp(suite):
    folder = npm_folder(suite)
    return suite.run_command("cloudamqp", ["node", folder / "cloudamqp.mjs"], environment(suite))


def celery_flows(suite, name, backend):
    marks = suite.folder / name
    (marks / "results").mkdir(parents=True)
    env = environment(suite, JOBS_MARKS=str(marks), JOBS_QUEUE=name,
                      JOBS_BACKEND=backend or f"file://{marks}/results",
                      C_FORCE_ROOT="1", PYTHONPATH=str(HERE / "celery"))
    return suite.run_command(name, ["/usr/bin/python3", HERE / "celery" / "flows.py"], env)


@program
def celery(suite):
    return celery_flows(suite, "celery", "rpc://")


@program
def celery_chord(suite):
    return celery_flows(suite, "celery_chord", None)


@program
def celery_groups(suite):
    if suite.kind == "oracle":
        return 0, []  # RabbitMQ has no message groups.
    node = suite.node("celery_groups").start()
    node.ctl("set_policy", "order", "^celery", '{"group-by": "header:customer"}')
    env = environment(suite, AMQP_PORT=str(node.port), JOBS_EVENTS=str(node.folder / "events"),
                      C_FORCE_ROOT="1", PYTHONPATH=str(HERE / "celery"))
    return suite.run_command("celery_groups", ["/usr/bin/python3", HERE / "celery" / "groups.py"], env)


@program
def celery_pace(suite):
    if suite.kind == "oracle":
        return 0, []  # RabbitMQ cannot pace a queue.
    node = suite.node("celery_pace").start()
    node.ctl("set_policy", "pace", "^(early|late|countdown)$", '{"max-unacked": 2}')
    node.ctl("set_policy", "retry", "^rejected$",
             '{"max-unacked": 2, "delayed-retry-type": "all", "delayed-retry-min": 1000}')
    env = {**environment(suite, AMQP_PORT=str(node.port), JOBS_EVENTS=str(node.folder / "events"),
                         JOBS_CTL=str(node.bin / "rabbitmqctl"), JOBS_NODE=node.name,
                         C_FORCE_ROOT="1", PYTHONPATH=str(HERE / "celery")), **node.env}
    return suite.run_command("celery_pace", ["/usr/bin/python3", HERE / "celery" / "pace.py"], env)


@program
def messenger_pace(suite):
    if suite.kind == "oracle":
        return 0, []  # RabbitMQ cannot pace a queue.
    node = suite.node("messenger_pace").start()
    node.ctl("set_policy", "pace", "^jobs$", '{"max-unacked": 1}', "--apply-to", "queues")
    command = ["php", "-d", "include_path=/usr/share/php", HERE / "php" / "messenger_pace.php"]
    return suite.run_command("messenger_pace", command, environment(suite, AMQP_PORT=str(node.port)))


@program
def librabbitmq(suite):
    binary = suite.folder / "c_client"
    build(["gcc", "-std=gnu11", "-Wall", "-Wextra", "-Wno-clobbered", "-o", binary,
           HERE / "c" / "client.c", "-lrabbitmq"])
    return suite.run_command("librabbitmq", [binary], environment(suite))


@program
def amqp_tools(suite):
    return suite.run_command("amqp_tools", ["bash", HERE / "c" / "tools.sh"],
                             environment(suite, TOOLS_OUT=str(suite.folder / "tools.out")))


@program
def tutorials(suite):
    desk = suite.folder / "tutorials"
    desk.mkdir()
    return suite.run_command("tutorials", ["/usr/bin/python3", HERE / "python" / "tutorials.py"],
                             environment(suite, TUTORIAL_DESK=str(desk)))


@program
def proton_messages(suite):
    return suite.run_command("proton_messages", ["/usr/bin/python3", HERE / "amqp10" / "proton_messages.py"],
                             environment(suite))


@program
def mqtt(suite):
    """The MQTT clients, on a node of their own."""
    port, web_port = node.free_port(), node.free_port()
    suite.node("mqtt", plugins=("rabbitmq_mqtt", "rabbitmq_web_mqtt"),
               config=f"mqtt.listeners.tcp.1 = {port}\nweb_mqtt.tcp.port = {web_port}\n").start()
    return suite.run_command("mqtt", ["/usr/bin/python3", HERE / "mqtt" / "clients.py"],
                             environment(suite, MQTT_PORT=str(port), WEB_MQTT_PORT=str(web_port)))


@program
def amqp10(suite):
    """The AMQP 1.0 clients, on a node of their own."""
    folder = HERE / "amqp10"
    if not (folder / "node_modules" / ".package-lock.json").exists():
        build(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder)
    one = suite.node("amqp10", plugins=("rabbitmq_management",)).start()
    env = environment(suite, AMQP_PORT=str(one.port), HTTP_PORT=str(one.http_port))
    results = [suite.run_command("proton", ["/usr/bin/python3", folder / "qpid_proton.py"], env),
               suite.run_command("rhea", ["node", folder / "rhea.mjs"], env)]
    return sum(passed for passed, _ in results), [failure for _, failures in results for failure in failures]


@program
def stomp(suite):
    """The STOMP clients, on a node of their own."""
    folder, port, web_port = HERE / "stomp", node.free_port(), node.free_port()
    if not (folder / "node_modules" / ".package-lock.json").exists():
        build(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder)
    suite.node("stomp", plugins=("rabbitmq_stomp", "rabbitmq_web_stomp"),
               config=f"stomp.listeners.tcp.1 = {port}\nweb_stomp.tcp.port = {web_port}\n").start()
    env = environment(suite, STOMP_PORT=str(port), WEB_STOMP_PORT=str(web_port))
    results = [suite.run_command(name, [interpreter, folder / file], env) for name, interpreter, file in (
        ("stomp_py", "/usr/bin/python3", "stomp_py.py"), ("net_stomp", "perl", "net_stomp.pl"),
        ("php_stomp", "php", "client.php"), ("stomp_npm", "node", "clients.mjs"))]
    return sum(passed for passed, _ in results), [failure for _, failures in results for failure in failures]


@program
def stream(suite):
    """RabbitMQ's stream client for Node.js, on a cluster that advertises only its second node."""
    folder, ports = HERE / "stream", [node.free_port() for _ in range(3)]
    if not (folder / "node_modules" / ".package-lock.json").exists():
        build(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder)
    advertised = f"stream.advertised_host = 127.0.0.1\nstream.advertised_port = {ports[1]}\n"
    members = [suite.node(f"stream{number}", plugins=("rabbitmq_stream",), steady=True,
                          config=f"stream.listeners.tcp.1 = {port}\n{advertised}")
               for number, port in enumerate(ports)]
    for member in members:
        member.env["WARREN_RUN_DIR"] = members[0].env["WARREN_RUN_DIR"]  # where nodes find each other
        member.start()
    for member in members[1:]:
        for words in (("stop_app",), ("join_cluster", members[0].name), ("start_app",)):
            member.ctl(*words)
    for member in members:
        until(lambda: member.ctl("check_protocol_listener", "stream", tool="rabbitmq-diagnostics",
                                 check=False).rc == 0, "the port of the stream protocol", 60)
    members[0].ctl("await_online_quorum_plus_one", tool="rabbitmq-upgrade")
    members[0].expect("ended by signal 9 ")  # The client kills it.
    return suite.run_command("stream", ["node", folder / "client.mjs"], environment(
        suite, STREAM_PORT=str(ports[1]), DOOMED_PORT=str(ports[0]), DOOMED_PID=str(members[0].process.pid)))


@program
def websocket(suite):
    """All protocols over WebSocket, from a browser."""
    folder, mqtt_port, stomp_port = HERE / "websocket", node.free_port(), node.free_port()
    if not (folder / "node_modules" / ".package-lock.json").exists():
        build(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder)
    broker = suite.node("websocket", plugins=("rabbitmq_management", "rabbitmq_web_mqtt", "rabbitmq_web_stomp"),
                        config=f"web_mqtt.tcp.port = {mqtt_port}\nweb_stomp.tcp.port = {stomp_port}\n"
                               "mqtt.listeners.tcp = none\nstomp.listeners.tcp = none\n").start()
    return suite.run_command("websocket", ["node", folder / "browser.mjs"], environment(
        suite, WEB_MQTT_PORT=str(mqtt_port), WEB_STOMP_PORT=str(stomp_port), HTTP_PORT=str(broker.http_port)))
