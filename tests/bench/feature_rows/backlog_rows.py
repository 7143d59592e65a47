"""The rows in which an operator looks at waiting messages, or removes, moves or saves them."""

import base64

from batch_clients import Amqp, message
from message_rows import AMQP, BACKLOG, HOUR_MS, dead_letters_to, delaying, each, fill
from trial import Awaited, check, require, rows


def emptying(t, empty):
    queue, client = t.queue(), Amqp(t)
    for _ in t.rounds():
        fill(t, queue, client=client)
        with t.timed(t.size):
            empty(queue)
        t.await_depth(queue, 0)


def deleting(t):
    for _ in t.rounds():
        fill(t, queue := t.queue())
        t.await_depth(queue, t.size)
        with t.timed(t.size):
            check(t.channel.delete(queue), t.size, "the deleted messages")


def moving(t, move):
    source, target, client = t.queue(), t.queue(), Amqp(t)
    for _ in t.rounds():
        bodies = fill(t, source, client=client)
        with t.timed(t.size):
            move(source, target)
        client.read(target, Awaited(bodies))


def sending_back(t, send_back):
    dead, client = t.queue(), Amqp(t)
    queue = t.queue(dead_letters_to(dead))
    for _ in t.rounds():
        bodies = fill(t, queue, client=client)
        client.read(queue, Awaited(bodies), settle=each("basic.reject"))
        t.await_depth(dead, t.size)
        with t.timed(t.size):
            send_back(dead)
        client.read(queue, Awaited(bodies))


def looking(t, look, counts=1, arguments=None, kind=None):
    """`look` gets the queue and the id of its last message, and tells whether its answer is right."""
    queue, ids = t.queue(arguments, kind), [t.name() for _ in range(t.size)]
    Amqp(t).send([message("", queue, base64.b64encode(t.body()),
                          {"message_id": id, "headers": {"key": id[:3]}}) for id in ids])
    t.repeat(lambda: require(look(queue, ids[-1]), "the answer is right"), counts)


def search_over_http(t, queue, text):
    page = t.api("GET", path := f"/queues/{{}}/{queue}/messages?text={text}")
    while page["next"] and not page["messages"]:
        page = t.api("GET", f"{path}&from={page['next']}")
    return len(page["messages"]) == 1


def remove_one(t):
    queue = t.queue()
    path = f"/queues/{{}}/{queue}/messages"
    fill(t, queue)
    ids = [one["id"] for one in t.api("GET", path + "?limit=1000&truncate=0")["messages"]]
    t.draw.shuffle(ids)
    removed = t.repeat(lambda: t.api("DELETE", path, {"ids": [ids.pop()]}), most=len(ids))
    t.await_depth(queue, t.size - removed)


def schedule(t, route):
    """Returns the ids and the bodies of messages that are due in an hour or two."""
    ids = [t.name() for _ in range(t.size)]
    unused = iter(ids)
    return ids, fill(t, route["queue"], exchange=route["exchange"], properties=lambda: {
        "message_id": next(unused), "headers": {"x-delay": t.draw.randint(HOUR_MS, 2 * HOUR_MS)}})


def on_delayed(t, operation):
    """`operation` gets the exchange and an id, and tells whether its answer is right."""
    ids, _ = schedule(t, route := delaying(t))
    t.draw.shuffle(ids)
    t.repeat(lambda: require(operation(route["exchange"], ids.pop()), "the answer is right"), most=t.size)


def releasing(t, release):
    route, client = delaying(t), Amqp(t)
    for _ in t.rounds():
        _, bodies = schedule(t, route)
        with t.timed(t.size):
            release(route["exchange"])
            client.read(route["queue"], Awaited(bodies))


def backup(t, restores):
    queue, path, client = t.queue(), t.broker.folder / f"{t.name()}.bak", Amqp(t)
    bodies = fill(t, queue, client=client)
    create = f"backup create {path} --vhost {{}} --queue {queue} --pace 100"
    if not restores:
        t.repeat(lambda: t.tool(create), t.size)
        require(path.stat().st_size > sum(map(len, bodies)), "the file has the bodies")
        return
    t.tool(create)
    for _ in t.rounds():
        copy = t.name()
        with t.timed(t.size):
            t.tool(f"backup restore {path} --queue {queue} --as {copy}")
        client.read(copy, Awaited(bodies))
        t.channel.delete(copy)


GROUPED = {"x-group-by": "header:key"}
ROWS = [
    *rows(BACKLOG, AMQP, "message", {
        "purge": lambda t: emptying(t, t.channel.purge),
        "deleting a full queue": deleting,
    }),
    *rows(BACKLOG, "HTTP", "message", {
        "purge": lambda t: emptying(t, lambda queue: t.api("DELETE", f"/queues/{{}}/{queue}/contents")),
    }),
    *rows(BACKLOG, "tools", "message", {
        "purge_queue": lambda t: emptying(t, lambda queue: t.tool(f"purge_queue -p {{}} {queue}")),
    }),
    *rows(BACKLOG, "tools", "request", {
        "peek": lambda t: looking(t, kind="quorum", look=lambda queue, _: "payload" in t.tool(
            f"peek -p {{}} {queue} {t.draw.randint(t.size // 2, t.size)}", "rabbitmq-queues")),
    }),
    *rows(BACKLOG, "HTTP", "message", in_rabbitmq=False, table={
        "searching messages": lambda t: looking(t, lambda queue, id: search_over_http(t, queue, id), t.size),
        "moving messages": lambda t: moving(t, lambda source, target: t.api(
            "POST", f"/queues/{{}}/{source}/move", {"all": True, "target": target})),
        "sending dead letters back": lambda t: sending_back(
            t, lambda queue: t.api("POST", f"/queues/{{}}/{queue}/send-back", {"all": True})),
        "releasing delayed messages": lambda t: releasing(
            t, lambda exchange: t.api("POST", f"/exchanges/{{}}/{exchange}/delayed/release", {"all": True})),
    }),
    *rows(BACKLOG, "HTTP", "request", in_rabbitmq=False, table={
        "page of messages": lambda t: looking(t, lambda queue, _: len(
            t.api("GET", f"/queues/{{}}/{queue}/messages?limit=10")["messages"]) == 10),
        "newest message": lambda t: looking(t, lambda queue, id: id in str(
            t.api("GET", f"/queues/{{}}/{queue}/messages?limit=1&newest=true"))),
        "removing one message": remove_one,
        "message groups of a queue": lambda t: looking(
            t, lambda queue, _: t.api("GET", f"/queues/{{}}/{queue}/groups")["largest"], arguments=GROUPED),
        "page of delayed messages": lambda t: on_delayed(t, lambda exchange, _: len(
            t.api("GET", f"/exchanges/{{}}/{exchange}/delayed?limit=10")["messages"]) == 10),
        "cancelling one delayed message": lambda t: on_delayed(t, lambda exchange, id: t.api(
            "POST", f"/exchanges/{{}}/{exchange}/delayed/cancel", {"message_ids": [id]})["cancelled"] == 1),
    }),
    *rows(BACKLOG, "tools", "message", in_rabbitmq=False, table={
        "list_messages --text": lambda t: looking(t, counts=t.size, look=lambda queue, id: id in t.tool(
            f"list_messages -p {{}} {queue} properties --text {id}")),
        "move_messages": lambda t: moving(
            t, lambda source, target: t.tool(f"move_messages -p {{}} {source} {target} --all")),
        "send_back_dead_letters": lambda t: sending_back(
            t, lambda queue: t.tool(f"send_back_dead_letters -p {{}} {queue} --all")),
        "release_delayed_messages": lambda t: releasing(
            t, lambda exchange: t.tool(f"release_delayed_messages -p {{}} {exchange} --all")),
        "backup create": lambda t: backup(t, restores=False),
        "backup restore": lambda t: backup(t, restores=True),
    }),
    *rows(BACKLOG, "tools", "request", in_rabbitmq=False, table={
        "list_message_groups": lambda t: looking(t, arguments=GROUPED, look=lambda queue, _: len(
            t.tool(f"list_message_groups -p {{}} {queue}").splitlines()) > 1),
        "cancel_delayed_messages": lambda t: on_delayed(t, lambda exchange, id: "Cancelled 1 " in t.tool(
            f"cancel_delayed_messages -p {{}} {exchange} {id}")),
    }),
]
