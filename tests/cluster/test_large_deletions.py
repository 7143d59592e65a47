"""A deletion whose parts are freed in slices survives a crash, and its name can be used again."""

import json

from harness import Bed, case, eq

QUEUES = 300
KEYS = 20


def fill(bed: Bed) -> None:
    """The rows are too many for the checkpoint of one turn."""
    bindings = [{"vhost": "large", "source": "amq.direct", "destination": f"q{n}",
                 "destination_type": "queue", "routing_key": str(key), "arguments": {}}
                for n in range(QUEUES) for key in range(KEYS)]
    queues = [{"vhost": "large", "name": f"q{n}", "durable": True, "auto_delete": False, "arguments": {}}
              for n in range(QUEUES)]
    bed.ctl("n1", "import_definitions",
            stdin=json.dumps({"vhosts": [{"name": "large"}], "queues": queues, "bindings": bindings}))


def count_bindings(bed: Bed, node: str) -> int:
    return len(bed.rows(node, "list_bindings", "routing_key", options=("-p", "large")))


@case(3)
def test_a_large_vhost_that_is_deleted_and_added_again_is_empty_after_a_loss_of_power(bed: Bed) -> None:
    nodes = ("n1", "n2", "n3")
    fill(bed)
    eq(count_bindings(bed, "n3"), QUEUES * (KEYS + 1))
    bed.ctl("n1", "force_checkpoint", tool="rabbitmq-queues")
    bed.ctl("n1", "delete_vhost", "large")
    bed.ctl("n1", "force_checkpoint", tool="rabbitmq-queues")
    bed.ctl("n2", "add_vhost", "large")
    eq([count_bindings(bed, node) for node in nodes], [0, 0, 0])
    bed.power_off(*nodes)
    bed.start(*nodes)
    eq([count_bindings(bed, node) for node in nodes], [0, 0, 0])
