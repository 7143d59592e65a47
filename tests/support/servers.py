"""Unpacks Debian's servers into the build folder. Installing them would add services to the machine."""

import fcntl
import pathlib
import re
import shutil
import subprocess

from build_folder import BUILD

FOLDER = BUILD.resolve() / "servers"
ERLANG = ("asn1 base crypto eldap ftp inets mnesia os-mon parsetools public-key runtime-tools snmp ssl "
          "syntax-tools tftp tools xmerl")
# Erlang finds its applications below one root, so they are unpacked even if the machine has some of them.
COMPANIONS = {"rabbitmq-server": [f"erlang-{part}" for part in ERLANG.split()]}


class Unavailable(OSError):
    """A server's packages cannot be fetched."""


def output_of(folder, *words):
    done = subprocess.run(words, cwd=folder, text=True, capture_output=True)
    if done.returncode:
        raise Unavailable(f"{words[0]} failed: {' '.join(done.stderr.split())[-200:]}")
    return done.stdout


def fetch(name, root):
    """Unpacks a server, and the libraries that this machine lacks for it."""
    packages = [name, *COMPANIONS.get(name, ())]
    if name == "prometheus" and "promtool" in output_of(root, "apt-cache", "pkgnames", "promtool").split():
        packages.append("promtool")  # Debian 13 has it in a package of its own.
    plan = output_of(root, "apt-get", "-q", "--simulate", "--no-install-recommends", "install", *packages)
    output_of(root, "apt-get", "-q", "download", *packages, *re.findall(r"^Inst (lib(?!js-)\S+)", plan, re.M))
    for package in list(root.glob("*.deb")):
        output_of(root, "dpkg-deb", "-x", package, ".")
        package.unlink()
    for script in root.glob("usr/lib/erlang/bin/erl"):
        relative = 'ROOTDIR=$(dirname "$(dirname "$(readlink -f "$0")")")'
        script.write_text(re.sub(r'\bROOTDIR="?/usr/lib/erlang"?', relative, script.read_text()))


def stamp(name):
    """This file is written last. Another release of the system has other libraries, and another stamp."""
    release = pathlib.Path("/etc/debian_version").read_text().strip()
    return FOLDER / name / f"unpacked-on-{release.replace('/', '-')}"


def unpacked(name):
    """The folder that holds the server's `usr` and `etc`. Raises OSError if it cannot be fetched."""
    root = FOLDER / name
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp(name).exists():
            shutil.rmtree(root, ignore_errors=True)
            root.mkdir(parents=True)
            fetch(name, root)
            stamp(name).touch()
    return root


def command(name, program=None):
    """The first words of a command that runs the server, or another program of its package."""
    root = unpacked(name)
    libraries = [root / "usr/lib", *root.glob("usr/lib/*-linux-gnu"), *root.glob("lib/*-linux-gnu")]
    path, = root.glob(f"usr/*bin/{program or name}")
    return ["env", "LD_LIBRARY_PATH=" + ":".join(map(str, libraries)), str(path)]
