"""Definitions as code in a cluster: a failover during an apply, and nodes that follow a folder."""

import json
from concurrent.futures import ThreadPoolExecutor

from harness import Bed, case, check, eq, shows, until
from traffic import Publisher

ALL = ("n1", "n2", "n3")
FOLLOW = ("definitions.follow.path = /etc/rabbitmq/topology\n"
          "definitions.follow.prune = true\ndefinitions.follow.vhosts.1 = /\n")
PRUNE_SECONDS = 120  # A follower's removals wait for 30 seconds.
SHOVEL = {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "shovelled"}


def document(names, limit=10) -> str:
    return json.dumps({"queues": [{"name": name, "arguments": {"x-max-length": limit}} for name in names]})


def queues(bed: Bed, host: str) -> set[str]:
    exported = json.loads(bed.ctl(host, "export_definitions", "-").stdout)
    return {queue["name"] for queue in exported["queues"]}


def mount(bed: Bed, version: str, text: str, *hosts: str) -> None:
    """Replaces the files as Kubernetes updates a ConfigMap."""
    for host in hosts:
        folder = bed[host].etc / "topology"
        (folder / f"..{version}").mkdir(parents=True)
        (folder / f"..{version}" / "queues.json").write_text(text)
        (folder / "..data_tmp").symlink_to(f"..{version}")
        (folder / "..data_tmp").replace(folder / "..data")
        if not (folder / "queues.json").is_symlink():
            (folder / "queues.json").symlink_to("..data/queues.json")


def await_problem(bed: Bed, host: str, text: str | None) -> None:
    def verdict() -> str:
        return bed.ctl(host, "verdict", "--formatter", "json", code=None).stdout
    until(lambda: text in verdict() if text else "definitions_not_applied" not in verdict(),
          f"the problem {text}", PRUNE_SECONDS, pause=0.5, last=verdict)


@case(3, oracle=False, weight=30, conf=FOLLOW)
def test_nodes_follow_a_config_map_and_report_a_broken_or_outdated_one(bed: Bed) -> None:
    mount(bed, "1", document(["a", "b"]), *ALL)
    until(lambda: queues(bed, "n1") == {"a", "b"}, "the first version", pause=0.5)
    bed.channel("n1", confirm=True).basic_publish("", "a", b"kept")

    mount(bed, "2", '{"queues": [{"name": "c"}', "n1")
    await_problem(bed, "n1", "not JSON")
    mount(bed, "3", document(["c"]), "n1")
    await_problem(bed, "n1", "needs force")
    eq(queues(bed, "n1"), {"a", "b"})

    bed.ctl("n3", "stop_app")
    mount(bed, "4", document(["a", "c"], 99), "n1", "n2")
    until(lambda: queues(bed, "n1") == {"a", "c"}, "the fourth version", PRUNE_SECONDS, pause=0.5)
    bed.ctl("n3", "start_app")
    await_problem(bed, "n3", "another node has applied newer ones")
    eq(queues(bed, "n3"), {"a", "c"})
    mount(bed, "4", document(["a", "c"], 99), "n3")
    await_problem(bed, "n3", None)
    eq(bed.drain("n3", "a"), ["kept"])


@case(1, oracle=False, weight=35, conf=f"{FOLLOW}shovel.static.s = {json.dumps(SHOVEL)}\n")
def test_a_follower_creates_at_once_but_waits_with_removals(bed: Bed) -> None:
    mount(bed, "1", document(["a", "b", "shovelled"]), "n1")
    until(lambda: queues(bed, "n1") == {"a", "b", "shovelled"}, "the first version", pause=0.5)
    for version in ("c", "d"):  # The second version is applied only after all of the first.
        mount(bed, version, document(["a", version]), "n1")
        until(lambda: version in queues(bed, "n1"), "the new queue", pause=0.5)
    eq(queues(bed, "n1"), {"a", "b", "c", "d", "shovelled"})
    until(lambda: not {"b", "c"} & queues(bed, "n1"), "the removals", PRUNE_SECONDS, pause=2)
    eq(queues(bed, "n1"), {"a", "d", "shovelled"})


@case(2, oracle=False, weight=35, conf=FOLLOW)
def test_a_prune_that_has_waited_does_not_undo_the_newer_files_of_another_node(bed: Bed) -> None:
    mount(bed, "1", document(["a"]), "n1")
    until(lambda: "a" in queues(bed, "n1"), "the first version", pause=0.5)
    mount(bed, "2", document(["b"]), "n1")
    until(lambda: "b" in queues(bed, "n1"), "the second version", pause=0.5)
    mount(bed, "3", document(["a", "b", "c"]), "n2")
    await_problem(bed, "n1", "another node has applied newer ones")
    eq(queues(bed, "n1"), {"a", "b", "c"})


@case(1, oracle=False, conf=f"{FOLLOW}vm_memory_high_watermark.absolute = 256MiB\n")
def test_a_node_does_not_read_definitions_that_exceed_its_memory(bed: Bed) -> None:
    mount(bed, "1", document(["a"]), "n1")
    large = bed["n1"].etc / "topology" / "large.json"
    with large.open("wb") as file:
        file.truncate(400 << 20)
    await_problem(bed, "n1", "there is memory for only")
    large.unlink()
    until(lambda: queues(bed, "n1") == {"a"}, "the remaining file", pause=0.5)
    padded = bed["n1"].etc / "padded.json"
    padded.write_text(document(["b"]) + " " * (40 << 20))
    refusal = bed.ctl("n1", "definitions", "apply", padded, "--vhost", "/", code=65)
    shows(refusal.text, "no memory for definitions")


@case(3, oracle=False, weight=30, table={"1000": 1000, "10000": 10_000}, long={"10000"})
def test_an_apply_outlasts_the_death_of_its_node(bed: Bed, count: int) -> None:
    names = [f"q{number}" for number in range(count)]
    for limit in (10, 99):
        (bed["n2"].etc / f"{limit}.json").write_text(document(names, limit))
    (bed["n2"].etc / "none.json").write_text(document(["q0"], 99))
    bed.channel("n3").queue_declare("jobs", durable=True, arguments={"x-expires": 3_600_000})
    bed.await_copies("n3")
    publisher = Publisher(bed, "n3", "jobs", pause=0.01)

    def run(action: str, file: str, *options: str):
        return bed.ctl("n2", "definitions", action, bed["n2"].etc / file, "--vhost", "/", *options,
                       timeout=600)
    with ThreadPoolExecutor() as pool:
        applying = pool.submit(run, "apply", "10.json", "-n", bed["n1"].node)
        until(lambda: "q0" in queues(bed, "n3"), "the first queue")
        bed.power_off("n1")
        applying.result()
    shows(run("diff", "10.json").text, "matches the definitions")
    bed.start("n1")
    altered = run("apply", "99.json")
    shows(altered.stdout, f"0 created, {count} changed")
    shows(run("apply", "99.json").text, "Nothing was changed")
    pruned = run("apply", "none.json", "--prune")
    shows(pruned.stdout, f"{count - 1} removed")
    check(count < 10_000 or f"of {count - 1} changes" in pruned.stderr, "no progress", pruned.stderr)
    eq(queues(bed, "n1"), {"q0", "jobs"})
    publisher.finish()
