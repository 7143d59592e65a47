"""Forms a cluster of Warren or of RabbitMQ in a bed that also has hosts without a node."""

from events import NODES
from test_http import PLUGIN

RABBITMQ_ENVIRONMENT = {
    "RABBITMQ_CONFIG_FILE": "/etc/rabbitmq/rabbitmq.conf",
    "RABBITMQ_ENABLED_PLUGINS_FILE": "/etc/rabbitmq/enabled_plugins",
    "RABBITMQ_MNESIA_BASE": "/var/lib/rabbitmq/mnesia",
    "RABBITMQ_LOG_BASE": "/var/log/rabbitmq",
    "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none",
}


def form_cluster(bed):
    bed.test.env = {**PLUGIN, **(RABBITMQ_ENVIRONMENT if bed.oracle else {})}
    for name in NODES:
        (bed[name].etc / "rabbitmq.conf").write_text("loopback_users = none\n")
    bed.start(*NODES)
    for name in NODES[1:]:
        bed.join(name, NODES[0])
    if not bed.oracle:
        bed.await_votes(*NODES)
