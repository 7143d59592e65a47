"""The jobs of the stages of `tests/run --long`. tests/run builds their programs, and runner.py runs them."""

import dataclasses
import os
import pathlib
import random

import plan

TESTS = pathlib.Path(__file__).resolve().parents[1]
# The worlds of warren-simulate as (arguments, distance of the first seed from a multiple of six, share of
# the time). The remainder of a seed chooses the plot, so --all needs an even and an odd beginning.
WORLDS = (("--all", 0, 10), ("--all", 1, 10), ("--store disc", 0, 1),
          ("--lone-survivor --restores", 0, 1), ("--mixed-queues --restores", 0, 1),
          ("--witness --restores --step 6", 2, 1), ("--witness --restores --step 6", 4, 1),
          ("--zones --restores --step 2", 2, 1), ("--damaged-queues --forced-boots", 0, 1),
          ("--mixed-queues --holds", 0, 1), ("--mqtt --holds", 0, 1), ("--streams --holds", 0, 1),
          ("--amqp10 --holds", 0, 1), ("--mixed-queues --message-groups", 0, 2),
          ("--planned-stops --message-groups", 0, 1))
SHARE_S = 30
# These programs then fail for a probe that they have not reached, so they need more seeds.
PROBED = {"combined_simulation_test": {"WARREN_LONG": "1", "WARREN_SEED_COUNT": "240"},
          "simulation_test": {"WARREN_LONG": "1"}}
# The test programs that take their first seed from WARREN_SEED, and their random tests. The first one takes
# longer than all other jobs together, so the stage begins with it.
SEEDED = {"node_simulation_test": "*", "combined_simulation_test": "*.EachSeed*",
          "simulation_test": "*.NoInvariantBreaksUnderRandomFaults",
          "standby_simulation_test": "*", "migration_simulation_test": "*", "shared_copies_test": "*Seeded*",
          "cluster_metadata_test": "*.random_*", "cluster_membership_test": "ForcedStartTest.*",
          "app_test": "RecoveryTest.RandomCrashes*", "broker_queue_test": "*AgreesWithTheDumbOne*",
          "broker_group_test": "GroupModel/*/0", "bit_flips_test": "BitFlipRuns.NoMessageIsLost*"}
# These cluster tests take every protocol through failovers, and judge neither time nor memory.
FAILOVERS = ("kill_9_of_(each_node|all_at_once|a_ram_node)|links_on_surviving_nodes|drill_with_mqtt_clients|"
             "a_session_is_resumed_after_the_death|receipted_messages_survive|has_entries_ids_and_offsets|"
             "clients_go_on_after_the_death_of_the_leader|short_lived_clients")
# These cluster tests judge only what their clients get, so a change of leaders at any moment must not matter.
LOSSLESS = ("C3_(kill_9|sigstop|copies_of_a_killed|consumers_see)|CLU_16_blip|"
            "links_on_surviving_nodes|a_session_is_resumed_after_the_death|receipted_messages_survive|"
            "clients_go_on_after_the_death_of_the_leader")
# These suites start nodes, and take their programs from WARREN_TEST_BIN.
NODE_SUITES = ("conformance", "clients", "cluster", "docs", "docs/errors", "docs/recipes", "migration",
               "monitoring")
SUITE_COMMANDS = ("run", "unoptimised", "reach")

# The sanitizers of Debian 12 cannot place their shadow memory if addresses are too random.
FIXED_ADDRESSES = ("/usr/bin/setarch", "-R")


@dataclasses.dataclass
class Job:
    """A suite, whose command is one of SUITE_COMMANDS, or a test program. Programs run side by side."""

    name: str
    command: list
    env: dict = dataclasses.field(default_factory=dict)
    reports: pathlib.Path | None = None  # the folder in which a sanitizer leaves its findings

    def is_suite(self):
        return any(pathlib.Path(word).name in SUITE_COMMANDS for word in self.command)


def sanitized(kind, build, programs, options, more_env, more_commands):
    """`options` maps the variable of each sanitizer to its settings."""
    nodes = ["--bin", programs, "--jobs", "2"]
    commands = {"conformance": [TESTS / "conformance/run", *nodes],
                "three_nodes": [TESTS / "conformance/three_nodes/run", *nodes],
                "failovers": [TESTS / "cluster/run", *nodes, "-k", FAILOVERS], **more_commands}
    for name, command in commands.items():
        reports = build / "test-logs" / f"{kind}_{name}_reports"
        env = {variable: f"{text}:log_path={reports}/report" for variable, text in options.items()}
        yield Job(f"{kind}/{name}", [*FIXED_ADDRESSES, *command], {**env, **more_env}, reports)


def asan(build):
    options = {"ASAN_OPTIONS": "detect_leaks=1:quarantine_size_mb=32", "UBSAN_OPTIONS": "print_stacktrace=1"}
    programs = f"{build}-asan/bin"
    simulation = [f"{programs}/warren-simulate", "--all", "--count", "960", "--seconds", "300"]
    # The instrumented nodes are hardly optimised, and take about fifteen times as long for bulk requests.
    env = {"WARREN_TEST_CLEAN_STOP": "1", "WARREN_TEST_REPLY_SECONDS": "40"}
    return sanitized("asan", build, programs, options, env, {"simulation": simulation})


def tsan(build):
    # A finding fails the job through its report, so the tools can keep their own exit codes.
    options = f"suppressions={TESTS}/support/tsan.supp:history_size=4:report_thread_leaks=0:exitcode=0"
    options += ":atexit_sleep_ms=0"  # Each call of a tool would otherwise take a second longer.
    # The list of racy addresses is searched linearly, and the suppressed races inside gRPC fill it.
    options += ":suppress_equal_addresses=0"
    # The shadow memory of a message of 47 MiB alone takes the sanitizer about ten seconds.
    env = {"WARREN_TEST_IO_THREADS": "2", "WARREN_TEST_REPLY_SECONDS": "40"}
    return sanitized("tsan", build, f"{build}-tsan/bin", {"TSAN_OPTIONS": options}, env, {})


def fuzz(_build):
    yield Job("fuzz", [*FIXED_ADDRESSES, TESTS / "fuzz/run", "--long", "--no-build"])


def seeds(build):
    first = max(1, int(os.environ.get("WARREN_SEED") or random.randrange(10**6, 10**9)) // 6) * 6
    print(f"   WARREN_SEED={first} repeats these seeds", flush=True)
    for program, tests in SEEDED.items():
        yield Job(f"seeds/{program}", [build / "bin" / program, f"--gtest_filter={tests}"],
                  {"WARREN_SEED": str(first), "WARREN_SEED_COUNT": "60", "WARREN_RUNS": "100",
                   **PROBED.get(program, {})})
    for arguments, distance, shares in WORLDS:
        words = [*arguments.split(), "--seed", str(first + distance)]
        limits = ["--count", "1000000", "--seconds", str(shares * SHARE_S)]
        yield Job("seeds/" + "_".join(word.lstrip("-") for word in words),
                  [build / "bin/warren-simulate", *words, *limits])
    yield Job("seeds/crowd", [build / "bin/warren-simulate-crowd", "--queues", "3000", "--seed", str(first)])


def on_clusters(stage):
    return lambda build: [Job(stage, [TESTS / "cluster/run", "--bin", build / "bin", "--stage", stage],
                              {"WARREN_LONG": "1"})]


def applications(build):
    yield Job("applications", [TESTS / "applications/run", "--bin", build / "bin", "--matrix"])


def stalls(_build):
    seed = os.environ.get("WARREN_SEED") or str(random.randrange(10**9))
    print(f"   WARREN_SEED={seed} repeats these stalls", flush=True)
    yield Job("stalls", [TESTS / "cluster/run", "--stalls", seed, "-k", LOSSLESS])


def packaged(build):
    programs = build / "packaged/bin"
    for name in NODE_SUITES:
        yield Job(f"packaged/{name}", [TESTS / name / "run", *plan.sample(f"tests/{name}")],
                  {"WARREN_TEST_BIN": str(programs)})
    yield Job("packaged/applications", [TESTS / "applications/run", "--bin", programs])


def unoptimised(build):
    yield Job("unoptimised", [TESTS / "bench/unoptimised", "--bin", build / "bin", "--sources"])


def reach(build):
    yield Job("reach", [TESTS / "simulation/combined/reach", f"{build}-reach"])


def fresh(_build):
    yield Job("fresh", [TESTS / "install/fresh_root"])


# The stage `suites` is the ordinary run with its long tests, and belongs to runner.py.
JOBS = {"asan": asan, "tsan": tsan, "fuzz": fuzz, "seeds": seeds, "applications": applications,
        "fresh": fresh, "upgrade": on_clusters("upgrade"), "soak": on_clusters("soak"),
        "memory": on_clusters("memory"), "stalls": stalls, "packaged": packaged, "unoptimised": unoptimised,
        "reach": reach}
