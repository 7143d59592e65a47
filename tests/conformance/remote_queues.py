"""Makes a cluster place new queues away from the node to which the tests connect.

The locator `balanced` chooses the node with the fewest queues, so that node first gets more empty queues
than the others will have. Exclusive queues always stay on their client's node.
"""

from amqp_wire import Connection
from timers import LATE_BALANCING

CONFIG = "queue_leader_locator = balanced\n" + LATE_BALANCING
VHOST, BALLAST = "ballast", 600
LOCAL = {"x-queue-master-locator": "client-local"}  # for a queue that the client's own node must lead


def add_ballast(node):
    """Requires that no other node has joined yet."""
    node.ctl("add_vhost", VHOST)
    node.ctl("set_permissions", "-p", VHOST, "guest", ".*", ".*", ".*")
    connection = Connection("127.0.0.1", node.port).open(vhost=VHOST)
    channel = connection.channel()
    for number in range(BALLAST):
        channel.declare(f"ballast-{number}")
    connection.close()


def is_ballast_enough(node):
    """Whether a new queue is still placed on another node."""
    node.http("PUT", f"/api/queues/{VHOST}/probe", {})
    return node.http("GET", f"/api/queues/{VHOST}/probe")[1]["node"] != node.name
