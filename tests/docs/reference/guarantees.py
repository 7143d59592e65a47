"""Compares the page of guarantees with the tests and the settings that it names."""

import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[3]
PAGE = (TOP / "docs/start/guarantees.md").read_text()
MILLISECONDS = {"ms": 1, "s": 1000, "min": 60_000}


def table_rows(heading):
    section = PAGE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    rows = [[cell.strip() for cell in row.split("|")] for row in re.findall(r"^\|(.*)\|$", section, re.M)]
    assert rows[2:], f"there is no table under '{heading}'"
    return rows[2:]


def every_promise_names_a_test_that_exists():
    tests = re.findall(r"^(\d+)\. `([\w.]+)::(\w+)`$", PAGE, re.M)
    numbers = [int(number) for number, _, _ in tests]
    assert numbers == list(range(1, len(tests) + 1)), "Markdown would show other numbers"
    for _, file, name in tests:
        assert f"\ndef {name}(" in (TOP / "tests/cluster" / file).read_text(), f"{file} has no {name}"
    cited = set()
    for row in table_rows("The effects of faults"):
        if row[-1] == "none":
            assert not any(cell.startswith("nothing") for cell in row), f"a promise has no test: {row}"
        else:
            cited.update(map(int, row[-1].split(",")))
    assert cited == set(numbers), f"these tests are not both cited and listed: {cited ^ set(numbers)}"


def the_timers_have_the_defaults_of_their_settings():
    settings = (TOP / "docs/reference/configuration.md").read_text()
    for time, _, _, setting in table_rows("Timers"):
        for key in re.findall(r"`[\w.]+`", setting):
            row = re.search(rf"^\| {re.escape(key)}[^|]*\| `?(\d*)`? \| \w+ in (\w+)", settings, re.M)
            assert row, f"there is no setting {key}"
            if key == setting:
                amount, unit = time.split()
                assert round(float(amount) * MILLISECONDS[unit]) == int(row[1]) * MILLISECONDS[row[2]], key
