"""Makes an installed RabbitMQ of any version usable as the peer of a benchmark."""

import pathlib
import shlex

DEBIAN = pathlib.Path("/usr/lib/rabbitmq/bin")
PROGRAMS = ("rabbitmq-server", "rabbitmqctl", "rabbitmq-queues")
# Some packages keep their data below their own prefix, which all nodes of a benchmark would share.
FOLDERS = {"MNESIA_BASE": "/var/lib/rabbitmq/mnesia", "LOG_BASE": "/var/log/rabbitmq",
           "CONFIG_FILE": "/etc/rabbitmq/rabbitmq.conf", "CONF_ENV_FILE": "/etc/rabbitmq/rabbitmq-env.conf",
           "ENABLED_PLUGINS_FILE": "/etc/rabbitmq/enabled_plugins"}
HELP = "the folder in which RabbitMQ is installed (default: Debian's package)"


def programs(prefix, scratch):
    """A folder with the programs of the RabbitMQ in `prefix`; Debian's when `prefix` is None.

    The Erlang in `prefix`/bin is used if there is one.
    """
    if prefix is None:
        if not (DEBIAN / PROGRAMS[0]).exists():
            raise SystemExit("RabbitMQ is not installed; name its folder with --rabbitmq")
        return DEBIAN
    prefix = pathlib.Path(prefix).resolve()
    places = [prefix / "lib" / "rabbitmq" / "sbin", prefix / "sbin", prefix]
    sbin = next((place for place in places if (place / PROGRAMS[0]).exists()), None)
    if sbin is None:
        raise SystemExit(f"there is no {PROGRAMS[0]} in {', '.join(map(str, places))}")
    folder = pathlib.Path(scratch) / "peer"
    folder.mkdir()
    defaults = "".join(f'export RABBITMQ_{name}="${{RABBITMQ_{name}:-{path}}}"\n'
                       for name, path in FOLDERS.items())
    for name in PROGRAMS:
        (folder / name).write_text(f'#!/bin/sh\nexport PATH={shlex.quote(str(prefix / "bin"))}:"$PATH"\n'
                                   f'{defaults}exec {shlex.quote(str(sbin / name))} "$@"\n')
        (folder / name).chmod(0o755)
    return folder
