"""Nodes keep their identity when names and secrets change, and commands wait for no silent node."""

import json
import shutil

from harness import case, check, eq, shows, until, within
from test_encryption import await_links
from test_faults import ALL, Load
from traffic import PERSISTENT, Publisher, drained, nothing_lost


@case(2, weight=8, oracle=False)
def test_D12_a_node_is_renamed(bed):
    """It starts under another name with the same data: the same member, with its queues; nobody types anything."""
    sender = bed.channel("n2", confirm=True)
    sender.queue_declare("kept", durable=True)
    sender.basic_publish("", "kept", "m", PERSISTENT)
    sender.connection.close()
    data = bed.shell("n2", "ls -d /var/lib/rabbitmq/mnesia/rabbit@n2").strip()
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone()
    bed["n2"].start(env={"RABBITMQ_NODENAME": "bunny@n2", "RABBITMQ_MNESIA_DIR": data})
    for host, options in (("n1", ()), ("n2", ("-n", "bunny@n2"))):
        def shown(host=host, options=options):
            out = bed.ctl(host, *options, "cluster_status", "--formatter", "json").stdout
            status = json.loads(out[out.index("{"):])
            return sorted(status["disk_nodes"]), sorted(status["running_nodes"])
        until(lambda s=shown: s() == (["bunny@n2", "rabbit@n1"],) * 2, f"{host} sees the new name", last=shown)
    bed.channel("n1").queue_declare("made", durable=True)
    eq(bed.drain("n1", "kept"), ["m"])
    eq({row["name"] for row in bed.rows("n1", "list_queues", "name")}, {"kept", "made"})


@case(4, names=("n1", "n2", "n3", "n4"), joined=False, start=False, weight=10, oracle=False)
def test_D12_a_data_directory_is_moved_to_another_host(bed):
    bed.start("n1", "n2", "n3")
    bed.join("n2", "n1")
    bed.join("n3", "n1")
    bed.await_votes("n1", "n2", "n3")
    bed.channel("n3").queue_declare("kept", durable=True)
    publisher = Publisher(bed, "n3", "kept")
    publisher.wait_more(50)
    publisher.finish()
    bed["n3"].kill()
    target = bed["n4"].lib / "mnesia" / "rabbit@n4"
    shutil.copytree(bed["n3"].lib / "mnesia" / "rabbit@n3", target)
    bed.start("n4")
    for name in ("n1", "n2", "n4"):
        until(lambda n=name: bed.members(n) == {"n1", "n2", "n4"} and bed.running(n) == {"n1", "n2", "n4"},
              f"{name} sees the move", last=lambda n=name: bed.status(n)["running_nodes"])
    nothing_lost([publisher], drained(bed, "n1"))


@case(4, names=("n1", "n2", "x1", "x2"), joined=False, start=False, weight=12, oracle=False)
def test_D12_a_whole_cluster_is_restored_under_other_names(bed):
    """rename_cluster_node works on stopped nodes, as RabbitMQ's does, and only there: none could start without it."""
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("kept", durable=True)
    channel.basic_publish("", "kept", "m", PERSISTENT)
    for name in ("n1", "n2"):
        bed.ctl(name, "stop")
        bed[name].wait_gone()
    names = [f"rabbit@{name}" for name in ("n1", "x1", "n2", "x2")]
    for old, new in (("n1", "x1"), ("n2", "x2")):
        shutil.copytree(bed[old].lib / "mnesia" / f"rabbit@{old}", bed[new].lib / "mnesia" / f"rabbit@{new}")
        bed.ctl(new, "rename_cluster_node", *names)
    bed.start("x1", "x2")
    bed.until_running(("x1", "x2"), {"x1", "x2"})
    eq(bed.drain("x2", "kept"), ["m"])


@case(3, names=("n1", "n2", "copy"), joined=False, start=False, weight=12, oracle=False)
def test_D12_a_copy_of_a_node_that_runs_ends(bed):
    """Somebody starts a backup to look into it, beside the cluster: the node that runs keeps its place."""
    bed.start("n1", "n2")
    bed.join("n2", "n1")
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone()
    shutil.copytree(bed["n2"].lib / "mnesia" / "rabbit@n2", bed["copy"].lib / "mnesia" / "rabbit@copy")
    bed.start("n2")
    bed.until_running(("n1", "n2"), {"n1", "n2"})
    downs = bed["n1"].tail(50000).count("peer down: peer=rabbit@n2")
    bed.expect("node rabbit@copy stops: ")
    bed.start("copy", wait=False)
    until(lambda: "rabbit@copy (from" in bed["copy"].tail(50000), "the copy says why",
          last=lambda: bed["copy"].tail(3000))
    bed["copy"].wait_gone(30)
    eq(bed["n1"].tail(50000).count("peer down: peer=rabbit@n2"), downs, "the times that n2 was missed")
    eq(bed.members("n1"), {"n1", "n2"})


@case(2, weight=12, oracle=False)
def test_D12_a_restored_backup_confirms_what_is_kept(bed):
    """The messages of its new life are not taken for those of the lives that the backup does not know."""
    bed.channel("n1").queue_declare("kept", durable=True)
    folder, backup = bed["n2"].lib / "mnesia", bed["n2"].lib / "backup"
    bed.ctl("n2", "stop")
    bed["n2"].wait_gone()
    shutil.copytree(folder, backup)
    sent = []

    def publish(life):
        channel = bed.channel("n2", confirm=True)
        for number in range(20):
            channel.basic_publish("", "kept", f"{life}.{number}", PERSISTENT)
            sent.append(f"{life}.{number}")
        channel.connection.close()
    for life in ("first", "second"):
        bed.start("n2")
        publish(life)
        bed.ctl("n2", "stop")
        bed["n2"].wait_gone()
    bed.ctl("n1", "stop")  # it forgets whom it has seen
    bed["n1"].wait_gone()
    shutil.rmtree(folder)
    backup.rename(folder)
    bed.start("n1", "n2")
    publish("restored")
    eq(sorted(bed.drain("n1", "kept")), sorted(sent))


def damage(host):
    """Flips a bit of what was acknowledged: in the first third of the newest log."""
    log = max((host.lib / "mnesia" / f"rabbit@{host.name}" / "store").glob("*.log"), key=lambda f: f.stat().st_mtime_ns)
    data = bytearray(log.read_bytes())
    written = len(bytes(data).rstrip(b"\0"))
    data[written // 3] ^= 4
    log.write_bytes(data)


@case(weight=14, oracle=False)
def test_D12_a_damaged_store_is_rebuilt(bed):
    """It votes no more as who it was, and has everything from the others; nobody types anything."""
    channel = bed.channel("n1")
    for i in range(60):
        channel.queue_declare(f"q{i}", durable=True)
    bed["n3"].kill()
    damage(bed["n3"])
    bed.start("n3")
    bed.until_running(ALL, set(ALL))
    eq(len(bed.rows("n3", "list_queues", "name")), 60)
    check(list((bed["n3"].lib / "mnesia" / "rabbit@n3").glob("store.damaged-*")), "the damaged files are gone")
    bed.await_votes(*ALL)
    bed["n1"].kill()  # n3 counts again
    bed.channel("n2").queue_declare("after", durable=True)


@case(weight=16, oracle=False)
def test_D12_damaged_tables_are_rebuilt(bed):
    """What stands in table files may rot there unseen until it is read again."""
    channel = bed.channel("n1")
    for i in range(200):  # more than a write buffer holds
        channel.queue_declare(f"q{i}", durable=True, arguments={"x-note": "n" * 30_000})
    store = bed["n3"].lib / "mnesia" / "rabbit@n3" / "store"
    tables = lambda: [f for f in store.glob("*.sst") if f.stat().st_size > 4000]
    until(tables, "n3 writes its catalogue to a table")
    bed["n3"].stop()
    for table in tables():
        data = bytearray(table.read_bytes())
        for at in range(100, len(data) - 100, 1000):
            data[at] ^= 4
        table.write_bytes(data)
        table.with_suffix(".sst.copy").unlink(missing_ok=True)  # or the node would restore the table
    bed.start("n3")
    bed.until_running(ALL, set(ALL))
    eq(len(bed.rows("n3", "list_queues", "name")), 200)
    check(list(store.parent.glob("store.damaged-*")), "the damaged files are gone")


@case(1, weight=8, oracle=False)
def test_D12_a_damaged_store_without_others_is_never_given_up_by_itself(bed):
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("all there is", durable=True)
    for i in range(60):
        channel.basic_publish("", "all there is", "m", PERSISTENT)
    bed["n1"].kill()
    log = max((bed["n1"].lib / "mnesia" / "rabbit@n1" / "store").glob("*.log"), key=lambda f: f.stat().st_mtime_ns)
    sound = log.read_bytes()
    damage(bed["n1"])
    log_of_node = bed["n1"].log / "rabbit@n1.log"
    bed.expect_refused_start("n1")
    for times in (1, 2):
        bed.start("n1", wait=False)
        until(lambda n=times: log_of_node.read_text().count("No other node has what is stored here") >= n,
              "the node says why it does not start")
        bed["n1"].wait_gone(30)
    log.write_bytes(sound)  # from the operator's copy
    bed.start("n1")
    eq(len(bed.drain("n1", "all there is")), 60)


@case(weight=14, oracle=False)
def test_D12_a_damaged_store_with_queues_is_left_to_people(bed):
    bed.channel("n3").queue_declare("only here", durable=True, arguments={"x-replicas": 1})
    for i in range(60):
        bed.channel("n3", confirm=True).basic_publish("", "only here", "m", PERSISTENT)
    bed["n3"].kill()
    damage(bed["n3"])
    bed.expect_refused_start("n3")
    bed.start("n3", wait=False)
    until(lambda: "rabbitmqctl force_reset" in bed["n3"].tail(), "n3 says what to do")
    bed["n3"].wait_gone(30)
    shows(bed["n3"].tail(), "'only here' in vhost '/'")
    bed.ctl("n3", "force_reset")
    bed.ctl("n1", "forget_cluster_node", "rabbit@n3")
    bed.start("n3")
    eq(bed.members("n3"), {"n3"})
    bed.join("n3", "n1")
    bed.until_running(ALL, set(ALL))


@case(weight=15, oracle=False)
def test_D12_the_cookie_is_changed_under_load(bed):
    load = Load(bed)
    old = bed["n1"].cookie.read_text()
    for name in ALL:
        fresh = bed[name].lib / ".erlang.cookie.next"
        fresh.touch(mode=0o600)
        fresh.write_text("A" * 10 + "NEWSECRET" + "Z" * 10)
        bed.ctl(name, "rotate_cookie", "--stage")
    for step in ("--commit", "--retire"):
        for name in ALL:
            bed.ctl(name, "rotate_cookie", step)
            load.all_get_on()
        bed.until_running(ALL, set(ALL))
    eq(len({bed[name].cookie.read_text() for name in ALL}), 1)
    check(bed["n1"].cookie.read_text() != old, "the cookie is the old one")
    bed["n2"].kill()  # what it proves anew, it proves with the new one
    bed.start("n2")
    await_links(bed, "n2", n1="tls", n3="tls")
    load.check()


@case(ram=("n3",), weight=12, oracle=False)
def test_D3_a_ram_node_dies_and_then_all(bed):
    """Two discs and a RAM node: what was confirmed through the RAM node is there after a power cut."""
    for home in ("n1", "n2"):
        bed.channel(home).queue_declare(f"q.{home}", durable=True)
    publishers = [Publisher(bed, "n3", f"q.{home}") for home in ("n1", "n2")]
    for publisher in publishers:
        publisher.wait_more(100)
    bed["n3"].kill()
    bed.power_off("n1", "n2")
    bed.start(*ALL)
    bed.until_running(ALL, set(ALL))
    eq(bed.status("n1")["ram_nodes"], ["rabbit@n3"])
    for publisher in publishers:
        publisher.wait_more(5)
        publisher.finish()
    nothing_lost(publishers, drained(bed, "n3"))


COMMANDS = ("cluster_status", "list_queues", "list_connections", "list_users", "list_feature_flags", "status")
MORE = ("list_channels", "list_consumers", "list_exchanges", "list_bindings", "list_vhosts", "list_policies")


def commands_do_not_wait(bed, begin, end, commands):
    """A second each, and what a tool needs to start on this machine; from both nodes that are left."""
    for name in ALL:
        bed.channel(name).queue_declare(f"q.{name}", durable=True)
    begin()
    for _ in range(2):  # before the others have noticed, and after
        for name in ("n1", "n2"):
            for command in commands:
                with within(1.6, f"{command} on {name}"):
                    bed.ctl(name, command)
        until(lambda: bed.running("n1") == {"n1", "n2"}, "it is seen")
    with within(1.6, "declare"):
        bed.channel("n2").queue_declare("made", durable=True)
    end()
    bed.until_running(ALL, set(ALL))


@case(alone=True, weight=12, oracle=False, long=True)
def test_D9_commands_with_a_hung_node(bed):
    commands_do_not_wait(bed, bed["n3"].pause, bed["n3"].resume, COMMANDS)


@case(alone=True, weight=25, long=True, oracle=False, table={"hung": "pause", "cut off": "cut", "dead": "kill"})
def test_D9_all_commands(bed, how):
    begin, end = {"pause": (bed["n3"].pause, bed["n3"].resume), "cut": (lambda: bed.cut("n3"), bed.heal),
                  "kill": (bed["n3"].kill, lambda: bed.start("n3"))}[how]
    commands_do_not_wait(bed, begin, end, COMMANDS + MORE)


@case(weight=6, oracle=False)
def test_D8_questions_go_to_the_node_they_are_about(bed):
    channel = bed.channel("n2", confirm=True)
    channel.queue_declare("theirs", durable=True, arguments={"x-replicas": 1})
    channel.basic_publish("", "theirs", "look at me", PERSISTENT)
    shows(bed.ctl("n1", "peek", "theirs", "1", tool="rabbitmq-queues").text, "look at me")
    shows(bed.ctl("n1", "explain", "queue", "theirs", code=1).text, "nobody consumes")
    channel.queue_declare("transient")
    shows(bed.ctl("n1", "explain", "stop", "rabbit@n2", code=1).text,
          "1 queues with 1 ready messages have their only copy here: they are unavailable",
          "1 queues with 0 ready messages have their only copy here: .* are deleted")
    bed["n2"].kill()
    until(lambda: "rabbit@n2" in bed.ctl("n1", "explain", "queue", "theirs", code=None).text, "who is missing")
