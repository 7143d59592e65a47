"""Celery workers under a group-by policy that also matches their control queues."""

import os
import pathlib
import signal
import subprocess
import sys
import time

from celery import Celery

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "python"))
from report import case, check, end, equal  # noqa: E402

EVENTS = pathlib.Path(os.environ["JOBS_EVENTS"])
app = Celery("groups", broker=f"pyamqp://guest:guest@127.0.0.1:{os.environ['AMQP_PORT']}//")
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=1)


def note(text):
    with EVENTS.open("a") as out:
        out.write(text + "\n")


def wait_for(truth, what):
    until = time.monotonic() + 60
    while not truth(EVENTS.read_text()):
        check(time.monotonic() < until, what)
        time.sleep(0.05)


@app.task(name="book")
def book(name, awaited):
    note(f"{name} begins")
    wait_for(lambda text: awaited in text, f"{name} waits in vain")
    note(f"{name} ends")


def late_acknowledgements_keep_the_order_of_a_key():
    """The first task of ada lasts until the other process has run all tasks of bob."""
    for key in ("ada", "bob"):
        for number in range(3):
            book.apply_async((f"{key}{number}", "bob2 ends" * (key == "ada")), headers={"customer": key})
    wait_for(lambda text: text.count("ends") == 6, "the tasks have not ended")
    for key in ("ada", "bob"):
        equal([line for line in EVENTS.read_text().splitlines() if line.startswith(key)],
              [f"{key}{number} {event}" for number in range(3) for event in ("begins", "ends")], key)


def the_control_queue_is_served_with_auto_ack():
    equal(app.control.ping(timeout=30, limit=1), [{"celery@groups": {"ok": "pong"}}], "the answer")


if __name__ == "__main__":
    EVENTS.touch()
    worker = subprocess.Popen(
        ["/usr/bin/python3", "-m", "celery", "-A", "groups", "worker", "-n", "celery@groups", "-c", "2",
         "--without-gossip", "--without-mingle"],
        cwd=HERE, stdout=subprocess.DEVNULL, start_new_session=True)
    try:
        for flow in (late_acknowledgements_keep_the_order_of_a_key,
                     the_control_queue_is_served_with_auto_ack):
            case(flow.__name__, flow)
    finally:
        os.killpg(worker.pid, signal.SIGKILL)
    end()
