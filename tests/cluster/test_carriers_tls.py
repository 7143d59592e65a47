"""Queue traffic takes the direct connections, and a capture of the inter-node port shows no secret."""

import socket
import struct

from harness import case, check, eq, shows, until
from test_carriers import sent_bytes
from test_tls import use

HOSTS = ("n1", "n2")
MARK = "words that only the nodes may read "
ALL_PROTOCOLS, RECEIVE_BUFFER_FORCE = 3, 33  # ETH_P_ALL, SO_RCVBUFFORCE
INTER_NODE_PORT = 25672


def read_packets(tap, into):
    """Appends the IPv4 packets of the inter-node port that `tap` has seen, and returns the total size."""
    try:
        while True:
            packet, (_, protocol, *_) = tap.recvfrom(1 << 17)
            if protocol == 0x0800 and packet[9] == socket.IPPROTO_TCP:
                if INTER_NODE_PORT in struct.unpack_from("!HH", packet, (packet[0] & 15) * 4):
                    into += packet
    except BlockingIOError:
        return len(into)


@case(count=2, joined=False, start=False, oracle=False,
      table={kind: kind for kind in ("tls", "tls-certificates", "none")})
def test_queue_traffic_on_the_direct_connection(bed, encryption):
    """The case without TLS shows that the capture finds a body that is not encrypted."""
    for host in HOSTS:
        if encryption == "tls-certificates":
            use(bed, host, "ours")
        elif encryption == "none":
            (bed[host].etc / "rabbitmq-env.conf").write_text("CLUSTER_ENCRYPTION=off\n")
    bed.start(*HOSTS)
    bed.join("n2", "n1")
    bed.until_running(HOSTS, set(HOSTS))
    for host in HOSTS:
        bed.ctl(host, "enable", "rabbitmq_prometheus", tool="rabbitmq-plugins")
    sender = bed.channel("n1", confirm=True)
    sender.queue_declare("q", durable=True)
    bodies = [MARK * count for count in (1, 400, 500, 30_000)]  # around one record, and many reads
    size = sum(map(len, bodies))
    with bed["n2"].network():
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ALL_PROTOCOLS))
    with tap:
        tap.setsockopt(socket.SOL_SOCKET, RECEIVE_BUFFER_FORCE, 64 << 20)
        tap.setblocking(False)
        bed.ctl("n2", "-n", "rabbit@n1", "set_global_parameter", "key", '"a secret in the metadata"')
        until(lambda: "a secret" in bed.ctl("n2", "list_global_parameters").stdout, "n2 has the parameter")
        before = sent_bytes(bed)
        for body in bodies:
            sender.basic_publish("", "q", body)
        eq(bed.drain("n2", "q"), bodies)
        captured = bytearray()
        until(lambda: read_packets(tap, captured) >= size, "the capture to hold the messages")
    sent = {carrier: value - before[carrier] for carrier, value in sent_bytes(bed).items()}
    check(sent["direct"] >= size and sent["grpc"] < size / 2, "bytes by carrier:", sent)
    for secret in (MARK, "a secret in the metadata", "rabbitmqcli"):
        eq(secret.encode() in captured, encryption == "none", secret)
    shows(bed.ctl("n1", "cluster_status").stdout,
          f"^Link: rabbit@n2 to rabbit@n1, state: up, encryption: {encryption}, queue traffic: direct$")
