"""stomp.py with each version of the protocol, and the program of docs/develop/stomp.md."""

import os
import pathlib
import queue
import re
import subprocess
import sys

import stomp

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "python"))
from report import case, end, equal  # noqa: E402

PORT = int(os.environ["STOMP_PORT"])


def round_trip(kind, ack):
    frames, listener = queue.Queue(), stomp.ConnectionListener()
    listener.on_message = listener.on_error = frames.put
    connection = kind([("127.0.0.1", PORT)], **({} if kind is stomp.Connection10 else {"vhost": "/"}))
    connection.set_listener("", listener)
    connection.connect("guest", "guest", wait=True)
    destination = f"/queue/stomp.py-{kind.__name__}"
    connection.subscribe(destination, id="s", ack="client", headers={"prefetch-count": 1})
    for body, finish in (("aborted", connection.abort), ("first", connection.commit),
                         ("second", connection.commit)):
        transaction = connection.begin()
        connection.send(destination, body, transaction=transaction, colour="red")
        finish(transaction)
    for body in ("first", "second"):  # The second one comes only after the first has been acknowledged.
        frame = frames.get(timeout=30)
        equal((frame.body, frame.headers.get("colour")), (body, "red"))
        ack(connection, frame.headers)
    connection.disconnect()


def first_program():
    page = (HERE.parents[2] / "docs/develop/stomp.md").read_text()
    program, output = re.search(r"```python\n(.*?)```\s*```text\n(.*?)```", page, re.S).groups()
    done = subprocess.run([sys.executable, "-c", program.replace("61613", str(PORT))], capture_output=True,
                          text=True, timeout=60)
    equal(done.stdout, output, done.stderr)


case("STOMP 1.0", round_trip, stomp.Connection10, lambda c, headers: c.ack(headers["message-id"]))
case("STOMP 1.1", round_trip, stomp.Connection11, lambda c, headers: c.ack(headers["message-id"], "s"))
case("STOMP 1.2", round_trip, stomp.Connection12, lambda c, headers: c.ack(headers["ack"]))
case("the first program of the manual", first_program)
end()
