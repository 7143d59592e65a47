"""Runs every test program and suite of the tree and adds up what passed.

Programs: what ctest lists in the build folder. A GoogleTest program counts test by test, from its
JSON report; a program that dies counts its unfinished tests as failed. Any other command is one test.
Suites: executables named `run` below tests/, each of which ends with `N passed, N failed`; they run
one after the other, since they start brokers. `--long` reaches them as an argument when their
--help mentions it, and as WARREN_LONG=1 in any case.
Jobs that only compute run in the background beside them. plan.py names those, and the short run's tests.
Stages: the parts of a long run; all but `suites` are described in stages.py.
The last line is the sum of the tests; the checks of the linters have the line before it. Owner: tests/run.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import changes
import plan
import requirements
import results
import sources
import stages
from build_folder import BUILD
from summary import summary

ROOT = pathlib.Path(__file__).resolve().parents[2]
SUMMARY = re.compile(r"^\s*(\d+) passed, (\d+) failed\b(?:, (\d+) skipped)?", re.M)
# A failure's text reaches up to the next result. It is all that remains of a run whose logs are not kept.
NEXT_RESULT = r"\s*(?:ok|not ok|FAIL|FAILED|failed(?=: test_)|skip|SKIP|omit|NOTE|\d+ passed)\b"
FAILURE = re.compile(rf"^\s*(?:FAIL|FAILED|not ok)\b[ :]*(.*\S.*(?:\n(?!{NEXT_RESULT}).*)*)", re.M)
GTEST_LINE = re.compile(r"^\[ +(OK|FAILED|SKIPPED|RUN) +\] (\S+?\.\S+?)(?:,| |$)", re.M)
GTEST_SKIP = re.compile(r": Skipped\n(.*?)^\[ +SKIPPED \] ([^\s,]+)", re.M | re.S)
FINDING = re.compile(r"^SUMMARY: (?!.*: undefined-behavior ).*|^.*: runtime error: .*"
                     r"|LeakSanitizer has encountered a fatal error", re.M)
JOB_TIMEOUT_S = 12 * 3600  # The fuzzers need more than seven hours on one processor.
# The reasons that --no-skips accepts. Each costs a few tests, and root cannot remove it.
UNAVOIDABLE = ("this host has only loopback addresses", "this file system punches no holes",
               "the port was taken by somebody else", "this machine keeps /var/cache in memory")

# `skips` has lines of the form "name: reason". One line may stand for many of the `skipped` tests.
Outcome = collections.namedtuple("Outcome", "name passed failed failures seconds log skipped skips",
                                 defaults=(0, ()))
Program = collections.namedtuple("Program", "command cwd source_folders")


running = set()  # the process groups of all jobs
LOWEST_PRIORITY = 19


def lower_priority():
    """Applies to the calling thread, and to the commands that it runs."""
    os.setpriority(os.PRIO_PROCESS, 0, LOWEST_PRIORITY)


def run(command, log, timeout, cwd=None, env=None):
    """Runs a command into a log file; its exit code, or None when its time ran out.

    The command leads its own process group, and all that is left of the group is ended with it.
    """
    log.parent.mkdir(parents=True, exist_ok=True)
    with open(log, "wb") as out:
        process = subprocess.Popen(command, stdout=out, stderr=subprocess.STDOUT, cwd=cwd,
                                   stdin=subprocess.DEVNULL, env=env, start_new_session=True)
        running.add(process.pid)
        # Linux may share the processors equally among sessions, whatever the priority of their processes.
        with contextlib.suppress(OSError):
            priority = os.getpriority(os.PRIO_PROCESS, 0)
            pathlib.Path(f"/proc/{process.pid}/autogroup").write_text(str(priority))
        try:
            code = process.wait(timeout)
        except subprocess.TimeoutExpired:
            code = None
        finally:
            for sig in (signal.SIGTERM, signal.SIGKILL):
                try:
                    os.killpg(process.pid, sig)
                except ProcessLookupError:
                    break
                if process.poll() is None:
                    try:
                        process.wait(10)
                    except subprocess.TimeoutExpired:
                        continue
            running.discard(process.pid)
        return code


@contextlib.contextmanager
def job_pool(initializer=None):
    """A thread for each processor. An interrupt cancels the waiting jobs and ends the running ones."""
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count(), initializer=initializer) as pool:
        try:
            yield pool
        except BaseException:
            pool.shutdown(wait=False, cancel_futures=True)
            for group in list(running):
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(group, signal.SIGTERM)
            raise


def count_report(path):
    """(passed, names of failed) from a GoogleTest JSON report; skipped tests count as neither."""
    passed, failed = 0, []
    for suite in json.loads(path.read_text())["testsuites"]:
        for test in suite["testsuite"]:
            if test.get("failures"):
                failed.append(f"{suite['name']}.{test['name']}")
            elif test.get("status") == "RUN" and test.get("result") != "SKIPPED":
                passed += 1
    return passed, failed


def count_output(text, listed):
    """The same from the output of a program that died: what has no result has failed."""
    ended = {"OK": set(), "FAILED": set(), "SKIPPED": set(), "RUN": set()}
    for word, name in GTEST_LINE.findall(text):
        ended[word].add(name)
    open_ends = [name for name in listed if name not in ended["OK"] | ended["SKIPPED"]]
    return len(ended["OK"]), [name + ("" if name in ended["RUN"] else " (not run)")
                              for name in open_ends] or ["the program itself"]


def skips_in(text):
    """The skipped tests in the output of a GoogleTest program. Its JSON report lacks the reasons."""
    return [f"{name}: {reason.strip()}" for reason, name in GTEST_SKIP.findall(text)]


def list_tests(command, cwd):
    """The tests of a GoogleTest program, empty when it is none."""
    try:
        text = subprocess.run(command + ["--gtest_list_tests"], cwd=cwd, capture_output=True,
                              text=True, timeout=60).stdout
    except (OSError, subprocess.TimeoutExpired):
        return []
    names, suite = [], ""
    for line in text.splitlines():
        line = line.split("#")[0].rstrip()
        if line.startswith("  ") and suite:
            names.append(suite + line.strip())
        elif line.endswith("."):
            suite = line
    return [name for name in names if "DISABLED_" not in name]


def is_gtest(program):
    try:
        return b"gtest_list_tests" in pathlib.Path(program).read_bytes() or \
            b"libgtest" in pathlib.Path(program).read_bytes()
    except OSError:
        return False


def run_program(name, command, cwd, logs, timeout, env=None):
    """One entry of ctest."""
    begin, log, report = time.monotonic(), logs / f"{name}.log", logs / f"{name}.json"
    report.unlink(missing_ok=True)
    if not pathlib.Path(command[0]).exists():
        return Outcome(name, 0, 1, ["not built"], 0, log)
    if not is_gtest(command[0]):
        code = run(command, log, timeout, cwd, env)
        bad = [] if code == 0 else [f"exit code {code}" if code is not None else "no end in time"]
        return Outcome(name, 1 - len(bad), len(bad), bad, time.monotonic() - begin, log)
    code = run(command + [f"--gtest_output=json:{report}"], log, timeout, cwd, env)
    try:
        passed, failed = count_report(report)
        if code != 0 and not failed:
            failed = [f"exit code {code} after its tests had passed"]
    except (OSError, ValueError, KeyError):
        passed, failed = count_output(log.read_text(errors="replace"), list_tests(command, cwd))
        failed[0] += f" (the program died: {code})" if code is not None else " (no end in time)"
    skips = skips_in(log.read_text(errors="replace"))
    return Outcome(name, passed, len(failed), failed, time.monotonic() - begin, log, len(skips), skips)


def programs(build):
    """{name: Program} of every ctest entry. The command of a program that is not built is unknown."""
    listed = subprocess.run(["ctest", "--show-only=json-v1"], cwd=build, capture_output=True,
                            text=True, check=True)
    found = {}
    for test in json.loads(listed.stdout)["tests"]:
        properties = {p["name"]: p["value"] for p in test.get("properties", [])}
        found[test["name"]] = Program(test.get("command", ["missing"]),
                                      properties.get("WORKING_DIRECTORY", str(build)),
                                      properties.get("LABELS", []))
    return found


def suites():
    """The executables tests/**/run, by path. The fuzzers need a build of their own, and are a stage."""
    return sorted(path for path in (ROOT / "tests").rglob("run")
                  if path.is_file() and os.access(path, os.X_OK)
                  and path.parent not in (ROOT / "tests", ROOT / "tests" / "fuzz"))


def run_suite(path, logs, timeout, long, arguments=()):
    """One of suites(). With arguments, it runs only a part of its tests."""
    name = str(path.parent.relative_to(ROOT))
    if reason := requirements.why_not(path.parent, full=not arguments):
        return Outcome(name, 0, 0, [], 0, pathlib.Path(os.devnull), 1, [f"all tests: {reason}"])
    env = {**os.environ, **({"WARREN_LONG": "1"} if long else {})}
    command = [str(path), *arguments]
    if long:
        text = path.read_text(errors="replace")
        if "--long" in text:
            command.append("--long")
    return count_suite(name, command, logs, timeout, env)


def count_suite(name, command, logs, timeout, env):
    """Runs a suite; it fails as a whole when it ends without a count or with a code that belies it."""
    begin, log = time.monotonic(), logs / (name.replace("/", "_") + ".log")
    code = run(command, log, timeout, ROOT, env)
    text = log.read_text(errors="replace")
    counts = SUMMARY.findall(text)
    failures = FAILURE.findall(text)
    skips = re.findall(r"^SKIP (.*\S)", text, re.M)
    passed, failed, skipped = (int(count or 0) for count in counts[-1]) if counts else (0, 0, 0)
    if code is None:
        failed, failures = failed + 1, failures + [f"no end within {timeout:.0f} s"]
    elif not counts or (code != 0 and failed == 0):
        failed, failures = failed + 1, failures + [f"exit code {code}, last words: "
                                                   + " | ".join(text.strip().splitlines()[-3:])]
    if not skips and (skipped or not passed + failed):
        skips = [f"{name}: it gave no reason"]
    return Outcome(name, passed, failed, failures, time.monotonic() - begin, log,
                   max(skipped, len(skips)), skips)


def findings(folder):
    """The distinct findings of sanitizers in a folder of reports, each with one file that shows it."""
    found = {line: path.name for path in sorted(folder.iterdir())
             for line in FINDING.findall(path.read_text(errors="replace"))}
    return [f"{folder.name}/{name}: {line}" for line, name in found.items()]


def run_job(job, logs):
    """One job of a stage. A sanitizer's finding fails it, even if every test has passed."""
    env = {**os.environ, **job.env}
    if job.reports:
        shutil.rmtree(job.reports, ignore_errors=True)
        job.reports.mkdir(parents=True)
    if job.is_suite():
        print(f"   {job.name} ...", flush=True)
        outcome = count_suite(job.name, job.command, logs, JOB_TIMEOUT_S, env)
    else:
        outcome = run_program(job.name, job.command, ROOT, logs, JOB_TIMEOUT_S, env)
    found = findings(job.reports) if job.reports else []
    return outcome._replace(failed=outcome.failed + len(found), failures=found + outcome.failures)


def without_skips(outcome):
    """The outcome in which the skipped tests have failed, unless their reason is unavoidable."""
    kept = [skip for skip in outcome.skips if skip.endswith(UNAVOIDABLE)]
    refused = [f"skipped {skip}" for skip in outcome.skips if skip not in kept]
    return outcome._replace(failed=outcome.failed + outcome.skipped - len(kept),
                            failures=outcome.failures + refused, skipped=len(kept), skips=kept)


def excerpt(text, half=1200):
    """Indents the later lines of a text. A long text loses its middle."""
    if len(text) > 2 * half:
        text = f"{text[:half]} ... {text[-half:]}"
    return text.rstrip().replace("\n", "\n         ")


def slowest(outcomes, count=10):
    """A line for each of the longest jobs. A job in the background also waits for spare processor time."""
    return [f"{outcome.seconds:6.0f} s  {outcome.name}"
            + (" (may run in the background)" if plan.runs_in_background(outcome.name) else "")
            for outcome in sorted(outcomes, key=lambda outcome: -outcome.seconds)[:count]]


class Report:
    """Prints a line per program and suite and keeps the sum."""

    def __init__(self, no_skips=False):
        self.outcomes, self.no_skips, self.lock = [], no_skips, threading.Lock()

    def add(self, outcome):
        if self.no_skips:
            outcome = without_skips(outcome)
        with self.lock:
            self.outcomes.append(outcome)
            self.show(outcome)

    @staticmethod
    def show(outcome):
        print(f"   {outcome.name:<40} {outcome.passed:>5} passed  {outcome.failed:>4} failed  "
              f"{outcome.seconds:6.1f} s", flush=True)
        for failure in outcome.failures[:20]:
            print(f"      FAILED {excerpt(failure)}", flush=True)
        for skip in outcome.skips:
            print(f"      SKIPPED {skip[:300]}", flush=True)
        if outcome.failed:
            print(f"      log: {outcome.log}", flush=True)
        # What a program wants known although it passed.
        if outcome.log.exists():
            for note in re.findall(r"^NOTE (.*)", outcome.log.read_text(errors="replace"), re.M):
                print(f"      {note[:300]}", flush=True)

    def end(self):
        """A check that has failed or was skipped counts in the last line too, so that it is not overlooked."""
        checks = [outcome for outcome in self.outcomes if outcome.name in plan.LINTERS]
        if checks:
            clean, with_findings = sum(check.passed for check in checks), sum(check.failed for check in checks)
            print(f"== checks of the linters: {clean} clean, {with_findings} with findings")
        passed = sum(outcome.passed for outcome in self.outcomes if outcome.name not in plan.LINTERS)
        failed = sum(outcome.failed for outcome in self.outcomes)
        skipped = sum(outcome.skipped for outcome in self.outcomes)
        if not self.outcomes:
            print("nothing was run")
            failed = 1
        print(summary(passed, failed, skipped), flush=True)
        return 1 if failed else 0


def selection(options, long):
    """{name: further arguments} of this run's programs and suites."""
    folders = {name: program.source_folders for name, program in programs(options.build).items()}
    folders |= {name: [name] for name in (str(path.parent.relative_to(ROOT)) for path in suites())}
    if options.changed:
        chosen = changes.jobs_for(sources.changed_files(), folders)
    else:
        full = long or options.full or bool(options.only)
        chosen = {name: plan.arguments(name, full, options.abridged and not long) for name in folders}
    return {name: more for name, more in chosen.items() if more is not None and re.search(options.only, name)}


def build_targets(options):
    """The targets of ninja that this run needs. A whole full run also builds the simulators' tools."""
    long = bool(options.stage)
    if (long or options.full) and not options.only:
        return ["all"]
    return sorted({target for job in selection(options, long).items() for target in plan.targets(*job)})


def chosen_jobs(options, logs, long):
    """{name: function that takes a time-out and returns an Outcome} of this run's programs and suites."""
    env = {**os.environ, "WARREN_LONG": "1"} if long else None
    known, jobs = programs(options.build), {}
    for name, more in selection(options, long).items():
        if program := known.get(name):
            command = program.command + more
            jobs[name] = functools.partial(run_program, name, command, program.cwd, logs, env=env)
        else:
            jobs[name] = functools.partial(run_suite, ROOT / name / "run", logs, long=long, arguments=more)
    return jobs


def run_tree(options, report, logs, long):
    """Runs the programs side by side, then the suites in turn, and the background jobs beside both."""
    factor, jobs = 6 if long else 1, chosen_jobs(options, logs, long)
    # A long run has tight bounds on time, so nothing runs beside its suites.
    background = [name for name in jobs if plan.runs_in_background(name) and not long]
    in_turn = [name for name in jobs if name.startswith("tests/") and name not in background]
    side_by_side = [name for name in jobs if name not in background + in_turn]
    print(f"== {len(jobs)} test programs and suites", flush=True)

    def work(name, seconds):
        report.add(jobs[name](seconds * factor))

    with job_pool(lower_priority) as idle_pool:
        pending = [idle_pool.submit(work, name, options.budget + options.suite_timeout)
                   for name in background]
        with job_pool() as pool:
            list(pool.map(lambda name: work(name, options.program_timeout), side_by_side))
        begin = time.monotonic()
        for name in in_turn:
            print(f"   {name} ...", flush=True)
            left = options.budget - (time.monotonic() - begin) / factor
            work(name, max(5, min(left, options.suite_timeout)))
        for job in pending:
            job.result()


def run_stage(stage, options, report, logs):
    print(f"== stage {stage} (logs: {logs})", flush=True)
    if stage == "suites":
        run_tree(options, report, logs, long=True)
        return
    jobs = [job for job in stages.JOBS[stage](options.build) if re.search(options.only, job.name)]
    width = 1 if any(job.is_suite() for job in jobs) else os.cpu_count()
    with concurrent.futures.ThreadPoolExecutor(width) as pool:
        # Suites stay in this thread, where an interrupt ends their processes.
        for outcome in (map if width == 1 else pool.map)(lambda job: run_job(job, logs), jobs):
            report.add(outcome)


def run_rounds(options, report, logs):
    """Every round counts, so a later pass does not make up for a failure."""
    for number in range(1, options.repeat + 1):
        folder = logs
        if options.repeat > 1:
            folder = logs / f"round-{number}"
            print(f"== round {number} of {options.repeat}", flush=True)
        os.environ.update(WARREN_BUILD_DIR=str(options.build), WARREN_TEST_LOGS=str(folder))
        if not options.stage:
            run_tree(options, report, folder, long=False)
        for stage in options.stage:
            run_stage(stage, options, report, folder)
    if options.repeat > 1:
        print("== rates of failure", *results.failure_rates(report.outcomes), sep="\n   ", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--build", type=lambda name: pathlib.Path(name).absolute(), default=BUILD)
    parser.add_argument("--stage", action="append", default=[], choices=("suites", *stages.JOBS))
    parser.add_argument("--full", action="store_true", help="also what the short run leaves out")
    parser.add_argument("--abridged", action=argparse.BooleanOptionalAction, default=False,
                        help="with --full: leave out some slow checks of unchanged code, and name them")
    parser.add_argument("--changed", action="store_true", help="only the tests of the changed folders")
    parser.add_argument("--targets", action="store_true", help="print what must be built, and run nothing")
    parser.add_argument("--no-skips", action="store_true", help="a skipped test fails")
    parser.add_argument("--only", default="", metavar="REGEX")
    parser.add_argument("--program-timeout", type=float, default=900)
    parser.add_argument("--suite-timeout", type=float, default=3300)
    parser.add_argument("--budget", type=float, default=4800,
                        help="seconds for all suites together (without --long)")
    parser.add_argument("--repeat", type=int, default=1, metavar="N",
                        help="run N times, and print each test's rate of failure")
    parser.add_argument("--junit", type=pathlib.Path, metavar="FILE", help="default: junit.xml in test-logs")
    options = parser.parse_args()
    if options.repeat < 1:
        parser.error("--repeat needs a number of at least 1")
    if options.changed and (options.full or options.stage):
        parser.error("--changed cannot be combined with --full, --long or --stage")
    if options.abridged and not options.full:
        parser.error("--abridged needs --full")
    if options.targets:
        print(*build_targets(options))
        return 0
    logs = options.build / "test-logs"
    logs.mkdir(parents=True, exist_ok=True)
    report, begin = Report(options.no_skips), time.monotonic()
    junit = options.junit or logs / "junit.xml"
    try:
        results.write_junit([], junit)  # An interrupted run must not leave the results of an earlier one.
    except OSError as error:
        parser.error(f"cannot write {junit}: {error.strerror}")
    run_rounds(options, report, logs)
    results.write_junit(report.outcomes, junit)
    print("== the slowest programs and suites", *slowest(report.outcomes), sep="\n   ")
    print(f"== {time.monotonic() - begin:.0f} s; logs: {logs}", flush=True)
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
