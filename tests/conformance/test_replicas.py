"""The answers of a quorum queue with one member to the commands about its copies, and to explain."""

from harness import case, eq, has, until


def _queues(env, *words, **kw):
    return env.ctl(*words, tool="rabbitmq-queues", check=False, **kw)


def _quorum(env, ch):
    name = env.name("quorum")
    ch.declare(name, durable=True, arguments={"x-queue-type": "quorum"})
    return name


@case()
def test_RQ_13_peek_shows_and_takes_nothing(env):
    ch = env.conn().channel()
    queue = _quorum(env, ch)
    ch.confirm()
    for body in (b"first", b"second"):
        ch.publish_confirmed("", queue, body, props={"headers": {"colour": "red"}})
    shown = _queues(env, "peek", queue, 2)
    eq(shown.rc, 0)
    for text in ("payload (max 64 bytes)", "second", "header.colour", "red", "routing_keys"):
        has(shown.out, text)
    got = ch.get(queue, no_ack=True)
    eq((got.body, got.redelivered), (b"first", False))
    deep = _queues(env, "peek", queue, 5)
    eq(deep.rc, 69)
    has(deep.err + deep.out, "Target queue does not have a message at that position")
    missing = _queues(env, "peek", "no-such-queue", 1)
    eq(missing.rc, 69)
    has(missing.err + missing.out, "Target queue was not found in virtual host '/'")


@case(lone="a queue there has one copy, which nothing can remove")
def test_RQ_one_copy_stays(env):
    ch = env.conn().channel()
    queue, classic = _quorum(env, ch), env.name("classic")
    ch.declare(classic)
    node = env.node.name
    eq(_queues(env, "add_member", queue, node).rc, 0)
    for words, text in ((("add_member", queue, "nobody@localhost"), "node_not_running"),
                        (("add_member", classic, node), "Cannot add members to a classic queue"),
                        (("add_member", "no-such-queue", node), "not_found"),
                        (("delete_member", queue, node), "last_node"),
                        (("reclaim_quorum_memory", classic), "This operation is not applicable to classic queues")):
        refused = _queues(env, *words)
        eq(refused.rc, 69, " ".join(words))
        has(refused.err + refused.out, text)
    eq(_queues(env, "reclaim_quorum_memory", queue).rc, 0)
    shrunk = _queues(env, "shrink", node)
    eq(shrunk.rc, 0)
    has(shrunk.out, f"/\t{queue}\t1\terror: the last node cannot be removed")
    has(_queues(env, "rebalance", "quorum").out, "Number of replicated classic queues")
    for words, text in ((("sync_queue", classic), "not_mirrored"), (("sync_queue", queue), "quorum_queue_not_supported")):
        refused = env.ctl(*words, check=False)
        eq(refused.rc, 69)
        has(refused.err + refused.out, text)
    eq(env.ctl("cancel_sync_queue", classic).out.splitlines()[-1], "not_syncing")


@case(oracle=False, reason="RabbitMQ has no such command")
def test_D8_explain(env):
    conn = env.conn()
    ch = conn.channel()
    queue = env.name("slow")
    ch.declare(queue)
    # Confirms are slow while another test holds one back.
    until(lambda: env.ctl("explain", "queue", queue, check=False).rc == 0, "nothing is wrong", 60)
    ch.qos(1)
    for _ in range(3):
        ch.publish("", queue, b"x")
    eq(ch.declare(queue, passive=True).message_count, 3)

    def why(*words):
        done = env.ctl("explain", *words, check=False)
        eq(done.rc, 1, done.out + done.err)
        return done.out
    has(why("queue", queue), "nobody consumes")
    ch.consume(queue)
    ch.delivery()
    has(why("queue", queue), "its prefetch allows")
    has(why("route", "amq.direct", "nowhere-" + queue), "reaches no queue")
    has(env.ctl("explain", "route", "", queue).out, queue)
    has(why("stop", env.node.name), "have their only copy here")
    eq(env.ctl("explain", "queue", "no-such-queue", check=False).rc, 69)


@case(oracle=False, reason="what it prints is of the Erlang runtime there")
def test_OBS_10_threads(env):
    def lines(*words):
        return env.ctl(*words, tool="rabbitmq-diagnostics").out.splitlines()
    has(lines("runtime_thread_stats", "--sample-interval", "1")[1], "Thread")
    has(lines("maybe_stuck")[-1], "suspicious threads.")
    has(lines("command_line_arguments")[1], "rabbitmq-server")
    states = [row.split("│")[2].strip() for row in lines("metadata_store_status") if "│" in row]
    eq(states.count("leader"), 1, f"leaders in {states}")
