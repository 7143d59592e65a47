"""Encryption with the cookie alone: relays, upgrades, and changes that go from node to node."""

from harness import case, check, eq, shows, until
from test_first_release import previous_programs, restart
from test_tls import CONF, authority, use
from test_upgrade import FIRST, log_shows, put
from tls_relay import Relay

PAIR = ("n1", "n2")


def await_links(bed, host, **wanted):
    """Waits until the links of `host` are direct and have this encryption, given by the peer's name."""
    def links():
        return {link["peer"].split("@")[1]: link["encryption"]
                for link in bed.status(host)["links"][bed[host].node]
                if link.get("queue_traffic") == "direct"}
    until(lambda: links() == wanted, f"{host} has the links {wanted}", last=links)


def pass_message(bed):
    sender = bed.channel("n1", confirm=True)
    sender.queue_declare("q", durable=True)
    sender.basic_publish("", "q", "across")
    sender.connection.close()
    eq(bed.drain("n2", "q"), ["across"])


def restart_with(bed, host, conf):
    bed.ctl(host, "stop")
    bed[host].wait_gone()
    (bed[host].etc / "rabbitmq-env.conf").write_text(conf)
    bed.start(host)


@case(joined=False, start=False, oracle=False, table={
    "passes": ("passes", "is node rabbit@n1"),
    "decrypts": ("decrypts", "decrypts the connection"),
    "blocks TLS": ("blocks TLS", "blocks TLS")})
def test_only_a_relay_that_reads_nothing_gets_a_call_through(bed, row):
    """A tool and a node on n3 call n2, where the relay is. A proved session tells them that n1 answers."""
    mode, words = row
    bed.start("n1", "n3")
    relay = Relay(bed, "n2", "n1", mode, authority("theirs"))
    shows(bed.ctl("n3", "-n", "rabbit@n2", "status", code=69).text, words)
    shows(bed.ctl("n3", "cluster_doctor", "rabbit@n2", tool="rabbitmq-diagnostics", code=None).text, words)
    check(relay.seen and b"Control/Call" not in relay.seen, "the relay saw", relay.seen[-500:])
    eq(b"Control/Hello" in relay.seen, mode != "passes")
    eq(b"Control/Prove" in relay.seen, mode == "decrypts")
    if mode == "decrypts":
        log_shows(bed, "n1", "handshake refused", words)


@case(2, joined=False, start=False, oracle=False, weight=4)
def test_a_tool_without_encryption_is_answered_on_the_same_host_or_where_it_is_optional(bed):
    bed.start("n1")
    put(bed, FIRST, "n2")
    shows(bed.ctl("n2", "-n", "rabbit@n1", "list_users", code=69).text,
          "rabbit@n1 refuses clear text", "Upgrade the tool")
    shows(bed.shell("n1", f"{bed['n2'].bin}/rabbitmqctl list_users"), "guest")
    restart_with(bed, "n1", "CLUSTER_ENCRYPTION=optional\n")
    bed.ctl("n2", "-n", "rabbit@n1", "list_users")


@case(2, stage="upgrade", joined=False, start=False, oracle=False, weight=5)
def test_a_cluster_with_certificates_stays_encrypted_during_an_upgrade(bed):
    bed["n1"].bin = bed["n2"].bin = previous_programs()
    for host in PAIR:
        use(bed, host, "ours")
    bed.start(*PAIR)
    bed.join("n2", "n1")
    bed.await_votes(*PAIR)
    for host in PAIR:
        restart(bed, host, bed.bin)
        await_links(bed, "n1", n2="tls-certificates")
        pass_message(bed)


@case(2, oracle=False, weight=5)
def test_encryption_is_turned_off_and_on_one_node_at_a_time(bed):
    for host, mode, encryption in (("n1", "off", "tls"), ("n2", "off", "none"), ("n1", "on", "tls")):
        restart_with(bed, host, f"CLUSTER_ENCRYPTION={mode}\n")
        await_links(bed, "n1", n2=encryption)
        bed.await_votes(*PAIR)
        bed.ctl("n1", "-n", "rabbit@n2", "list_users")
        pass_message(bed)


@case(2, oracle=False, weight=10)
def test_certificates_are_introduced_and_replaced_one_node_at_a_time(bed):
    for conf, encryption in ((CONF + "CLUSTER_TLS_VERIFY=false\n", "tls"), (CONF, "tls-certificates")):
        for host in PAIR:
            use(bed, host, "ours", conf)
            restart_with(bed, host, conf)
            await_links(bed, "n1", n2=encryption)
            bed.await_votes(*PAIR)
            pass_message(bed)

    old, new = authority("ours"), authority("theirs")
    for step in ({"ca.pem": (old, new)}, {"host.pem": (new,), "host.key": (new,)}, {"ca.pem": (new,)}):
        for host, other in (PAIR, PAIR[::-1]):
            for file, sources in step.items():  # A certificate without its key must not close the port.
                (bed[host].etc / file).write_text("".join((one / file).read_text() for one in sources))
                bed.ctl(other, "cluster_doctor", bed[host].node, tool="rabbitmq-diagnostics")
    pass_message(bed)
    use(bed, "n2", "ours")
    shows(bed.ctl("n2", "-n", "rabbit@n1", "status", code=69).text, "RABBITMQ_CLUSTER_TLS_")


@case(2, joined=False, start=False, oracle=False)
def test_a_rejected_renewal_is_logged_once_and_fails_the_check(bed):
    for host in PAIR:
        use(bed, host, "ours")
    bed.start("n1")

    def check_expiry(code):
        return bed.ctl("n2", "-n", "rabbit@n1", "check_certificate_expiration", "--within", "1",
                       "--unit", "days", tool="rabbitmq-diagnostics", code=code).text
    for file, reason in (("host.pem", "is not the key"), ("host.key", "is not accepted by the CA")):
        (bed["n1"].etc / file).write_text((authority("theirs") / file).read_text())
        for _ in range(2):
            shows(check_expiry(69), reason, r"previous certificate, which ends \d{4}-")
        log_shows(bed, "n1", "certificate renewal rejected", reason)
    use(bed, "n1", "ours")
    check_expiry(0)
    eq((bed["n1"].log / "rabbit@n1.log").read_text().count("certificate renewal rejected"), 2)


@case(2, joined=False, start=False, oracle=False, table={"current": False, "earlier": True})
def test_a_tool_with_unusable_certificates_calls_only_its_own_host(bed, earlier):
    if earlier:
        put(bed, FIRST, "n1")
    bed.start("n1")
    bed["n1"].bin = bed.bin
    for host in PAIR:
        use(bed, host, "ours", CONF.replace("host.key", "gone.key"))
    shows(bed.ctl("n2", "-n", "rabbit@n1", "list_users", code=69).text, "does not connect.*gone.key")
    shows(bed.ctl("n1", "list_users").text, "Warning.*gone.key")


@case(2, joined=False, start=False, oracle=False)
def test_a_tool_still_requires_encryption_when_another_setting_is_invalid(bed):
    put(bed, FIRST, "n1")
    bed.start("n1", env={"RABBITMQ_CLUSTER_ENCRYPTION": "off"})
    for conf, env, code in (("NODE_PORT=x\n", {}, 0),
                            ("NODE_PORT=x\n", {"RABBITMQ_CLUSTER_ENCRYPTION": "required"}, 69),
                            ("NODE_PORT=x\nCLUSTER_ENCRYPTION=required\n", {}, 69),
                            ("CLUSTER_ENCRYPTION='required\n", {}, 69)):
        (bed["n2"].etc / "rabbitmq-env.conf").write_text(conf)
        shows(bed.ctl("n2", "-n", "rabbit@n1", "list_users", env=env, code=code).text,
              "Warning", "TLS" if code else "guest")
