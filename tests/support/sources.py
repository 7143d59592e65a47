"""Lists the project's files, in a clone of any depth and in an unpacked source archive."""

import fnmatch
import pathlib
import shutil
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]


def git(top, *arguments):
    """The output of git, or "" if it has no answer. An archive may lie inside another project's clone."""
    if not (top / ".git").exists() or not shutil.which("git"):
        return ""
    done = subprocess.run(["git", *arguments], cwd=top, capture_output=True, text=True)
    return "" if done.returncode else done.stdout


def walk(folder, ignored=(".git",)):
    """The files below a folder. Of the syntax of .gitignore, it knows `pattern` and `pattern/`."""
    if (folder / ".gitignore").exists():
        ignored = (*ignored, *(folder / ".gitignore").read_text().splitlines())
    for path in folder.iterdir():
        names = (path.name, path.name + "/") if path.is_dir() else (path.name,)
        if not any(fnmatch.filter(names, pattern) for pattern in ignored):
            yield from walk(path, ignored) if path.is_dir() and not path.is_symlink() else [path]


def existing(top, listing):
    return sorted({name for name in listing.split("\0") if (top / name).is_file()})


def all_files(top=TOP):
    return existing(top, git(top, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
                    or "\0".join(str(path.relative_to(top)) for path in walk(top)))


def changed_files(top=TOP):
    """The files with changes that are not committed, or not pushed. An archive has none."""
    bases = (git(top, "merge-base", "HEAD", other).strip() for other in ("@{upstream}", "origin/HEAD"))
    return existing(top, git(top, "diff", "-z", "--name-only", next(filter(None, bases), "HEAD"))
                    + git(top, "ls-files", "-z", "--others", "--exclude-standard"))


def linted(names):
    """Those of these files that were added after the first release."""
    exempt = set((TOP / "tests/lint/exempt.txt").read_text().splitlines())
    return [name for name in names if name not in exempt]


def changed_cpp_files():
    return [name for name in linted(changed_files()) if name.endswith((".h", ".cpp"))]
