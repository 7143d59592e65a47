"""Finds the samples in unoptimised code, and the files of the project that are responsible for them."""

import bisect
import collections
import itertools
import json
import os
import re
import subprocess

UNOPTIMISED_UNIT = re.compile(r'DW_AT_name\s+\("[^"]*unoptimised_\d+\.cpp"\)')
RANGE = re.compile(r"\[0x(\w+), 0x(\w+)\)|DW_AT_low_pc\s+\(0x(\w+)\)\s+DW_AT_high_pc\s+\(0x(\w+)\)")
CODE_SEGMENT = re.compile(r"^\s*LOAD\s+0x(\w+) 0x(\w+) .* [R ] E ", re.M)
SPECIAL_MEMBER = re.compile(r"\b(\w+)::(~?\1|operator=)\([^()]*\)$")
LAYER = re.compile(r"(base|storage|cluster|node)/")


class ToolError(Exception):
    """A tool has failed, or its output allows no verdict."""


def output_of(*command, text_in=""):
    done = subprocess.run(command, input=text_in, capture_output=True, text=True, errors="replace")
    if done.returncode:
        raise ToolError(f"{command[0]} has failed: {done.stderr.strip()[-500:]}")
    return done.stdout


def unoptimised_ranges(units, first_address):
    """The sorted ranges of addresses in the unoptimised units of llvm-dwarfdump's text."""
    found = map(RANGE.findall, filter(UNOPTIMISED_UNIT.search, units.split("DW_TAG_compile_unit")))
    ranges = (tuple(int(word, 16) for word in words if word) for words in itertools.chain(*found))
    # The copies of templates that the linker has discarded begin at address 0.
    return sorted(pair for pair in ranges if pair[0] >= first_address)


def responsible(places):
    """The innermost source among these (file, function) pairs, or else the outermost header or function."""
    files = [file for file, _ in places if file]
    # A member that the compiler has generated bears the line of its first use in the unit, in any source.
    likely_first = sorted(places, key=lambda place: bool(SPECIAL_MEMBER.search(place[1])))
    sources = [file for file, _ in likely_first if file.endswith(".cpp")]
    return sources[0] if sources else files[-1] if files else f"the library's template {places[-1][1][:200]}"


class Program:
    """The debug information of a program of a quick build."""

    def __init__(self, path, top):
        self.path, self.top = path.resolve(), top
        offset, address = (int(word, 16) for word in CODE_SEGMENT.search(
            output_of("readelf", "--segments", "--wide", self.path)).groups())
        self.shift = address - offset  # perf gives offsets in the file.
        units = output_of("llvm-dwarfdump", "--debug-info", "--recurse-depth=0", self.path)
        self.ranges = unoptimised_ranges(units, address)
        if not self.ranges:
            raise ToolError(f"{path} has no unoptimised unit with line tables; use the build of deploy/up")

    def is_unoptimised(self, address):
        index = bisect.bisect(self.ranges, address, key=lambda pair: pair[0]) - 1
        return index >= 0 and address < self.ranges[index][1]

    def unoptimised_frames(self, stack):
        """The addresses at the top of a stack that are unoptimised. Only such code has frame pointers."""
        # A return address can lie just behind its function, whereas the byte before it belongs to the call.
        addresses = (offset + self.shift - (depth > 0) for depth, offset in enumerate(stack))
        return tuple(itertools.takewhile(self.is_unoptimised, addresses))

    def project_file(self, path):
        """The path from the root of the project, or "". The program may come from another checkout."""
        parts = os.path.normpath(path).split("/")
        tails = ("/".join(parts[first:]) for first in range(len(parts)))
        return next((tail for tail in tails if LAYER.match(tail) and (self.top / tail).is_file()), "")

    def places(self, addresses):
        """{address: (file of the project or "", function)}"""
        lines = output_of("llvm-symbolizer", f"--obj={self.path}", "--output-style=JSON",
                          text_in="".join(f"{address:#x}\n" for address in addresses)).splitlines()
        outermost = (json.loads(line)["Symbol"][-1] for line in lines)
        return {address: (self.project_file(symbol["FileName"]), symbol["FunctionName"])
                for address, symbol in zip(addresses, outermost, strict=True)}

    def responsible_files(self, stacks):
        """{file: its number of samples in unoptimised code}"""
        if not any(stacks):
            raise ToolError(f"no sample lies in {self.path}")
        chains = list(filter(None, map(self.unoptimised_frames, stacks)))
        places = self.places(sorted(set(itertools.chain(*chains))))
        return collections.Counter(responsible([places[address] for address in chain]) for chain in chains)
