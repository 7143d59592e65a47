"""Finds the places where the suites switch a mechanism of the node off."""

import ast
import re

import sources

# The second form is an entry of a dictionary.
OFF = re.compile(r"""\b(warren\.[\w.]+)(?: *= *|["']: *["']?)(0(?:ms|s)?|infinity|[Ff]alse)(?![\w.])""")
# For these settings, such a value chooses another way that is also shipped.
NOT_SWITCHES = ("warren.io_threads", "warren.founding_wait")
# These tests show what a node does without the mechanism, and so may switch it off.
TESTS_OF_SWITCHES = {
    "warren.outage_wait": ("test_a_request_fails_in_an_outage_if_the_wait_is_switched_off",),
    "warren.demotion_period": ("test_without_demotion_drain_moves_the_leaders_off_a_starved_host",),
    "warren.rebalance_after": ("test_a_node_is_emptied_under_load_and_then_leaves_without_a_loss",),
    "warren.hold_runaway_queues": ("test_the_disc_alarm_comes_in_time_and_goes",
                                   "test_large_messages_stop_half_way"),
}


def function_at(text, line):
    """The name of the Python function that has this line in its body or its decorators, or None."""
    for node in ast.parse(text).body:
        if isinstance(node, ast.FunctionDef) and \
                min(part.lineno for part in (node, *node.decorator_list)) <= line <= node.end_lineno:
            return node.name
    return None


def forbidden_in(name, text):
    """Each setting that this file switches off outside a test of that switch, as "file:line: key"."""
    for line, content in enumerate(text.split("\n"), 1):
        for key, _ in OFF.findall(content.replace("\\n", " ")):
            test = function_at(text, line) if name.endswith(".py") else None
            if key not in NOT_SWITCHES and test not in TESTS_OF_SWITCHES.get(key, ()):
                yield f"{name}:{line}: {key}"


def forbidden():
    """The same for the scripts of all suites, and for the library with which they start nodes."""
    names = [name for name in sources.all_files()
             if re.fullmatch(r"(tests/(?!bench/)|deploy/lib/).*(\.py|\.sh|\.conf|/run)", name)
             and "/corpus/" not in name]
    return [place for name in names for place in forbidden_in(name, (sources.TOP / name).read_text())]
