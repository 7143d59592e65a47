"""Rules against folders and classes that grow without bound. `run` calls them with its tree."""

import collections
import os
import re

MODULES, TEST_MODULES = 40, 60  # in a folder; one module may have several files of tests
CLASS_LINES, CLASS_FILES = 600, 4  # The classes that exceed either are listed in LARGE, and may only shrink.
LARGE = "tests/tidy/class_lines.txt"
SLACK = 50  # A listed class may be this many lines below its entry, so that small fixes need no new entry.
NAMESPACE = re.compile(r"^namespace warren(?:::([\w:]+))? \{", re.M)
# clang-format begins the definition of a member function in the first column, and ends it there.
MEMBER = re.compile(r"^(?=[\w\[])(?:[^\n(=]*?[ *&])??([A-Z]\w*)(?:::\w+)*::(?:~?\w+|operator[^\s(]*)\("
                    r"(?:[^\n]*\n(?= ))*?(?:[^\n]*\{\n(?s:.*?)^\}$|[^\n]*(?:\}|= default;)$)", re.M)


def folders(tree):
    """No folder has more than 40 modules (60 below tests/); a header and its source count as one."""
    modules = collections.defaultdict(set)
    for name in tree.sources():
        folder, file = os.path.split(name)
        modules[folder].add(file.rpartition(".")[0])
    for folder, names in modules.items():
        limit = TEST_MODULES if folder.startswith("tests/") else MODULES
        if len(names) > limit and not tree.excuse("folders", folder):
            yield f"{folder}: {len(names)} modules, more than {limit}; divide it into folders by subject"


def measure(tree):
    """{namespace::Class: (lines of its member functions in .cpp files, number of those files)}"""
    found = collections.defaultdict(collections.Counter)
    for name in tree.sources():
        if name.endswith(".cpp") and not name.startswith("tests/"):
            text = tree.text(name)
            namespace = NAMESPACE.search(text)
            prefix = f"{namespace[1]}::" if namespace and namespace[1] else ""
            for member in MEMBER.finditer(text):
                found[prefix + member[1]][name] += member[0].count("\n") + 1
    return {cls: (sum(files.values()), len(files)) for cls, files in found.items()}


def entries(text):
    rows = (line.split() for line in text.splitlines() if line.strip() and not line.startswith("#"))
    return {cls: (int(lines), int(files)) for cls, lines, files in rows}


def class_lines(tree):
    """No class has more than 600 lines or 4 source files, except listed ones, which may only shrink."""
    listed, before, sizes = entries(tree.text(LARGE)), entries(tree.before(LARGE)), measure(tree)
    for cls, (lines, files) in listed.items() if before else ():
        former = before.get(cls, (CLASS_LINES, CLASS_FILES))
        if lines > former[0] or files > former[1]:
            yield f"class_lines.txt: the entry of {cls} has risen from {former[0]} {former[1]}"
    for cls, (lines, files) in sizes.items():
        most_lines, most_files = listed.get(cls, (CLASS_LINES, CLASS_FILES))
        if lines > most_lines or files > most_files:
            yield (f"{cls} has {lines} lines in {files} .cpp files, and may have {most_lines} in "
                   f"{most_files}; move one of its jobs into a new class")
    for cls, (most_lines, most_files) in listed.items():
        lines, files = sizes.get(cls, (0, 0))
        needed = max(CLASS_LINES, lines + SLACK), max(CLASS_FILES, files)
        if lines <= CLASS_LINES and files <= CLASS_FILES:
            yield f"class_lines.txt: {cls} needs no entry any more"
        elif needed[0] + SLACK < most_lines or needed[1] < most_files:
            yield (f"class_lines.txt: {cls} has shrunk; its entry should say "
                   f"{min(needed[0], most_lines)} {min(needed[1], most_files)}")


class MadeUpTree:
    def __init__(self, files, listed="", before=""):
        self.files, self.former = {**files, LARGE: listed}, before

    def sources(self):
        return [name for name in self.files if name != LARGE]

    def text(self, name):
        return self.files[name]

    def before(self, _):
        return self.former

    def excuse(self, *_):
        return False


def growth_rules_can_fail(_):
    """Folders and classes pass at their limits, and fail one module, line or file beyond them."""
    def modules(count, folder="a"):
        return MadeUpTree({f"{folder}/m{i}{end}": "" for i in range(count) for end in (".h", ".cpp")})

    def spread(*lengths, **lists):
        head = "namespace warren::a {\nstd::vector<B::C> Big::f(int a,\n    int b) {\n"
        tail = "}\nint free_function() {\n  return Big::g();\n}\n"
        return MadeUpTree({f"a/{i}.cpp": head + "  g();\n" * (length - 3) + tail
                           for i, length in enumerate(lengths)}, **lists)

    cases = {
        "40 modules": (folders, modules(40), ""),
        "41 modules": (folders, modules(41), "41 modules"),
        "60 files of tests": (folders, modules(60, "tests/a"), ""),
        "61 files of tests": (folders, modules(61, "tests/a"), "61 modules"),
        "a class at both limits": (class_lines, spread(150, 150, 150, 150), ""),
        "one more line": (class_lines, spread(300, 301), "601 lines"),
        "one more file": (class_lines, spread(9, 9, 9, 9, 9), "in 5 .cpp files"),
        "a listed class": (class_lines, spread(400, 400, listed="a::Big 800 4"), ""),
        "a listed class that grew": (class_lines, spread(400, 401, listed="a::Big 800 4"), "801 lines"),
        "a listed class that shrank": (class_lines, spread(650, listed="a::Big 800 4"), "should say 700 4"),
        "a needless entry": (class_lines, spread(9, listed="a::Big 800 4"), "needs no entry"),
        "a raised entry": (class_lines, spread(801, listed="a::Big 801 4", before="a::Big 800 4"), "risen"),
        "a new entry": (class_lines, spread(801, listed="a::Big 801 4", before="a::Old 800 4"), "risen"),
    }
    for case, (rule, tree, expected) in cases.items():
        said = " ".join(rule(tree))
        if expected not in said or bool(said) != bool(expected):
            yield f"{case}: expected {expected or 'no finding'}, got {said or 'none'}"
