"""The shipped StatefulSet, read from its files and played on the hosts of a bed."""

import shutil

import yaml

from harness import TOP

FOLDER = TOP / "deploy" / "kubernetes"
SETTINGS = (FOLDER / "20-cluster.conf").read_text()
POD = yaml.safe_load((FOLDER / "statefulset.yaml").read_text())["spec"]["template"]["spec"]
CONTAINER = POD["containers"][0]
STOP_HOOK = CONTAINER["lifecycle"]["preStop"]["exec"]["command"]


def passes(host, name, env=None):
    """Runs one of the container's probes once. A command that exceeds the probe's time-out raises."""
    probe = CONTAINER[name]
    if "exec" in probe:
        return host.run(*probe["exec"]["command"], env=env, timeout=probe["timeoutSeconds"]).returncode == 0
    ports = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
    return host.answers(ports[probe["tcpSocket"]["port"]])


def is_ready(host):
    return passes(host, "readinessProbe")


def is_alive(host, env=None):
    return passes(host, "livenessProbe", env)


def delete(host):
    """Runs the stop hook, and then stops the node. Returns the hook's output."""
    done = host.run(*STOP_HOOK, timeout=120)
    assert host.stop(60), f"{host.name} ignored SIGTERM"
    return done.stdout + done.stderr


def lose_volume(host):
    host.kill()
    shutil.rmtree(host.lib / "mnesia")
