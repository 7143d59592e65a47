"""A change of the cookie does not split the cluster, on hosts and in containers."""

import re

import yaml

from harness import TOP, case, check, eq, shows
from manifests import CONTAINER
from traffic import PERSISTENT

ALL = ("n1", "n2", "n3")
OLD, NEW = "the-old-secret-of-the-test", "the-new-secret-of-the-test"


def put_next(host, secret):
    file = host.lib / ".erlang.cookie.next"
    file.touch(mode=0o600)
    file.write_text(secret)


def take(bed, step, *names):
    for name in names:
        bed.ctl(name, "rotate_cookie", step)


def refuses(bed, name, step, reason, env=None):
    done = bed.ctl(name, "rotate_cookie", step, code=None, env=env)
    check(done.returncode != 0, step, "was taken on", name)
    shows(done.text, "nothing was changed", reason)


@case(weight=8, oracle=False)
def test_each_step_names_a_mistyped_forgotten_or_stopped_host(bed):
    for host in bed:
        put_next(host, NEW + "x" * (host.name == "n3"))
    refuses(bed, "n1", "--stage", "rabbit@n3 has another new cookie")
    put_next(bed["n3"], NEW)
    take(bed, "--stage", "n1", "n2")
    refuses(bed, "n1", "--commit", "rabbit@n3 has not staged")
    take(bed, "--stage", "n3")
    take(bed, "--commit", "n1", "n2")
    refuses(bed, "n1", "--retire", "rabbit@n3 uses")
    bed.power_off("n2", "n3")
    refuses(bed, "n1", "--retire", "rabbit@n2 cannot be asked")
    bed.start("n2", "n3")  # n2 has only the new cookie now, and n3 still uses the old one.
    bed.until_running(ALL, ALL)
    take(bed, "--commit", "n3")
    take(bed, "--retire", *ALL)
    hashes = {bed.ctl(name, "-q", "erlang_cookie_hash", tool="rabbitmq-diagnostics").stdout for name in ALL}
    eq(len(hashes), 1)
    shows(bed.ctl("n1", "cluster_doctor").text, "^ok +link +rabbit@n2", "^ok +link +rabbit@n3")


@case(2, weight=4, oracle=False)
def test_the_doctor_reports_a_standing_link_that_could_not_be_made_again(bed):
    put_next(bed["n2"], NEW)
    take(bed, "--stage", "n2")
    shows(bed.ctl("n2", "rotate_cookie", "--commit", "--force").text, "Warning: rabbit@n1 has not staged")
    shows(bed.ctl("n1", "cluster_doctor", code=69).text, "^failed +link +rabbit@n2: .* not survive a restart")
    bed.ctl("n2", "rotate_cookie", "--retire", "--force")
    shows(bed.ctl("n1", "cluster_doctor", code=69).text, "^failed +link +rabbit@n2: cookie: .* differ")


def pod_variables(cookie, previous):
    secret, found = {"cookie": cookie, "previous-cookie": previous}, {}
    for variable in CONTAINER["env"]:
        if "COOKIE" in variable["name"]:
            source = variable["valueFrom"]["secretKeyRef"]
            check(secret[source["key"]] or source.get("optional"), "the pod needs the key", source["key"])
            found[variable["name"]] = secret[source["key"]]
    return found


def compose_variables(service, cookie, previous):
    shell, found = {"RABBITMQ_ERLANG_COOKIE": cookie, "RABBITMQ_ERLANG_COOKIE_PREVIOUS": previous}, {}
    for name, value in service["environment"].items():
        if "COOKIE" in name:
            source, kind = re.fullmatch(r"\$\{(\w+):(-|\?.*)\}", value).groups()
            check(shell[source] or kind == "-", "the service needs", source)
            found[name] = shell[source]
    return found


def shipped_variables(cookie, previous=""):
    """The cookie's variables, which must be the same in a pod and in every service of the compose files."""
    found = pod_variables(cookie, previous)
    for file in ("compose-cluster.yaml", "compose-witness.yaml"):
        for service in yaml.safe_load((TOP / "deploy" / file).read_text())["services"].values():
            eq(compose_variables(service, cookie, previous), found, file)
    return found


@case(start=False, weight=15, oracle=False,
      conf="".join(f"cluster_formation.classic_config.nodes.{n} = rabbit@n{n}\n" for n in (1, 2, 3)))
def test_containers_change_their_cookie_by_a_rolling_restart(bed):
    env, sent = dict.fromkeys(ALL, shipped_variables(OLD)), []

    def restart(name, variables):
        bed.ctl(name, "await_online_quorum_plus_one", tool="rabbitmq-upgrade", env=env[name])
        bed[name].stop()
        env[name] = variables
        bed[name].start(env=variables)
        bed.ctl(name, "await_online_nodes", 3, env=variables)
        channel = bed.channel(name, confirm=True)
        channel.queue_declare("orders", durable=True)
        channel.basic_publish("", "orders", name, PERSISTENT)
        channel.connection.close()
        sent.append(name)

    for name in ALL:
        bed[name].start(env=env[name], wait=False)
    for name in ALL:
        bed[name].wait_ready()
    for name in ("n3", "n2"):
        restart(name, shipped_variables(NEW, OLD))
    refuses(bed, "n3", "--retire", "rabbit@n1 uses", env["n3"])
    restart("n1", shipped_variables(NEW, OLD))
    check(OLD not in bed.ctl("n1", "os_env", tool="rabbitmq-diagnostics", env=env["n1"]).text, "it is shown")
    for name in ALL:
        bed.ctl(name, "rotate_cookie", "--retire", env=env[name])
        bed.ctl(name, "status", "--erlang-cookie", OLD, code=69)
    restart("n2", shipped_variables(NEW))
    eq(bed.drain("n1", "orders"), sent)
