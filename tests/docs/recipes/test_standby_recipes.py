"""The recipes of docs/operate/standby.md, with one node at each site."""

from harness import case, eq, shows, until
from test_recipes import BODIES, fill, follow


@case(names=("a", "b"), joined=False, weight=6)
def test_standby_from_start_to_end(bed):
    def copy_credential():
        credential = bed.shell("a", "cat /var/lib/rabbitmq/standby.key").strip()
        bed.shell("b", f"echo {credential} > /var/lib/rabbitmq/standby.key")

    fill(bed, "a")
    follow(bed, "operate/standby.md", "Make a credential")
    copy_credential()
    shows(follow(bed, "operate/standby.md", "Start the standby"), "^Role: standby", "^Link: following")
    bed.power_off("a")
    shows(follow(bed, "operate/standby.md", "The primary is lost"), "complete up to")
    bed.start("a")
    until(lambda: "Role: fenced" in bed.ctl("a", "standby", "status").stdout, "a is fenced")
    follow(bed, "operate/standby.md", "The former primary returns")
    bed.ctl("a", "standby", "switchover")
    bed.ctl("b", "standby", "wait", "--timeout", "30")
    follow(bed, "operate/standby.md", "Switch over")
    bed.ctl("a", "standby", "wait", "--timeout", "30")
    bed.ctl("a", "standby", "switchover")
    bed.ctl("b", "standby", "wait", "--timeout", "30")
    follow(bed, "operate/standby.md", "End the link")
    eq((bed.drain("a", "orders"), bed.drain("b", "orders")), (BODIES, BODIES))
