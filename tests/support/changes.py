"""Chooses the programs and suites that `tests/run --changed` takes for the changed files."""

import pathlib
import re

import plan
import sources

# A folder of the product that has no unit tests is covered by this suite.
FALLBACK = "tests/conformance"
CLUSTER_TEST = re.compile(r"tests/cluster/test_(\w+)\.py")
# The folders whose tests are not at the same path below tests/.
ELSEWHERE = {"node/page/": "page/", "node/protocols/mqtt/state/": "node/protocols/mqtt_state/"}


def nearest_jobs(name, folders_of_jobs):
    """The jobs with tests in the folder that mirrors this file's, or else in the nearest folder above."""
    for folder, other in ELSEWHERE.items():
        name = re.sub(f"^{folder}", other, name)
    for folder in pathlib.PurePath("tests", name.removeprefix("tests/")).parents:
        if found := [job for job, folders in folders_of_jobs.items() if str(folder) in folders]:
            return found
    return [FALLBACK] if name.startswith(("node/", "proto/")) else []


def jobs_for(changed, folders_of_jobs):
    """{job: arguments}. A slow job runs only its sample."""
    jobs = {"tests/tidy": []}
    if linted := sources.linted(changed):
        jobs["tests/lint"] = linted
    for name in changed:
        if name.startswith("docs/") or not name.endswith(".md"):
            for job in nearest_jobs(name, folders_of_jobs):
                jobs[job] = plan.sample(job)
    if files := [found[1] for found in map(CLUSTER_TEST.fullmatch, changed) if found]:
        jobs["tests/cluster"] = ["--files", "|".join(files)]
    return jobs
