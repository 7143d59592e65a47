"""A worker keeps its job within the grace, also if another node reports an earlier return of the job late.

The test sleeps because the length of the cut is its subject.
"""

import time

from harness import case, check, eq
from jobs import QUORUM, declare, fill, wire
from test_hiccups import Subscriber, publish

RETURNS = {"back": {"x-requeue-to": "back"},
           "delayed": {"x-delayed-retry-type": "all", "x-delayed-retry-min": 10}}
CUT_S = 4  # A node counts as down after 3 s, and the grace is 15 s.


def with_job_0(workers):
    for worker in workers.values():
        worker.channel.connection.sleep(0.05)  # Pika reads its socket meanwhile.
    return {queue for queue, worker in workers.items() if "0" in worker.bodies()}


def return_jobs_into_a_cut(bed, queues):
    """Returns the queues whose job 0 has reached the worker on n1, and those that also gave it to n2.

    n1 still hears the return and passes the job on. Its answer is lost, so n3 tells the next leader again.
    """
    returning = wire(bed, "n3")
    for queue, arguments in queues.items():
        declare(bed, "n1", queue, {**QUORUM, **arguments})
        fill(bed, "n1", queue, 1)
        last = returning.get(queue)
    holders = {queue: Subscriber(bed, "n1", queue, 2, arguments={"x-priority": 1}) for queue in queues}
    rivals = {queue: Subscriber(bed, "n2", queue, 2) for queue in queues}
    for queue, holder in holders.items():
        publish(bed.channel("n1", confirm=True), queue, ["1"])
        holder.expect(["1"])
    bed.await_copies("n1")
    time.sleep(2)  # The followers learn which nodes have consumers.
    bed.cut("n1", one_way=True)
    returning.nack(last.delivery_tag, multiple=True)
    time.sleep(CUT_S)
    held = with_job_0(holders)
    bed.heal()
    bed.until_running(["n1", "n3"], ["n1", "n2", "n3"])
    time.sleep(1)
    return held, held & with_job_0(rivals)


@case(weight=13, oracle=False, steady=False)
def test_a_return_that_is_reported_late_takes_no_job_from_its_next_worker(bed):
    for attempt in range(3):  # On a busy machine, the lease of n1 can end before the return arrives.
        queues = {f"{name}.{attempt}.{copy}": RETURNS[name] for name in RETURNS for copy in range(4)}
        held, doubled = return_jobs_into_a_cut(bed, queues)
        eq(sorted(doubled), [], "queues that gave a held job to a second worker")
        if held:
            break
    check(held, "no return has reached the leader within its lease")
