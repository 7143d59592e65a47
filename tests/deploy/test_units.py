"""Sources share a unit only if their names allow it, and the units suit the machine."""

import json
import re
import subprocess
import sys

from sources import TOP

sys.path.append(str(TOP / "deploy/lib/units"))
import names  # noqa: E402
from progress import Progress  # noqa: E402


def private(text, namespace="warren::a"):
    return f"namespace {namespace} {{\nnamespace {{\n{text}\n}}  // namespace\n}}  // namespace {namespace}\n"


def clash(first, second, header=""):
    sources = {"first": names.File(first), "second": names.File(second)}
    return names.clashes(sources, names.File(header).names)["first"].get("second")


def test_units_separate_each_kind_of_private_name(_):
    for text in ("struct Same {};", "class Same final : public Base {\n};", "enum class Same { a };",
                 "enum Other { first, Same };", "using Same = long;", "constexpr int Same = 1;",
                 "const Row Same[] = {\n};", "[[nodiscard]] std::vector<int> Same(int a,\n    int b) {\n}",
                 "template <class T>\nT Same(T value) {\n}"):
        assert clash(private(text), private("int Same() { return 0; }")) == "Same", text


def test_units_join_names_that_cannot_meet(_):
    assert not clash(private("int same();"), private("int same();", "warren::b"))
    assert not clash(private("using Json = boost::json::value;"), private("using Json = boost::json::value;"))
    assert not clash(private("int same();"), private('// int same();\nauto other = R"(\nint same();\n)";'))
    assert not clash(private("int same();"), private("struct Other {\n  int same();\n};"))


def test_units_keep_a_private_name_from_hiding_that_of_a_header(_):
    header = "namespace warren {\nconstexpr int kLimit = 1;\n}  // namespace warren\n"
    hider = private("constexpr int kLimit = 2;")
    assert clash(hider, private("int limit() { return kLimit; }"), header) == "kLimit"
    assert not clash(hider, private("int limit() { return warren::kLimit; }"), header)


def planned(folder, *options):
    """The units of the whole product as one target, each as the list of its sources."""
    sources = [str(path.relative_to(TOP)) for layer in ("base", "storage", "cluster", "node")
               for path in (TOP / layer).rglob("*.cpp")]
    (folder / "request").write_text(";".join(["all", "product", *sources]) + "\n")
    subprocess.run([TOP / "deploy/lib/units/write_units", TOP, folder, *options], check=True)
    units = {path.name: re.findall('"(.*)"', path.read_text()) for path in folder.glob("*.cpp")}
    assert sorted(source for unit in units.values() for source in unit) == sorted(sources)
    return units


def test_units_of_any_machine_are_parts_of_the_largest_ones(folder):
    largest = planned(folder, "--cores=1", "--mib=1000000")
    for options in (["--cores=16", "--mib=32000"], ["--cores=2", "--mib=1950"], ["--small"]):
        units = planned(folder, *options)
        assert len(units) > len(largest)
        for name, unit in units.items():
            assert any(set(unit) <= set(whole) for whole in largest.values()), (options, name)


def test_units_fit_into_two_gigabytes_and_occupy_sixteen_cores(folder):
    planned(folder, "--cores=2", "--mib=1950")
    assert int((folder / "largest_mib").read_text()) < 1500
    planned(folder, "--cores=16", "--mib=32000")
    seconds = json.loads((folder / "seconds.json").read_text()).values()
    assert max(seconds) <= sum(seconds) / 16


def test_units_are_optimised_only_for_existing_sources(_):
    lines = (TOP / "deploy/cmake/optimised_sources.txt").read_text().splitlines()
    assert [line for line in lines if not line.startswith("#") and not (TOP / line).exists()] == []


def two_units():
    steps = [f"Building CXX object node/CMakeFiles/x.dir/__/units/{name}.o" for name in ("a.cpp", "b.cpp")]
    return Progress(steps, {"a.cpp": 300, "b.cpp": 900}), steps


def test_progress_moves_while_a_unit_compiles(_):
    progress, _ = two_units()
    progress.observe({"a.cpp": 120, "b.cpp": 120})
    assert progress.percent() in (19, 20)
    progress.observe({"a.cpp": 3000, "b.cpp": 3000})
    assert 90 < progress.percent() < 100


def test_progress_announces_more_time_on_a_slow_or_busy_machine(_):
    progress, steps = two_units()
    assert [progress.minutes_left(*machine) for machine in ((1, 1), (1, 0.5), (8, 1))] == [20, 40, 15]
    progress.observe({"a.cpp": 630})
    before = progress.percent()
    progress.finish(steps[0])
    assert progress.minutes_left(1, 1) == 30 and progress.percent() >= before


def test_progress_takes_no_speed_from_the_compiler_cache(_):
    progress, steps = two_units()
    progress.observe({"a.cpp": 1})
    progress.finish(steps[0])
    assert (progress.percent(), progress.minutes_left(1, 1)) == (25, 15)
