"""Checks which tests the short run and the abridged run take. `run` calls these functions."""

import importlib.util
import os
import pathlib
import subprocess
import sys
import types
from unittest import SkipTest, mock

import guarantee_tests
import plan
import runner
from baseline import Baseline
from build_folder import BUILD
from sources import TOP

sys.path += [str(TOP / "tests/cluster"), str(TOP / "tests/lint/clang_tidy")]
import abridged  # noqa: E402
import selection  # noqa: E402


def commit(top, files):
    """Writes and commits these files, and returns the commit. The clone has no remote."""
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)
    script = "git init -q; git add .; git -c user.name=t -c user.email=t@example.org commit -qm x; "
    return subprocess.check_output(["sh", "-ec", script + "git rev-parse HEAD"], cwd=top, text=True,
                                   env={"PATH": os.environ["PATH"], "HOME": top}).strip()


def module_of(path):
    spec = importlib.util.spec_from_file_location(path.stem, path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def cluster_test(function, suffix="", **settings):
    usual = {"long": False, "stage": "", "alone": False, "weight": 20}
    return types.SimpleNamespace(function=function, name=function.__name__ + suffix, **usual | settings)


def names(tests):
    return [test.name for test in tests]


def test_short_run_has_the_unit_tests_of_storage_consensus_and_queues(_):
    if not (BUILD / "CTestTestfile.cmake").exists():
        raise SkipTest(f"{BUILD} is not configured")
    wanted = [name for name, program in runner.programs(BUILD).items()
              if any(pathlib.PurePath(folder).is_relative_to(top)
                     for folder in program.source_folders for top in plan.SHORT_RUN_FOLDERS)]
    assert sorted(wanted) == sorted(plan.SHORT_RUN_PROGRAMS), set(wanted) ^ set(plan.SHORT_RUN_PROGRAMS)
    filters = {name: plan.arguments(name, full=False) for name in wanted}
    assert filters.pop("combined_simulation_test") == plan.without("*.TheFurtherSeeds*")
    assert all(words == [] for words in filters.values())


def test_plan_names_only_suites_that_exist(_):
    for name in (*plan.SHORT_RUN, *plan.ABRIDGED, *plan.SAMPLES, *plan.LINTERS):
        assert not name.startswith("tests/") or (TOP / name / "run").exists(), name


def test_short_run_builds_other_releases_only_for_a_guarantee_about_upgrades(_):
    for module, wanted in (("test_faults", ["warren"]), ("test_upgrade", ["warren", "other_releases"])):
        with mock.patch.object(guarantee_tests, "named", return_value=[(module, "test_a")]):
            assert plan.targets("tests/cluster", plan.arguments("tests/cluster", full=False)) == wanted


def test_guarantees_are_taken_from_their_page(folder):
    (folder / "test_x.py").write_text("def test_a(): pass\ndef test_b(): pass\ndef test_ab(): pass\n")
    module = module_of(folder / "test_x.py")
    tests = [cluster_test(module.test_a, "[1]"), cluster_test(module.test_a, "[2]", long=True),
             cluster_test(module.test_a, "[3]"), cluster_test(module.test_ab),
             cluster_test(module.test_b, "[1]", long=True), cluster_test(module.test_b, "[2]", long=True)]
    named = guarantee_tests.named("1. `test_x.py::test_a`\n2. `test_x.py::test_b`\n3. `test_x.py::test_a`\n")
    assert names(selection.guarantees(tests, named, long=False)) == ["test_a[1]", "test_a[3]", "test_b[1]"]
    assert len(selection.guarantees(tests, named, long=True)) == 5
    try:
        selection.guarantees(tests, [("test_y", "test_a")], long=False)
    except LookupError as error:
        assert "test_y.py::test_a" in str(error)
    else:
        raise AssertionError("a name without a test was accepted")


def test_rotation_runs_each_slow_test_in_one_turn_and_all_others_always(folder):
    text = "".join(f"def test_{name}():\n    pass\n" for name in ("slow", "promise", "edited"))
    baseline = Baseline(folder, commit(folder, {"test_x.py": text}))
    commit(folder, {"test_x.py": text.replace("edited():", "edited():\n    print()") + "def test_new(): 1\n"})
    module = module_of(folder / "test_x.py")
    rotated = [cluster_test(module.test_slow, f"[{number}]") for number in range(20)]
    rotated.append(cluster_test(module.test_slow, "[alone]", alone=True, weight=5))
    always = [cluster_test(module.test_slow, "[short]", weight=5),
              *map(cluster_test, (module.test_promise, module.test_edited, module.test_new))]
    turns = [names(selection.left_out(rotated + always, [("test_x", "test_promise")], baseline, turn))
             for turn in range(selection.TURNS)]
    assert sorted(sum(turns, [])) == sorted(names(rotated) * (selection.TURNS - 1)), turns
    assert not selection.left_out(rotated, [], Baseline(folder, "0" * 40), 0)


def test_each_commit_has_the_next_turn(folder):
    turns = []
    for number in range(selection.TURNS):
        commit(folder, {"a": str(number)})
        turns.append(selection.current_turn(folder))
    assert sorted(turns) == list(range(selection.TURNS))


def checked_folders(top, baseline):
    """The folders that an abridged clang-tidy checks, if each folder with sources is one unit."""
    units = [types.SimpleNamespace(files=[str(path.relative_to(top)) for path in folder.iterdir()])
             for folder in sorted({path.parent for path in top.glob("*/*.cpp")})]
    return [os.path.dirname(unit.files[0]) for unit in abridged.split(units, Baseline(top, baseline))[0]]


def test_clang_tidy_checks_all_code_since_the_baseline(folder):
    files = {f"{name}/a.cpp": "" for name in ("early", "header", "same", "uncommitted", "was_exempt")}
    first = commit(folder, {**files, **dict.fromkeys(abridged.RULES, ""), "header/a.h": "",
                            abridged.EXEMPT: "was_exempt/a.cpp\n"})
    commit(folder, {"early/a.cpp": "int a;", abridged.EXEMPT: ""})
    commit(folder, {"header/a.h": "int a();", "new/a.cpp": ""})
    commit(folder, {"README.md": ""})
    (folder / "uncommitted/a.cpp").write_text("int b;")
    assert checked_folders(folder, first) == ["early", "header", "new", "uncommitted", "was_exempt"]


def test_clang_tidy_checks_everything_without_the_baseline_or_with_other_rules(folder):
    first = commit(folder, {"same/a.cpp": "", **dict.fromkeys(abridged.RULES, "")})
    assert checked_folders(folder, first) == []
    assert checked_folders(folder, "0" * 40) == ["same"]
    commit(folder, {".clang-tidy": "Checks: '*'"})
    assert checked_folders(folder, first) == ["same"]
