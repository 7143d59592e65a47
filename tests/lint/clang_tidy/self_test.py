"""Shows in made-up trees that the check finds planted mistakes, and only those."""

import pathlib
import tempfile

import units
from checker import Checker

CLEAN = "#pragma once\ninline int* nothing() { return nullptr; }\n"
MISTAKE = CLEAN.replace("nullptr", "0")


def findings(tools, files, checked=None):
    """What the check says about a tree with these files, of which `checked` count as new."""
    with tempfile.TemporaryDirectory() as folder:
        top = pathlib.Path(folder).resolve()
        (top / "a").mkdir()
        for name, text in files.items():
            (top / name).write_text(text)
        checker = Checker(tools, top, top / "generated")
        return "".join(checker.check(unit) for unit in units.divide(top, checked or files, {}))


def finds_mistake_in_source_every_time(tools):
    files = {"a/a.cpp": "#include <string>\n#include <utility>\nnamespace a {\n"
                        "std::string f(std::string s) { auto t = std::move(s); return s + t; }\n}\n"}
    return all("[bugprone-use-after-move" in findings(tools, files) for _ in range(2))


def finds_mistake_in_test_body(tools):
    files = {"a/a_test.cpp": "#include <gtest/gtest.h>\nTEST(A, B) { int* p = 0; EXPECT_FALSE(p); }\n"}
    return "[modernize-use-nullptr" in findings(tools, files)


def finds_mistake_in_header_that_nothing_includes(tools):
    return "a/a.h:2:" in findings(tools, {"a/a.h": MISTAKE})


def ignores_mistake_in_old_header(tools):
    return not findings(tools, {"a/old.h": MISTAKE, "a/a.cpp": '#include "a/old.h"\n'}, ["a/a.cpp"])


def checks_again_after_included_header_changed(tools):
    source = {"a/a.cpp": '#include "a/old.h"\nint f(Value value) { return value.size(); }\n'}
    cheap = "struct Value { int size() const; };\n"
    costly = "struct Value { Value(const Value&); int size() const; };\n"
    return (not findings(tools, {**source, "a/old.h": cheap}, source)
            and "[performance-unnecessary-value" in findings(tools, {**source, "a/old.h": costly}, source))


def separates_sources_that_define_the_same_name(tools):
    same = "static int twice() { return 2; }\n"
    said = findings(tools, {"a/a.cpp": same, "a/b.cpp": same + "int* p = 0;\n"})
    return "[modernize-use-nullptr" in said and "redefinition" not in said


def reports_source_that_does_not_compile(tools):
    return "a/b.cpp:1:" in findings(tools, {"a/a.cpp": "int a;\n", "a/b.cpp": "int b = missing;\n"})


TESTS = (finds_mistake_in_source_every_time, finds_mistake_in_test_body,
         finds_mistake_in_header_that_nothing_includes, ignores_mistake_in_old_header,
         checks_again_after_included_header_changed, separates_sources_that_define_the_same_name,
         reports_source_that_does_not_compile)


def run(tools):
    """Returns the numbers of passed and failed tests."""
    passed = 0
    for test in TESTS:
        good = test(tools)
        print(f"{'ok  ' if good else 'FAIL'} {test.__name__}", flush=True)
        passed += good
    return passed, len(TESTS) - passed
