"""Applications with default settings go through each event side by side."""

import contextlib
import time

import table
from applications import BUILD, COMMANDS, Application
from bed_setup import form_cluster
from events import EVENTS, HICCUPS, NODES
from harness import case, check, until
from test_http import ask

# Each client host runs every application, with the nodes in this order.
CLIENTS = {"c1": ("n1", "n2", "n3"), "c3": ("n3", "n2", "n1")}
BACKLOG = 20
RECOVERY_S = 90
QUIET_S = 15
# On either broker, chance decides whether a job is on its way when a connection breaks.
JOBS_IN_FLIGHT = len(CLIENTS)


def clients_of(bed):
    return {client: nodes for client, nodes in CLIENTS.items() if client in bed.test.hosts}


def create_queue(bed, name, vhost):
    """Declares the queue on n1, which therefore leads it."""
    # RabbitMQ replicates only quorum queues. They refuse the global prefetch limit that Celery sets.
    settings = {"default_queue_type": "quorum"} if bed.oracle and name != "Celery" else {}
    ask(bed, "n1", "PUT", f"vhosts/{vhost}", settings, code=201)
    channel = bed.channel("n1", virtual_host=vhost)
    channel.queue_declare("jobs", durable=True)
    channel.connection.close()


@contextlib.contextmanager
def only_first_nodes_reachable(bed):
    """Decides where the clients connect, because some libraries shuffle their list of nodes."""
    def change_routes(verb):
        for client, nodes in clients_of(bed).items():
            for node in nodes[1:]:
                bed.shell(client, f"ip route {verb} unreachable {bed[node].address}")
    change_routes("add")
    yield
    change_routes("delete")


def start_applications(bed, two_workers):
    """With `two_workers`, each application runs on c3 and has a second worker on c1."""
    vhosts = {(name, client): f"{name.split()[0].lower()}-{client}"
              for name in COMMANDS for client in (["c3"] if two_workers else clients_of(bed))}
    for (name, _), vhost in vhosts.items():
        create_queue(bed, name, vhost)
    bed.await_copies("n1")
    for client, nodes in clients_of(bed).items():
        lines = "".join(f"{bed[node].address} broker\n" for node in nodes)
        bed.shell(client, f"echo '{lines}' >> /etc/hosts; echo 'multi on' > /etc/host.conf")
    applications = []
    with only_first_nodes_reachable(bed):
        for (name, client), vhost in vhosts.items():
            applications.append(Application(name, bed[client], CLIENTS[client], vhost))
            bed.on_end(applications[-1].stop)
            if two_workers:
                applications[-1].add_worker(bed["c1"], CLIENTS["c1"])
        for application in applications:
            until(lambda: application.has_done_job_after(0) and len(application.missing_jobs()) < BACKLOG,
                  f"{application.vhost} works", 180)
    return applications


def without_new_work(applications):
    """The applications with a worker that completes no job submitted from now on."""
    waiting = {application: application.last_job for application in applications}
    deadline = time.monotonic() + RECOVERY_S
    while waiting and time.monotonic() < deadline:
        time.sleep(0.2)
        waiting = {one: job for one, job in waiting.items() if not one.has_done_job_after(job)}
    return list(waiting)


def await_remaining_jobs(applications):
    """Waits until no worker has done a job for a while, and for longer if jobs are missing."""
    for application in applications:
        application.finish_publishing()
    executions, since = 0, time.monotonic()
    while time.monotonic() - since < (QUIET_S if any(one.missing_jobs() for one in applications) else 3):
        time.sleep(0.2)
        if (now := sum(one.done.total() for one in applications)) != executions:
            executions, since = now, time.monotonic()


def go_through(bed, event_name, event, two_workers=False):
    """Returns {name of the application: Counts}."""
    form_cluster(bed)
    applications = start_applications(bed, two_workers)
    for application in applications:
        application.begin_burst(BACKLOG)
    until(lambda: not any(one.is_in_burst() for one in applications), "the backlog is published")
    event(bed)
    stuck = without_new_work(applications)
    for application in stuck:  # A new worker shows which of the remaining jobs are still in the queue.
        for worker in application.workers:
            worker.kill()
    await_remaining_jobs(applications)
    bed.keep_logs(BUILD / "logs" / f"{'rabbitmq' if bed.oracle else 'warren'}-{event_name}")

    def counts(copies):
        return table.Counts(lost=sum(len(one.missing_jobs()) for one in copies),
                            doubled=sum(one.done.total() - len(one.done) for one in copies),
                            stuck=sum(one in stuck for one in copies))
    return {name: counts([one for one in applications if one.name == name]) for name in COMMANDS}


def is_worse(ours, theirs):
    return (ours.stuck > theirs.stuck or ours.lost > theirs.lost + JOBS_IN_FLIGHT
            or ours.doubled > theirs.doubled + JOBS_IN_FLIGHT)


@case(names=(*NODES, *CLIENTS), start=False, long=True, weight=120, table=EVENTS)
def test_applications_fare_no_worse_than_on_rabbitmq(bed, event):
    results = go_through(bed, event.__name__, event)
    bed.measured[event.__name__, table.RABBITMQ if bed.oracle else table.WARREN] = results
    if not bed.oracle:
        theirs = table.documented()[event.__name__, table.RABBITMQ]
        worse = [f"{name}: {ours}, but on RabbitMQ {theirs[name]}"
                 for name, ours in results.items() if is_worse(ours, theirs[name])]
        check(not worse, "; ".join(worse))


@case(names=(*NODES, *CLIENTS), start=False, weight=40, table={name: name for name in HICCUPS},
      long=set(HICCUPS) - {"stall_of_2_s"})
def test_two_workers_lose_and_double_no_job_in_a(bed, hiccup):
    results = go_through(bed, hiccup, HICCUPS[hiccup], two_workers=True)
    bed.measured[hiccup, table.RABBITMQ if bed.oracle else table.WARREN] = results
    harmed = {name: counts for name, counts in results.items() if any(counts)}
    check(bed.oracle or not harmed, harmed)


@case(names=(*NODES, "c3"), start=False, weight=30, oracle=False)
def test_applications_on_another_node_lose_nothing_when_the_leader_dies(bed):
    def death_of_leader(_):
        bed.power_off("n1")
    for name, counts in go_through(bed, "death_of_leader", death_of_leader).items():
        check(counts.lost == counts.stuck == 0 and counts.doubled <= JOBS_IN_FLIGHT, name, counts)
