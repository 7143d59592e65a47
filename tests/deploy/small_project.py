"""A small project that the real scripts and CMake modules build, on a made-up system."""

import os
import shutil
import subprocess
import time

from sources import TOP

PACKAGE_DATE = 1_600_000_000
CMAKE_LISTS = """\
cmake_minimum_required(VERSION 3.25)
set(CMAKE_CXX_COMPILER_FORCED ON)  # CMake's trial compilations would take most of the time.
project(small CXX)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/deploy/cmake)
include(warren)
target_include_directories(warren_flags SYSTEM INTERFACE $ENV{SYSTEM})
find_library(LIBRARY NAMES first second PATHS $ENV{SYSTEM} REQUIRED)
add_executable(warren main.cpp other.cpp)
target_link_libraries(warren warren_flags ${LIBRARY})
"""
MAIN = """\
#include <ordinary.h>
#include "own.h"
extern "C" int library();
int main() {
  __builtin_printf("ordinary=%d own=%d library=%d compiler=%d",
                   ordinary(), own(), library(), char(-1) < 0 ? 1 : 2);
}
"""
# The driver stays the same when the compiler behind it changes. A link runs the script `after_link` once.
DRIVER = """\
#!/bin/sh
[ "$1" != --version ] || cat "$SYSTEM/options"
{real} "$@" $(cat "$SYSTEM/options") || exit
case " $* " in *" -o bin/warren "*) hook=$(cat "$SYSTEM/after_link"); : > "$SYSTEM/after_link" ;; esac
eval "$hook"
"""


def install(path, text):
    """Replaces a file as a package manager does, with a date before the build."""
    path.unlink(missing_ok=True)
    path.write_text(text)
    os.utime(path, (PACKAGE_DATE, PACKAGE_DATE))


def install_header(path, value):
    guard = f"{path.stem.upper()}_H"
    function = f"inline int {path.stem}() {{ return {value}; }}"
    install(path, f"#ifndef {guard}\n#define {guard}\n{function}\n#endif\n")


class SmallProject:
    """Its program prints a number from each kind of input. All numbers are 1 at first."""

    def __init__(self, folder, compiler=None):
        self.top, self.system = folder / "checkout", folder / "system"
        self.system.mkdir()
        for part in ("deploy/lib", "deploy/cmake"):
            shutil.copytree(TOP / part, self.top / part)
        shutil.copy(TOP / "deploy/up", self.top / "deploy")
        with open(self.top / "deploy/lib/packages.sh", "a") as script:
            script.write("install_packages() { :; }\n")
        install(self.top / "CMakeLists.txt", CMAKE_LISTS)
        install(self.top / "main.cpp", MAIN)
        install(self.top / "other.cpp", "int other() { return 0; }\n")
        for path in (self.system / "ordinary.h", self.top / "own.h"):
            install_header(path, 1)
        real = compiler or shutil.which("clang++-19") or "g++"
        self.compiler = self.system / os.path.basename(real)
        install(self.compiler, DRIVER.format(real=real))
        self.compiler.chmod(0o755)
        install(self.system / "options", "-fsigned-char")
        install(self.system / "after_link", "")
        self.env = {"PATH": os.environ["PATH"], "HOME": folder, "CCACHE_DIR": folder / "cache",
                    "SYSTEM": self.system, "CXX": self.compiler}
        self.install_library("first", 1)
        self.expected = dict(ordinary=1, own=1, library=1, compiler=1)

    def run(self, *command):
        return subprocess.run(command, cwd=self.top, env=self.env, text=True, start_new_session=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def install_library(self, name, value):
        install(self.system / "library.c", f"int library(void) {{ return {value}; }}\n")
        subprocess.run(f"rm -f *.a && cc -c library.c && ar rc lib{name}.a library.o && "
                       f"touch -d @{PACKAGE_DATE} *.a", shell=True, cwd=self.system, check=True)

    def up(self):
        self.run("ccache", "--zero-stats")
        return self.run("deploy/up", "--build-only")

    def builds(self, **changed):
        """Expects deploy/up to build a program that shows these changes, and returns its output."""
        done = self.up()
        assert done.returncode == 0, done.stdout
        self.expected |= changed
        printed = self.run("build/bin/warren").stdout
        assert printed == " ".join(f"{name}={value}" for name, value in self.expected.items()), printed
        return done.stdout

    def cache_hits(self):
        counters = dict(map(str.split, self.run("ccache", "--print-stats").stdout.splitlines()))
        return int(counters["direct_cache_hit"]) + int(counters["preprocessed_cache_hit"])


def built(folder, compiler=None):
    project = SmallProject(folder, compiler)
    time.sleep(2)  # ccache does not store what it compiles from files that have just changed.
    project.builds()
    return project
