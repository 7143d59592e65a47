"""Nodes and tools whose certificates are on a revocation list."""

import pathlib
import tempfile

from authority import Authority
from harness import case, eq, shows, until
from test_tls import CONF

LISTS = """ssl_options.crl_check = true
ssl_options.crl_sources.0 = dir
ssl_options.crl_sources.0.path = /etc/rabbitmq/lists
"""


@case(joined=False, start=False, oracle=False, conf=LISTS)
def test_a_revoked_host_is_shut_out_and_an_outdated_list_splits_no_cluster(bed):
    with tempfile.TemporaryDirectory() as folder:
        root = Authority(pathlib.Path(folder) / "root")
        issuer = Authority(pathlib.Path(folder) / "issuer", root)
        for name in ("n1", "n2", "n3"):
            issuer.issue(name)
            etc = bed[name].etc
            (etc / "ca.pem").write_bytes(root.read("ca.pem") + issuer.read("ca.pem"))
            for ending in ("pem", "key"):
                (etc / f"host.{ending}").write_bytes(issuer.read(f"{name}.{ending}"))
            (etc / "rabbitmq-env.conf").write_text(CONF)
            issuer.publish(etc / "lists", is_outdated=True)
        bed.start("n1", "n2", "n3")
        bed.join("n2", "n1")
        bed.join("n3", "n1")
        bed.await_votes("n1", "n2", "n3")
        issuer.revoke("n3")
        for name in ("n1", "n2"):
            issuer.publish(bed[name].etc / "lists")
        root.revoke("issuer")
        root.publish(bed["n3"].etc / "lists")
        lists = {path: path.read_bytes() for path in (bed["n2"].etc / "lists").iterdir()}
    for caller, callee in (("n1", "n3"), ("n3", "n1"), ("n3", "n2")):
        until(lambda: "TLS certificate is revoked" in bed.ctl(caller, "-n", f"rabbit@{callee}", "status",
                                                              code=None).text, "the refusal")
    bed.power_off("n3")
    for path in (bed["n3"].etc / "lists").iterdir():
        path.unlink()
    download = bed["n3"].etc / "lists" / "download.crl"
    download.write_bytes(b"")
    bed.start("n3", wait=False)
    bed.await_log("n3", "starts without some lists")
    bed.await_log("n3", "refuses certificates of CN=issuer")
    shows(bed.ctl("n1", "-n", "rabbit@n3", "status", code=None).text, "covered by no revocation list")
    download.write_bytes(b"".join(lists.values()))
    for name in ("n1", "n2"):
        bed.await_log(name, "handshake refused: .*rabbit@n3 .*revoked",
                      "the node's TLS certificate is revoked")
        bed.await_log("n3", f"peer=rabbit@{name} .*the caller's TLS certificate is revoked")
    eq(bed.running("n1"), {"n1", "n2"})
    bed.channel("n2").queue_declare("q", durable=True)
