"""Runs clang-tidy on units, and remembers the units in which it found nothing."""

import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading

import units

HERE = pathlib.Path(__file__).resolve().parent
CONFIG = HERE.parents[2] / ".clang-tidy"
# With modules enabled, clang-tidy preprocesses the precompiled headers again for every unit.
FLAGS = ("-std=c++20", "-Xclang", "-fno-cxx-modules", "-pthread", "-w", "-DFMT_SHARED",
         "-DSPDLOG_COMPILED_LIB", "-DSPDLOG_FMT_EXTERNAL")
CACHE_ENTRIES = 4000
COMPILE_ERROR = re.compile(r"^(\S+?):\d+:\d+: error: .*\[clang-diagnostic-error\]$", re.M)
NAME_CONFLICT = re.compile(r"error: .*(redefinition|ambiguous|overloaded|conflicts)")


class ToolError(Exception):
    """A tool that the check needs is missing or has failed."""


def output_of(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode:
        raise ToolError(f"{command[0]} failed:\n{done.stderr[-2000:]}")
    return done.stdout


def digest(*parts):
    return hashlib.sha256(repr(parts).encode()).hexdigest()


class Tools:
    """clang-tidy, its plug-in and the precompiled library headers. The last two are built on first use."""

    def __init__(self, cache, scratch):
        if not (found := shutil.which("clang-tidy")):
            raise ToolError("clang-tidy is not installed; see tests/lint/clang_tidy/packages")
        self.tidy = pathlib.Path(found).resolve()
        self.compiler = self.tidy.parent / "clang++"  # A precompiled header fits only its own version.
        self.flags = (*FLAGS, "-isystem", str(self.tidy.parents[1] / "include"))
        self.cache, self.scratch, self.lock = cache, scratch, threading.Lock()
        version = output_of(self.compiler, "--version")
        self.plugin = cache / (digest(version, (HERE / "own_code.cpp").read_text()) + ".so")
        self.headers = scratch / "libraries.pch"
        libraries = output_of(self.compiler, *self.flags, "-E", "-P", "-xc++", HERE / "libraries.h")
        own = [path.read_text() for path in (CONFIG, HERE / "checker.py", HERE / "own_code.cpp")]
        self.identity = digest(version, libraries, own)
        cache.mkdir(parents=True, exist_ok=True)

    def command(self):
        """The command line up to the unit's own arguments, and the arguments for the compiler."""
        with self.lock:
            if not self.plugin.exists():
                partial = self.plugin.with_suffix(f".{os.getpid()}")
                output_of(self.compiler, *self.flags, "-std=c++17", "-shared", "-fPIC",
                          HERE / "own_code.cpp", "-o", partial)
                partial.replace(self.plugin)
            self.plugin.touch()
            if not self.headers.exists():
                output_of(self.compiler, *self.flags, "-fpch-instantiate-templates", "-xc++-header",
                          HERE / "libraries.h", "-o", self.headers)
        return ([self.tidy, "--quiet", f"--config-file={CONFIG}", f"--load={self.plugin}",
                 "--checks=warren-own-code"], [*self.flags, "-include-pch", self.headers])

    def trim_cache(self):
        """Deletes the entries that have not been used for the longest time."""
        for path in sorted(self.cache.iterdir(), key=os.path.getmtime)[:-CACHE_ENTRIES]:
            path.unlink(missing_ok=True)


class Checker:
    """Checks units of the tree at `top`. `generated` is the folder of the headers that the build wrote."""

    def __init__(self, tools, top, generated):
        self.tools, self.top, self.generated = tools, top, generated

    def mark(self, unit):
        """The file whose existence says that this unit, with exactly these inputs, had no finding."""
        inputs = sorted(units.inputs(unit.files, (self.top, self.generated)).items())
        flags = [flag.replace(str(self.top), "") for flag in unit.flags]
        return self.tools.cache / digest(self.tools.identity, unit.files, flags, inputs)

    def check(self, unit):
        """What clang-tidy says about the unit; "" when it is clean."""
        mark = self.mark(unit)
        findings = "" if mark.exists() else self.examine(unit)
        if not findings:
            mark.touch()
        return findings

    def examine(self, unit):
        findings = self.run(unit)
        broken = {os.path.normpath(name) for name in COMPILE_ERROR.findall(findings)}
        if not broken:
            return findings
        if len(unit.files) == 1:  # The file may disagree with a precompiled header that it does not include.
            return self.run(unit, precompiled=False)
        if broken.isdisjoint(unit.files) and not NAME_CONFLICT.search(findings):
            return findings  # An included header is broken, and smaller units would only repeat that.
        # The files may be correct and only disagree about a name, so those with errors are read apart.
        apart = [name for name in unit.files if name in broken]
        if len(apart) in (0, len(unit.files)):
            apart = unit.files[len(unit.files) // 2:]
        rest = [name for name in unit.files if name not in apart]
        return "".join(self.check(units.Unit(files, unit.flags)) for files in (rest, apart))

    def run(self, unit, precompiled=True):
        tidy, flags = self.tools.command()
        flags = flags if precompiled else self.tools.flags
        wanted = "|".join(name.replace(".", r"\.") for name in unit.files)
        with tempfile.NamedTemporaryFile("w", suffix=".cpp", dir=self.tools.scratch) as source:
            source.write("".join(f'#include "{name}"  // NOLINT\n' for name in unit.files))
            source.flush()
            done = subprocess.run([*tidy, rf"--header-filter=^(\./)*({wanted})$", source.name, "--", *flags,
                                   *unit.flags, "-ferror-limit=0", "-I.", "-isystem", self.generated],
                                  cwd=self.top, capture_output=True, text=True)
        if done.returncode == 0:
            return ""
        said = done.stdout.replace(f"{self.top}/", "")
        return said or f"clang-tidy ended with code {done.returncode}\n{done.stderr[-2000:]}"
