"""Reads the suites' `packages` files, and says what a run needs and what a suite lacks.

  requirements.py list [--full]      prints the packages that tests/run installs
  requirements.py unpack [--full]    fetches the servers
"""

import shutil
import subprocess
import sys

import plan
import servers
from sources import TOP


def entries(folder, full):
    """(packages to install, servers to unpack) of the suite in this folder."""
    packages, to_unpack, path = set(), set(), folder / "packages"
    for line in path.read_text().splitlines() if path.exists() else ():
        match line.partition("#")[0].split():
            case []:
                pass
            case [name]:
                packages.add(name)
            case ["full", name]:
                packages.update([name] if full else [])
            case ["unpack", name]:
                to_unpack.add(name)
            case _:
                raise ValueError(f"{path}: expected NAME, `full NAME` or `unpack NAME`, and found: {line}")
    return packages, to_unpack


def of_run(full):
    """The same for all suites of the short or the full run."""
    chosen = [entries(path.parent, full) for path in (TOP / "tests").rglob("packages")
              if path.is_file() and "node_modules" not in path.parts
              and plan.arguments(str(path.parent.relative_to(TOP)), full) is not None]
    return [sorted(set().union(*column)) for column in zip(*chosen)]


def missing(packages):
    """The packages that are not installed. A system without dpkg has other names, and is not judged."""
    if not packages or not shutil.which("dpkg-query"):
        return []
    script = ["bash", "-c", '. "$0"; missing_packages "$@"', TOP / "deploy/lib/packages.sh"]
    return subprocess.check_output([*script, *sorted(packages)], text=True).split()


def why_unavailable(server):
    try:
        servers.unpacked(server)
    except OSError as error:
        return f"Debian's {server} cannot be fetched: {error}"
    return None


def why_not(folder, full):
    """The reason why the suite in this folder cannot run on this machine, or None."""
    packages, to_unpack = entries(folder, full)
    if names := missing(packages):
        return f"these packages are missing, and tests/run needs root to install them: {' '.join(names)}"
    return next(filter(None, map(why_unavailable, sorted(to_unpack))), None)


def main():
    packages, to_unpack = of_run("--full" in sys.argv)
    if sys.argv[1] == "list":
        print(*packages, sep="\n")
        return None
    if new := [name for name in to_unpack if not (servers.FOLDER / name).exists()]:
        print(f"== unpacking into {servers.FOLDER}: {' '.join(new)}", flush=True)
    return "\n".join(filter(None, map(why_unavailable, to_unpack))) or None


if __name__ == "__main__":
    sys.exit(main())
