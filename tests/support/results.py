"""Turns the runner's outcomes into the results of single tests: a JUnit file, and the rates of failure."""

import collections
import re
from xml.etree import ElementTree

# `verdict` is "passed", or the name of JUnit's element: "failure" or "skipped".
Case = collections.namedtuple("Case", "name verdict seconds text")

PASSED = re.compile(r"^(?:ok|\[ +OK \]) +(\S.*)", re.M)
TIMED = re.compile(r"(.*?) \(([\d.]+) (m?s)\)(?::|$)")
END_OF_NAME = re.compile(r": |, where | \((?:not run|the program died|no end in time)")
NOT_IN_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")


def case_of(verdict, text):
    """`text` begins with a test's name, which a duration or a reason may follow."""
    text = NOT_IN_XML.sub("?", text)
    line = text.partition("\n")[0]
    if timed := TIMED.match(line):
        return Case(timed[1], verdict, float(timed[2]) / (1000 if timed[3] == "ms" else 1), text)
    return Case(END_OF_NAME.split(line)[0], verdict, 0, text)


def cases_of(outcome):
    """The tests of a program or suite. One case stands for those that it has counted without naming them."""
    passes = PASSED.findall(outcome.log.read_text(errors="replace")) if outcome.passed else []
    cases = []
    for verdict, texts, count in (("passed", passes, outcome.passed),
                                  ("failure", outcome.failures, outcome.failed),
                                  ("skipped", outcome.skips, len(outcome.skips))):
        cases += [case_of(verdict, text) for text in texts if count]
        if count > len(texts):
            cases.append(Case(f"unnamed tests ({verdict})", verdict, 0, f"{count - len(texts)} tests"))
    return cases


def write_junit(outcomes, path):
    root = ElementTree.Element("testsuites")
    for outcome in outcomes:
        cases = cases_of(outcome)
        counts = collections.Counter(case.verdict for case in cases)
        suite = ElementTree.SubElement(root, "testsuite", name=outcome.name, tests=str(len(cases)),
                                       failures=str(counts["failure"]), errors="0",
                                       skipped=str(counts["skipped"]), time=f"{outcome.seconds:.3f}")
        for case in cases:
            element = ElementTree.SubElement(suite, "testcase", classname=outcome.name, name=case.name,
                                             time=f"{case.seconds:.3f}")
            if case.verdict != "passed":
                detail = ElementTree.SubElement(element, case.verdict, message=case.text.partition("\n")[0])
                detail.text = case.text
    ElementTree.indent(root)
    path.parent.mkdir(parents=True, exist_ok=True)
    ElementTree.ElementTree(root).write(path, encoding="utf-8", xml_declaration=True)


def failure_rates(outcomes):
    """A line for each test that has failed in some round, with the most frequent first."""
    rounds = collections.Counter(outcome.name for outcome in outcomes)
    failures = collections.Counter()
    for outcome in outcomes:
        failed = {case.name for case in cases_of(outcome) if case.verdict == "failure"}
        failures.update((outcome.name, name) for name in sorted(failed))
    lines = [f"{count / rounds[suite]:4.0%}  {count} of {rounds[suite]}  {suite}: {name}"
             for (suite, name), count in failures.most_common()]
    return [*lines, f"{0:4.0%}  every {'other ' if lines else ''}test"]
