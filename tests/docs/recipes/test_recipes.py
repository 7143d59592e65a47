"""Each test causes the symptom of a recipe, types the recipe's commands from its page, and checks the result.

A block of commands that begins with `# on HOST` is typed on that host. The hosts have no systemd, so
`systemctl` starts and stops the node directly. A token in a page stands for the one that was printed last.
"""

import pathlib
import re
import shutil

import pika
from harness import TOP, case, check, closes, eq, shows, until
from timers import LATE_BALANCING, SHORT_OUTAGE_WAIT

ABC = ("a", "b", "c")
BODIES = ["one", "two", "three"]
CONF = "warren.force_boot_wait = 1000\n" + LATE_BALANCING + SHORT_OUTAGE_WAIT
STEP = re.compile(r"^```sh\n# on (\w+)\n(.*?)^```$", re.M | re.S)


def sections(page):
    """{heading: [(host, commands)]} of the sections that have a recipe."""
    parts = re.split(r"^## (.*)\n", (TOP / "docs" / page).read_text(), flags=re.M)
    steps = {heading: STEP.findall(text) for heading, text in zip(parts[1::2], parts[2::2])}
    return {heading: found for heading, found in steps.items() if found}


def steps_of(page, heading):
    steps, = (steps for title, steps in sections(page).items() if title.startswith(heading))
    return steps


def follow(bed, page, heading):
    """Types the recipe whose heading begins so. Every command must succeed. Returns their output."""
    return type_steps(bed, steps_of(page, heading))


def type_steps(bed, steps):
    output = ""
    for host, commands in steps:
        for line in commands.splitlines():
            if line == "systemctl start rabbitmq-server":
                bed.start(host)
            elif line == "systemctl stop rabbitmq-server":
                bed[host].stop()
            else:
                if "--token" in line:
                    token = re.findall(r"--token (\w+)", output)[-1]
                    line = re.sub(r"--token \w+", f"--token {token}", line)
                output += bed.shell(host, f"cd /var/lib/rabbitmq && {line}", timeout=120)
    return output


def fill(bed, host, queue="orders", bodies=BODIES, arguments=None):
    channel = bed.channel(host, confirm=True)
    channel.queue_declare(queue, durable=True, arguments=arguments)
    for body in bodies:
        channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2))
    channel.connection.close()


def fill_all_copies(bed, host):
    bed.ctl(host, "set_policy", "all", "^orders", '{"confirm-after": "all-disc", "min-confirm-discs": 2}')
    fill(bed, host)
    until_all_vote(bed, host)
    # A leader whose disc stalls steps down, and several recipes depend on which node leads.
    until(lambda: bed.ctl(host, "transfer_leadership", "orders", bed[host].node, tool="rabbitmq-queues"),
          f"{host} leads the queue", 60)


def until_all_vote(bed, host):
    """A node gets its votes shortly after its join. The recipes begin with a complete cluster."""
    members = bed.members(host)
    keys = ("may_stop",) if len(members) == 2 else ("metadata", "queues")
    for name in members:
        until(lambda n=name: {bed.status(n)["can_lose"][key] for key in keys} == {1},
              f"{name} sees all votes", 60, last=lambda n=name: bed.status(n)["can_lose"])


def has_messages(bed, host, bodies=BODIES):
    until(lambda: bed.rows(host, "list_queues", "state") == [{"state": "running"}], "the queue runs", 60)
    eq(bed.drain(host, "orders"), bodies)


def has_members(bed, members):
    until(lambda: bed.members("a") == members, f"members {members}", 60, last=lambda: bed.members("a"))


def has_no_majority(bed, host):
    until(lambda: bed.status(host)["can_lose"]["text"].startswith("no majority"), "no majority", 60)
    with closes(541, "no[ _]majority"):
        bed.channel(host).exchange_declare("another", durable=True)


def logs(bed, host, text):
    until(lambda: text in bed[host].tail(200000), f"{host} logs '{text}'", 60)


def join_three_and_fill(bed):
    for host in "bc":
        bed.join(host, "a")
    fill_all_copies(bed, "c")


def survives_loss_of_a(bed, members):
    """The new node must have a complete copy, or the queue would have no majority."""
    has_members(bed, set(members))
    bed["a"].kill()
    has_messages(bed, members[-1])


@case(names=ABC, conf=CONF, weight=10)
def test_restarts_and_nodes_that_come_back(bed):
    fill_all_copies(bed, "b")
    follow(bed, "operate/maintenance.md", "Restart a node")
    bed["c"].kill()
    bed.until_running(("a",), {"a", "b"}, 60)
    follow(bed, "repair/recovery.md", "1. ")
    bed.power_off("b", "c")
    has_no_majority(bed, "a")
    follow(bed, "repair/recovery.md", "2. ")
    bed.start("c")
    bed.ctl("c", "await_online_quorum_plus_one", tool="rabbitmq-upgrade")
    for host in ABC:
        bed[host].stop()
    bed.start("a", wait=False)
    logs(bed, "a", "waiting for the cluster's metadata")
    follow(bed, "repair/recovery.md", "3. ")
    bed["a"].wait_ready()
    has_messages(bed, "a")


@case(names=ABC, conf=CONF, weight=5)
def test_remove_a_node(bed):
    fill_all_copies(bed, "c")
    follow(bed, "operate/maintenance.md", "Remove a node")
    has_members(bed, {"a", "b"})
    has_messages(bed, "a")


@case(names=("a", "b"), conf=CONF, weight=5)
def test_one_of_two_is_down(bed):
    fill_all_copies(bed, "b")
    bed["b"].kill()
    has_no_majority(bed, "a")
    shows(follow(bed, "repair/recovery.md", "4. "), r"orders\s+down")
    bed.ctl("a", "add_user", "kevin", "secret")
    bed.start("b")
    has_messages(bed, "a")


@case(names=("a", "b"), conf=CONF, weight=5)
def test_one_of_two_is_lost(bed):
    fill_all_copies(bed, "b")
    bed["b"].kill()
    has_no_majority(bed, "a")
    follow(bed, "repair/recovery.md", "5. ")
    has_members(bed, {"a"})
    has_messages(bed, "a")


@case(names=("a", "b"), conf=CONF, weight=10, steady=False)
def test_both_went_on_alone(bed):
    fill_all_copies(bed, "a")
    bed.split(("a",), ("b",))
    for host in "ab":
        has_no_majority(bed, host)
    for host in "ab":
        until(lambda h=host: bed.ctl(h, "go_on_alone"), f"{host} goes on alone", 60)
    bed.heal()
    until(lambda: any("inconsistent_cluster" in host.tail(200000) for host in bed), "the refusal", 60)
    follow(bed, "repair/recovery.md", "6. ")
    bed.until_running("ab", {"a", "b"}, 60)
    if tokens := re.findall(r"--token (\w+)", bed.ctl("a", "force_recover", "--dry-run", code=None).text):
        bed.ctl("a", "force_recover", "--token", tokens[-1], code=None)  # the recipe's last sentence
    has_messages(bed, "b")


@case(names=ABC, conf=CONF, weight=10)
def test_the_majority_is_lost_and_a_node_turns_up_again(bed):
    fill_all_copies(bed, "b")
    bed.power_off("b", "c")
    has_no_majority(bed, "a")
    shows(follow(bed, "repair/recovery.md", "7. "), "would be removed")
    has_members(bed, {"a"})
    has_messages(bed, "a")
    # With the short wait, b would found a cluster of its own if a were slow to answer.
    (bed["b"].etc / "rabbitmq.conf").write_text("")
    follow(bed, "repair/recovery.md", "8. ")
    bed.until_running("ab", {"a", "b"}, 60)
    logs(bed, "b", "the former store is kept in")
    exported = follow(bed, "repair/recovery.md", "11. ")
    eq(re.findall(r'"payload":"(\w+)"', exported), BODIES)
    eq((bed["b"].lib / "messages.jsonl").read_text().count("\n"), len(BODIES))


@case(names=ABC, conf=CONF, weight=15, steady=False)
def test_the_lost_nodes_have_formed_a_cluster_again(bed):
    fill_all_copies(bed, "b")
    bed.power_off("b", "c")
    has_no_majority(bed, "a")
    follow(bed, "repair/recovery.md", "7. ")
    has_members(bed, {"a"})
    bed.split(("a",), ("b", "c"))
    bed.start("b", "c")
    until(lambda: bed.rows("b", "list_queues", "state") == [{"state": "running"}], "the queue runs on b", 60)
    bed.ctl("b", "clear_policy", "all")  # Otherwise the confirm would wait for the copy on a.
    fill(bed, "b", bodies=["only there"])
    bed.heal()
    until(lambda: any("wrong cluster" in host.tail(200000) for host in bed), "the refusal", 60)
    follow(bed, "repair/recovery.md", "12. ")
    has_members(bed, set(ABC))
    eq(bed.drain("c", "orders"), BODIES)
    eq(bed.drain("c", "orders.other"), [*BODIES, "only there"])


@case(names=ABC, joined=False, weight=12,
      conf=CONF + "warren.founding_wait = 500\ncluster_formation.discovery_retry_limit = infinity\n" +
      "".join(f"cluster_formation.classic_config.nodes.{n} = rabbit@{h}\n" for n, h in enumerate(ABC)))
def test_an_empty_node_has_founded_a_second_cluster(bed):
    bed.await_votes(*ABC)
    fill_all_copies(bed, "b")
    bed.power_off(*ABC)
    shutil.rmtree(bed["a"].lib / "mnesia")
    bed.start("a")
    fill(bed, "a", bodies=["only there"])
    bed.start("b", "c")
    logs(bed, "a", "second cluster")
    until(lambda: not bed["a"].answers(), "a stops serving")
    follow(bed, "repair/recovery.md", "13. ")
    has_members(bed, set(ABC))
    eq(bed.drain("c", "orders"), [*BODIES, "only there"])


@case(names=("a", "b"), joined=False, conf=CONF, weight=5)
def test_only_a_ram_node_is_left(bed):
    follow(bed, "operate/ram-nodes.md", "Add or change one")
    until(lambda: bed.status("a")["ram_nodes"] == ["rabbit@b"], "b is a RAM node", 60)
    fill(bed, "b")
    bed["a"].kill()
    has_no_majority(bed, "b")
    follow(bed, "repair/recovery.md", "9. ")
    has_messages(bed, "b", [])


@case(names=(*ABC, "d", "e"), joined=False, conf=CONF, weight=15)
def test_one_queue_has_lost_its_majority(bed):
    join_three_and_fill(bed)
    for host in "de":
        bed.join(host, "a")
    for host in "ade":
        until(lambda h=host: "can lose 2" in bed.status(h)["can_lose"]["text"], "five nodes vote", 60)
    bed.power_off("b", "c")
    until(lambda: "has no leader" in bed.ctl("a", "explain", "queue", "orders", code=None).text,
          "the queue has no leader", 60)
    bed.until_running(("a",), {"a", "d", "e"}, 60)
    follow(bed, "repair/recovery.md", "10. ")
    has_messages(bed, "d")


@case(names=(*ABC, "d"), joined=False, conf=CONF, weight=10)
def test_replace_a_dead_node(bed):
    join_three_and_fill(bed)
    bed["c"].kill()
    follow(bed, "repair/replace-node.md", "1. ")
    survives_loss_of_a(bed, "abd")


@case(names=ABC, conf=CONF, weight=10)
def test_replace_a_dead_node_under_its_name(bed):
    fill_all_copies(bed, "c")
    bed["c"].kill()
    shutil.rmtree(bed["c"].lib / "mnesia")
    bed.start("c")
    follow(bed, "repair/replace-node.md", "2. ")
    survives_loss_of_a(bed, "abc")


@case(names=(*ABC, "d"), joined=False, conf=CONF, weight=10)
def test_replace_a_running_node(bed):
    join_three_and_fill(bed)
    follow(bed, "repair/replace-node.md", "3. ")
    survives_loss_of_a(bed, "abd")


@case(names=("a",), weight=3)
def test_backup_and_restore(bed):
    fill(bed, "a")
    follow(bed, "operate/backup.md", "Save the definitions")
    follow(bed, "operate/backup.md", "Save a node's data")
    bed.ctl("a", "delete_queue", "orders")
    follow(bed, "operate/backup.md", "Restore the definitions")
    has_messages(bed, "a", [])
    follow(bed, "operate/backup.md", "Restore a node's data")
    has_messages(bed, "a")


@case(0)
def test_every_recipe_is_followed(bed):
    followed = re.findall(r'(?:follow\(bed, |steps_of\()"(.*?)", "(.*?)"\)', "".join(
        path.read_text() for path in pathlib.Path(__file__).parent.glob("test_*.py")))
    for path in (TOP / "docs").glob("*/*.md"):
        page = f"{path.parent.name}/{path.name}"
        for heading in sections(page):
            check(any(name == page and heading.startswith(begin) for name, begin in followed),
                  f"no test follows '{heading}' of {page}")
