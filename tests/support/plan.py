"""Which tests the short run takes, what each job needs built, and which jobs may run in the background."""

import re

import sources


def without(*patterns):
    """The arguments with which a GoogleTest program leaves out the matching tests."""
    return ["--gtest_filter=-" + ":".join(patterns)]


# The short run gives these jobs the following arguments, and leaves out those with None. It also leaves
# out the replays of the fuzzers' inputs, which take minutes to compile. Every other job runs whole.
SHORT_RUN = {
    "tests/cluster": ["--sample"],
    "tests/conformance/three_nodes": None,
    "tests/conformance/without_io_threads": None,
    "tests/deploy": ["archive", "shallow", "linters", "servers", "short_run", "package", "same_size"],
    "tests/docs/recipes": ["-k", "replace_a_dead_node$|backup_and_restore|newcomer|every_recipe"],
    "tests/install": ["tree", "main_job", "other_systems", "manifests", "unit", "timer", "cache", "service"],
    "tests/migration": ["-j", "1", "-k", "commands_of_the_manual|messages_arrive_as"],
    "mutant_gate_test": None,
    "queue_gate_test": None,
    # These are the largest searches over seeds, queues and bytes. Each program keeps its other tests.
    "crowd_test": without("CrowdTest.*"),
    "migration_simulation_test": without("MigrationSimulation.*"),
    "node_simulation_test": without("*/Classic*", "*/Competing*", "*/*Consumer", "StreamCopies*",
                                    "*.MovesSurvive*"),
    "simulation_test": without("*UnderRandomFaults", "*InRoughWorlds", "*.ZON_*", "*.BAK_*", "*.WIT_*"),
    "standby_simulation_test": without("*.Switchovers*"),
    "storage_tests": without("Disc*.Cuts*", "*.SurvivesFlushes*", "SmallNeighboursTest.*"),
}

# Every other suite needs the target `warren`.
SUITE_TARGETS = {"tests/cluster": ["warren", "other_releases"],
                 "tests/deploy": [], "tests/lint": [], "tests/support": [], "tests/tidy": []}

# These jobs only compute: they read no real clock and open no port. They run at the lowest priority, on the
# processor time that the other jobs leave while they wait for timers.
BACKGROUND = re.compile(r"tests/(deploy|lint|lint/clang_tidy|tidy|docs/site)|"
                        r"fuzz_\w+|\w+_(gate|simulation)_test|"
                        r"(bit_flips|crowd|raft|replica|cluster_\w+|broker_group|broker_queue|pipe)_test")


def arguments(name, full):
    """The further arguments of a program or suite, or None if this run leaves it out."""
    if name == "tests/lint/clang_tidy" and not full:
        return sources.changed_cpp_files() or None
    return [] if full else SHORT_RUN.get(name, None if name.startswith("fuzz_") else [])


def targets(name):
    """The targets of ninja that a program or suite needs."""
    if name.startswith("tests/"):
        return SUITE_TARGETS.get(name, ["warren"])
    return ["fuzz_replay" if name.startswith("fuzz_") else name]


def runs_in_background(name):
    return bool(BACKGROUND.fullmatch(name))
