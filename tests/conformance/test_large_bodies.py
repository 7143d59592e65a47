"""Large bodies, which a node reads straight into their blocks, arrive unchanged."""

import random
import ssl

from harness import case, eq
from test_tls import tls_node

SIZES = (1, 32 << 10, (256 << 10) - 1, 256 << 10, 131064 * 3, 131064 * 3 + 1, 5, 3 << 20, 1 << 20)


@case(node="own")
def test_large_bodies_over_tcp_and_tls_with_any_frame_size(env):
    node, port = tls_node(env, "large", "ssl_options.fail_if_no_peer_cert = false\n", ("PLAIN",))
    context = ssl.create_default_context(cafile=str(node.folder / "ca.pem"))
    bodies = [random.Random(size).randbytes(size) for size in SIZES]
    for way in ({"port": node.port}, {"port": port, "host": "localhost", "tls": context}):
        for frame_max in (131072, 20000, 4096):
            ch = env.conn(frame_max=frame_max, **way).channel()
            q = ch.declare(exclusive=True).queue
            for body in bodies:
                ch.publish("", q, body)
            same = [ch.get(q, no_ack=True).body == body for body in bodies]
            eq(same, [True] * len(bodies), (way["port"], frame_max))
    node.stop()
