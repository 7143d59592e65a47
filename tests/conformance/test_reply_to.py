"""Direct reply-to."""

from harness import ChannelClosed, case, closes_channel, eq, match, until

REPLY = "amq.rabbitmq.reply-to"


def _ask(env, client, server):
    """The client consumes replies and asks; the address that the server gets with the question."""
    q = env.name()
    server.declare(q, durable=True)
    env.undo(lambda: env.ch().delete(q))
    client.consume(REPLY, no_ack=True)
    client.publish("", q, "ask", {"reply_to": REPLY, "correlation_id": "7"})
    return until(lambda: server.get(q, no_ack=True), "request").props["reply_to"]


@case()
def test_a_direct_reply_reaches_its_caller(env):
    client, server = env.ch(), env.ch()
    address = _ask(env, client, server)
    match(address, rf"^{REPLY}\..+")
    server.publish("", address, "answer", {"correlation_id": "7"})
    m = client.delivery()
    eq((m.body, m.props["correlation_id"], m.exchange, m.routing_key), (b"answer", "7", "", address))


@case()
def test_direct_reply_to_requires_no_ack(env):
    with closes_channel(406, "PRECONDITION_FAILED - reply consumer cannot acknowledge", (60, 20)):
        env.ch().consume(REPLY)


@case()
def test_second_consumer_on_the_channel(env):
    ch = env.ch()
    ch.consume(REPLY, no_ack=True)
    with closes_channel(406, "PRECONDITION_FAILED - reply consumer already set", (60, 20)):
        ch.consume(REPLY, no_ack=True)


@case()
def test_publish_before_consuming(env):
    ch = env.ch()
    ch.publish("", "q", props={"reply_to": REPLY})
    with closes_channel(406, "PRECONDITION_FAILED - fast reply consumer does not exist", (60, 40)):
        ch.dies()


@case()
def test_requester_gone_is_unroutable(env):
    client, server = env.ch(), env.ch()
    address = _ask(env, client, server)
    client.conn.close()

    def returned():
        server.publish("", address, mandatory=True)
        server.sync()
        return any(m.name == "basic.return" for m in server.inbox)
    until(returned, "basic.return")


@case()
def test_cancel_and_consume_again(env):
    ch = env.ch()
    tag = ch.consume(REPLY, no_ack=True)
    ch.cancel(tag)
    ch.consume(REPLY, no_ack=True)


@case()
def test_declare_of_a_live_address(env):
    client, server = env.ch(), env.ch()
    address = _ask(env, client, server)
    for flags in (dict(passive=True), dict(passive=False)):
        ok = server.declare(address, **flags)
        eq((ok.queue, ok.message_count, ok.consumer_count), (address, 0, 1))
    client.close()

    def gone():
        ch = env.ch()
        try:
            ch.declare(address, passive=True)
        except ChannelClosed as error:
            return error.code == 404
        return False
    until(gone, "404 once the requester is gone")


@case()
def test_declare_of_the_bare_name(env):
    eq(env.ch().declare(REPLY, passive=True).queue, REPLY)


@case()
def test_declare_of_a_made_up_address(env):
    with closes_channel(404, "NOT_FOUND - no queue", (50, 10)):
        env.ch().declare(REPLY + ".bogus", passive=True)
