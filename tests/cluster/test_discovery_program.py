"""An operator's program names the peers of a first start."""

import re

from harness import TOP, case, check, eq, shows, until
from test_boot import ALL, one_cluster

CONF = """cluster_formation.peer_discovery_backend = program
cluster_formation.program.command = PATH=/var/lib/rabbitmq:$PATH sh /var/lib/rabbitmq/list-peers
cluster_formation.program.timeout = 2000
cluster_formation.target_cluster_size_hint = 3
cluster_formation.discovery_retry_limit = 1000
"""
FRESH = {"conf": CONF, "joined": False, "start": False, "oracle": False, "weight": 10}
# These stand for the tools that the manual's programs call.
TOOLS = {"AWS": ("aws", r"printf 'n3.ec2.internal\tn1.ec2.internal\tn2.ec2.internal\n'"),
         "Consul": ("consul",
                    r"printf 'Node ID Address DC\nn1 a1 10.0.0.1 dc\nn2 a2 10.0.0.2 dc\nn3 a3 ::3 dc'")}


def install(hosts, script, name="list-peers"):
    for host in hosts:
        draft = host.lib / "draft"
        draft.write_text(f"#!/bin/sh\n{script}\n")
        draft.chmod(0o755)
        draft.rename(host.lib / name)


@case(**FRESH, table={service: service for service in TOOLS})
def test_three_nodes_form_one_cluster_with_the_program_of_the_manual_for(bed, service):
    manual = (TOP / "docs/operate/clustering.md").read_text()
    install(bed, re.search(rf"# list-peers for {service}\n(.*?)```", manual, re.S)[1])
    tool, script = TOOLS[service]
    install(bed, script, tool)
    bed.start(*ALL)
    one_cluster(bed)
    shows(bed.ctl("n2", "discover_peers", tool="rabbitmq-diagnostics").text, "rabbit@n1", "rabbit@n3")


@case(**FRESH)
def test_no_node_founds_a_cluster_from_a_list_that_is_incomplete_or_has_failed(bed):
    install(bed, 'echo "$WARREN_NODE"')
    bed.start(*ALL, wait=False)
    bed.await_log("n1", "peer discovery: ")
    for script, reason in (("echo n1 n2 n3; echo denied >&2; exit 3", "has ended with status 3: denied"),
                           ("echo n1 n2 n3; sleep 987", "has not ended within 2000 ms"),
                           ("echo n1 n2 n3 '{}'", "has printed '{}', which is not the name"),
                           ("yes n1", "has printed more than 262144 bytes")):
        install([bed["n1"]], script)
        bed.await_log("n1", reason)
    for name in ALL:
        check(not bed[name].answers(), f"{name} serves before it has found its peers")
    install(bed, "echo n1 rabbit@n2 n3")
    for name in ALL:
        bed[name].wait_ready(60)
    one_cluster(bed)
    until(lambda: not bed.shell("n1", "pgrep -fx 'sleep 987'", code=None), "the slow program is killed")


@case(1, **{**FRESH, "conf": CONF.replace("hint = 3", "hint = 1")},
      env={"RABBITMQ_DEFAULT_PASS": "guest", "AWS_SECRET_ACCESS_KEY": "key"})
def test_the_program_gets_the_secrets_of_the_cloud_and_not_those_of_the_broker(bed):
    install(bed, 'echo "$RABBITMQ_DEFAULT_PASS,$AWS_SECRET_ACCESS_KEY" >/var/lib/rabbitmq/seen; echo n1')
    bed.start("n1")
    eq((bed["n1"].lib / "seen").read_text(), ",key\n")
