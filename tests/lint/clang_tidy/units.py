"""Divides C++ files into the translation units that clang-tidy reads, and finds what each depends on."""

import collections
import dataclasses
import functools
import json
import os
import pathlib
import re
import shlex
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "deploy/lib/units"))
import names as private_names  # noqa: E402

QUOTED_INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.M)
ENTRY_POINT = re.compile(r"\b(?:main|LLVMFuzzerTestOneInput)\(")


@dataclasses.dataclass
class Unit:
    """Files of one folder that are read together. Findings are reported for these files only."""
    files: list
    flags: tuple


def clashes(top, files):
    """For each of these files, the sources that cannot be in its unit."""
    texts = {name: (top / name).read_text() for name in files if name.endswith(".cpp")}
    found = private_names.clashes({name: private_names.File(text) for name, text in texts.items()}, [])
    programs = {name for name, text in texts.items() if ENTRY_POINT.search(text)}
    return {name: {*found.get(name, ()), *(programs if name in programs else ())} for name in files}


def compiled_together(top, build):
    """For each compilation of the build: its sources as paths below `top`, and its command."""
    for entry in json.loads((build / "compile_commands.json").read_text()):
        path = pathlib.Path(entry["file"])
        if not path.is_relative_to(build):
            yield [os.path.relpath(path, top)], entry["command"]
        elif path.suffix == ".cpp" and path.exists():
            names = [name for name in QUOTED_INCLUDE.findall(path.read_text()) if name.endswith(".cpp")]
            yield names, entry["command"]


def flags_of_sources(top, build):
    """The project's own macros for each source. The other options of g++ do not matter to clang-tidy."""
    found = {}
    for names, command in compiled_together(top, build):
        flags = tuple(word for word in shlex.split(command) if word.startswith("-DWARREN"))
        for name in names:
            # A source that is compiled twice is checked with more macros, which switch more code on.
            found[name] = max(found.get(name, ()), flags, key=len)
    return found


def divide(top, names, flags):
    """As few units for each folder as the private names and the macros of its sources allow."""
    folders = collections.defaultdict(list)
    for name in sorted(names, key=lambda name: (name.endswith(".h"), name)):
        folders[os.path.dirname(name)].append(name)
    for folder, files in folders.items():
        beside = (of_source for source, of_source in flags.items() if os.path.dirname(source) == folder)
        units, for_headers = [], max(beside, key=len, default=())
        apart = clashes(top, files)
        for name in files:
            wanted = dict.fromkeys(flags.get(name, ()) if name.endswith(".cpp") else for_headers)
            for unit in units:
                if apart[name].isdisjoint(unit.files) and not contradict(unit.flags, wanted):
                    break
            else:
                unit = Unit([], ())
                units.append(unit)
            unit.files.append(name)
            unit.flags = tuple({**dict.fromkeys(unit.flags), **wanted})
        yield from units


def contradict(flags, others):
    """True when the two lists give one macro different values."""
    both = {*flags, *others}
    return len({flag.partition("=")[0] for flag in both}) < len(both)


def inputs(files, folders):
    """{name: content} of these files and of all that they include with quotes from these folders."""
    found, left = {}, list(files)
    while left:
        name = left.pop()
        if name not in found:
            found[name], included = read(name, folders)
            left += included
    return found


@functools.cache
def read(name, folders):
    text = next(((folder / name).read_text() for folder in folders if (folder / name).is_file()), "")
    beside = (os.path.join(os.path.dirname(name), other) for other in QUOTED_INCLUDE.findall(text))
    return text, QUOTED_INCLUDE.findall(text) + [other for other in beside if (folders[0] / other).is_file()]
