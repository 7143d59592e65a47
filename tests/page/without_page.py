"""Where npm is missing the program builds, runs, and says on its page what is missing."""

import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import urllib.request

import node

ROOT = pathlib.Path(__file__).resolve().parents[2]
NAME = "a node that is built without npm runs, and its page says what is missing"


def run(command, folder, **more):
    return subprocess.run(command, cwd=folder, check=True, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, **more).stdout


def link(build, page, target):
    """Links the program that stands in `build` again, with another page."""
    commands = run(["ninja", "-t", "commands", "warren"], build).splitlines()
    command = next(line for line in reversed(commands) if "-o bin/warren " in line)
    command = command.replace("-o bin/warren ", f"-o {shlex.quote(str(target))} ")
    run(command.replace("node/page/libwarren_page.a", shlex.quote(str(page))), build, shell=True)


def front_page(folder):
    broker = node.Node("warren", "bare", folder, plugins=("rabbitmq_management",), bin_dir=folder)
    broker.start()
    try:
        return urllib.request.urlopen(f"http://127.0.0.1:{broker.http_port}/", timeout=10).read().decode()
    finally:
        broker.stop()


def check(build, work):
    """(passed, failed)."""
    bare = work / "no-npm"
    try:
        # Of the whole build only the page's part is made anew.
        run(["cmake", "-S", str(ROOT), "-B", str(bare), "-G", "Ninja", "-DNPM="], work)
        run(["ninja", "warren_page"], bare)
        with tempfile.TemporaryDirectory(prefix="warren-bare-") as folder:
            program = pathlib.Path(folder) / "warren"
            link(build, bare / "node" / "page" / "libwarren_page.a", program)
            for name, real in (("rabbitmq-server", program), ("rabbitmqctl", build / "bin" / "warren-ctl")):
                os.symlink(real, program.with_name(name))
            page = front_page(folder)
        assert "built without the management page" in page and "npm" in page, page
    except (OSError, subprocess.CalledProcessError, AssertionError, StopIteration) as error:
        print(f"FAIL {NAME}\n     {error!r} {getattr(error, 'output', '')[-2000:]}")
        return 0, 1
    finally:
        shutil.rmtree(bare, ignore_errors=True)
    print(f"ok   {NAME}")
    return 1, 0
