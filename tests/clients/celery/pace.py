"""The manual's advice for Celery workers on a queue with max-unacked, which is 2 here."""

import os
import pathlib
import signal
import subprocess
import sys
import time

from celery import Celery
from celery.exceptions import Reject

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "python"))
from report import case, check, end, equal  # noqa: E402

EVENTS = pathlib.Path(os.environ["JOBS_EVENTS"])
QUEUES = ("early", "late", "countdown", "rejected")
app = Celery("pace", broker=f"pyamqp://guest:guest@127.0.0.1:{os.environ['AMQP_PORT']}//")
# The worker and the cases publish on different connections, so only confirms put their tasks in order.
app.conf.broker_transport_options = {"confirm_publish": True}


def note(text):
    with EVENTS.open("a") as out:
        out.write(text + "\n")


def count(event):
    return EVENTS.read_text().splitlines().count(event)


def wait_for(truth, what):
    until = time.monotonic() + 60
    while not truth():
        check(time.monotonic() < until, what)
        time.sleep(0.05)


def explanation(queue):
    return subprocess.run([os.environ["JOBS_CTL"], "-n", os.environ["JOBS_NODE"], "explain", "queue", queue],
                          text=True, stdout=subprocess.PIPE, timeout=60).stdout


def work(name):
    note(f"{name} begins")
    wait_for(lambda: count(f"{name} may end"), f"{name} waits in vain")
    note(f"{name} ends")


early = app.task(name="early")(work)
late = app.task(name="late", acks_late=True)(work)


@app.task(name="retried", bind=True, acks_late=True)
def retried(self):
    retry = self.retry(countdown=600, throw=False)
    note("retry is published")
    raise retry


@app.task(name="rejected", acks_late=True)
def rejected():
    note("rejects")
    raise Reject(requeue=True)


def early_acknowledgements_escape_the_limit():
    for _ in range(3):
        early.apply_async(("early",), queue="early")
    wait_for(lambda: count("early begins") == 3, "three tasks do not run at once")
    note("early may end")


def late_acknowledgements_limit_the_running_tasks():
    for _ in range(3):
        late.apply_async(("late",), queue="late")
    wait_for(lambda: count("late begins") >= 2 and "1 message waits" in explanation("late"), "no task waits")
    equal(count("late begins"), 2, "the running tasks")
    note("late may end")
    wait_for(lambda: count("late ends") == 3, "the tasks have not ended")


def countdowns_stop_the_queue_and_explain_queue_names_the_worker():
    note("behind countdowns may end")
    retried.apply_async(queue="countdown")
    late.apply_async(("behind countdowns",), queue="countdown", countdown=600)
    wait_for(lambda: count("retry is published"), "the task was not retried")
    late.apply_async(("behind countdowns",), queue="countdown")
    reason = "1 message waits: a policy limits the unacknowledged messages to 2 (max-unacked)"
    wait_for(lambda: reason in (text := explanation("countdown")) and "holds 2" in text.split(reason)[1],
             "the stop is not explained")
    equal(count("behind countdowns begins"), 0, "the tasks that have run")


def a_delayed_retry_of_the_queue_takes_no_place():
    note("behind rejections may end")
    for _ in range(2):
        rejected.apply_async(queue="rejected")
    for _ in range(5):
        late.apply_async(("behind rejections",), queue="rejected")
    wait_for(lambda: count("behind rejections ends") == 5, "the tasks have not ended")
    wait_for(lambda: count("rejects") >= 4, "the rejected tasks have not come again")


if __name__ == "__main__":
    EVENTS.touch()
    worker = subprocess.Popen(
        ["/usr/bin/python3", "-m", "celery", "-A", "pace", "worker", "-c", "3", "-Q", ",".join(QUEUES),
         "--without-gossip", "--without-mingle"],
        cwd=HERE, stdout=subprocess.DEVNULL, start_new_session=True)
    try:
        for flow in (early_acknowledgements_escape_the_limit,
                     late_acknowledgements_limit_the_running_tasks,
                     countdowns_stop_the_queue_and_explain_queue_names_the_worker,
                     a_delayed_retry_of_the_queue_takes_no_place):
            case(flow.__name__, flow)
    finally:
        os.killpg(worker.pid, signal.SIGKILL)
    end()
