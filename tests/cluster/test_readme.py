"""The README's first programs on a cluster, with the nodes that its cluster chapter has people put in."""

import re

from harness import TOP, case, eq, until

FOLDER = "/var/lib/rabbitmq"  # as a host sees its `lib`


def put_programs(host, names):
    """send.py and receive.py as they are printed, but for the hosts' names."""
    text = (TOP / "README.md").read_text()
    nodes = re.search(r"^nodes = \[pika\.URLParameters.*$", text, re.M)[0]
    nodes = re.sub(r"\(\"first\".*?\)", repr(names), nodes)
    for name, program in re.findall(r"^```python\n# (\w+\.py)\n(.*?)^```$", text, re.M | re.S):
        (host.lib / name).write_text(re.sub(r"^nodes = .*$", nodes, program, flags=re.M))


@case(weight=6, oracle=False)
def test_the_first_program_goes_on_when_its_node_dies(bed):
    bed.ctl("n1", "add_user", "kevin", "kevin")
    bed.ctl("n1", "set_permissions", "kevin", ".*", ".*", ".*")
    host = bed["n1"]
    put_programs(host, ("n1", "n2", "n3"))
    host.spawn("/usr/bin/python3", f"{FOLDER}/receive.py", log="receive.log")
    log = host.log / "receive.log"

    def say(times):
        eq(host.run("/usr/bin/python3", f"{FOLDER}/send.py").stdout, "sent\n")
        until(lambda: log.read_text().count("received Hello, warren!\n") >= times and
              bed.rows("n2", "list_queues", "messages") == [{"messages": 0}],
              f"{times} received", last=log.read_text)

    say(1)
    host.kill()
    say(2)  # the first may come again: its acknowledgement was perhaps still on its way
