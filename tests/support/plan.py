"""Which tests each kind of run takes, what each job needs built, and which jobs may run in the background."""

import re

import guarantee_tests
import sources

# The short run builds and runs only these programs. They hold the unit tests below SHORT_RUN_FOLDERS.
SHORT_RUN_PROGRAMS = (
    "storage_tests", "storage_recovery_test", "growing_tables_test",
    "raft_test", "replica_test",
    "broker_queue_test", "broker_group_test", "pipe_test", "queue_contents_test", "queue_logs_test",
    "references_test", "stream_test",
    "combined_simulation_test")
SHORT_RUN_FOLDERS = ("tests/storage", "tests/cluster/raft", "tests/cluster/replica", "tests/node/queues",
                     "tests/simulation/combined")
# All jobs of the short run, with their arguments. It also gives the changed files to clang-tidy.
SHORT_RUN = {"tests/cluster": ["--guarantees"], "tests/conformance": [], "tests/clients": [],
             "tests/lint": [], "tests/tidy": [], "tests/support": [],
             **{name: [] for name in SHORT_RUN_PROGRAMS},
             "combined_simulation_test": ["--gtest_filter=-*.TheFurtherSeeds*"]}

# `--abridged`, which CI gives, adds these arguments to the full run.
ABRIDGED = {"tests/cluster": ["--abridged"], "tests/lint/clang_tidy": ["--abridged"]}


def without(*patterns):
    """The arguments with which a GoogleTest program leaves out the matching tests."""
    return ["--gtest_filter=-" + ":".join(patterns)]


# With these arguments, a slow job runs only a sample. `--changed` and the stage `packaged` use them.
SAMPLES = {
    "tests/cluster": ["--sample"],
    "tests/deploy": ["archive", "shallow", "linters", "servers", "short_run", "package", "same_size"],
    "tests/docs/recipes": ["-k", "replace_a_dead_node$|backup_and_restore|newcomer|every_recipe"],
    "tests/install": ["tree", "main_job", "other_systems", "manifests", "unit", "timer", "cache", "service"],
    "tests/migration": ["-j", "1", "-k", "commands_of_the_manual|messages_arrive_as"],
    # These are the largest searches over seeds, queues and bytes. Each program keeps its other tests.
    "crowd_test": without("CrowdTest.*"),
    "migration_simulation_test": without("MigrationSimulation.*"),
    "node_simulation_test": without("*/Classic*", "*/Competing*", "*/*Consumer", "StreamCopies*",
                                    "*.MovesSurvive*"),
    "simulation_test": without("*UnderRandomFaults", "*InRoughWorlds", "*.ZON_*", "*.BAK_*", "*.WIT_*"),
    "standby_simulation_test": without("*.Switchovers*"),
    "storage_tests": without("Disc*.Cuts*", "*.SurvivesFlushes*", "SmallNeighboursTest.*"),
}

# These suites check files and run no code of the product, so their results are not counted as tests.
LINTERS = ("tests/lint", "tests/lint/clang_tidy", "tests/tidy")

# Every other suite needs the target `warren`.
SUITE_TARGETS = {"tests/cluster": ["warren", "other_releases"],
                 "tests/deploy": [], "tests/lint": [], "tests/support": [], "tests/tidy": []}

# These jobs only compute: they read no real clock and open no port. They run at the lowest priority, on the
# processor time that the other jobs leave while they wait for timers.
BACKGROUND = re.compile(r"tests/(deploy|lint|lint/clang_tidy|tidy|docs/site)|"
                        r"fuzz_\w+|\w+_(gate|simulation)_test|"
                        r"(bit_flips|crowd|raft|replica|cluster_\w+|broker_group|broker_queue|pipe)_test")


def arguments(name, full, abridged=False):
    """The further arguments of a program or suite, or None if this run leaves it out."""
    if full:
        return ABRIDGED.get(name, []) if abridged else []
    if name == "tests/lint/clang_tidy":
        return sources.changed_cpp_files() or None
    return SHORT_RUN.get(name)


def sample(name):
    """The arguments with which a program or suite ends within a few minutes."""
    if name == "tests/lint/clang_tidy":
        return sources.changed_cpp_files()
    return SAMPLES.get(name, [])


def targets(name, more=()):
    """The targets of ninja that a program or suite needs with these arguments."""
    if "--guarantees" in more and "test_upgrade" not in dict(guarantee_tests.named()):
        return ["warren"]
    if name.startswith("tests/"):
        return SUITE_TARGETS.get(name, ["warren"])
    return ["fuzz_replay" if name.startswith("fuzz_") else name]


def runs_in_background(name):
    return bool(BACKGROUND.fullmatch(name))
