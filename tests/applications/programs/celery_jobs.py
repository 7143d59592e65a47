"""A Celery application that sets only its brokers, its queue and the number of worker processes."""

import os
import sys
import time

from celery import Celery

app = Celery(broker=[f"amqp://{node}/{os.environ['VHOST']}" for node in os.environ["NODES"].split(",")])
app.conf.task_default_queue = "jobs"


@app.task(name="work")
def work(job):
    time.sleep(0.1)
    print("done", job, file=sys.__stdout__, flush=True)


if sys.argv[1] == "work":
    app.worker_main(["worker", "--concurrency=1"])
else:
    for job in map(str.strip, sys.stdin):
        try:
            work.delay(job)
            print("sent", job, flush=True)
        except Exception as error:
            print("failed", job, repr(error), flush=True)
