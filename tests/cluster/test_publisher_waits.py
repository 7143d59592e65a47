"""The tools and the API say why publishers wait, whichever node is asked."""

from harness import case, check, eq, shows, until
from test_http import PLUGIN, get, quoted
from traffic import Publisher

QUOTA = "max-publish-rate"


@case(oracle=False, env=PLUGIN, weight=8)
def test_a_rate_quota_is_named_on_every_node(bed):
    """The publisher's node is not the leader's, and the publisher waits only for parts of a second."""
    bed.channel("n1").queue_declare("q", durable=True)
    bed.ctl("n1", "set_vhost_limits", f'{{"{QUOTA}": 5}}')
    publisher = Publisher(bed, "n2", "q")

    def explain(host, *subject):
        return bed.ctl(host, "explain", *subject, code=None).text

    until(lambda: QUOTA in explain("n1", "queue", "q"), "the leader knows of the wait")
    for host in ("n1", "n2", "n3"):
        text = explain(host, "queue", "q")
        shows(text, f"1 publishing connection in its virtual host waits on {bed['n2'].node}: .*{QUOTA}")
        check("discs" not in text, text)
    row, = (row for row in get(bed, "n3", "connections") if row["wait_reason"])
    eq((row["wait_reason"], row["node"]), ("rate_quota", bed["n2"].node))
    shows(row["wait_text"], QUOTA)
    shows(bed.ctl("n3", "explain", "connection", row["name"], code=1).text, f"its publishes wait: .*{QUOTA}")
    eq(get(bed, "n1", f"explain/connection/{quoted(row['name'])}")["ok"], False)
    shows(explain("n1", "connection", "nobody"), "no connection 'nobody'")

    bed.ctl("n1", "clear_vhost_limits")
    until(lambda: QUOTA not in explain("n1", "connection", row["name"]), "the wait is forgotten")
    publisher.finish()
