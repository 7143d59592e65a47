"""Finds the units that an abridged run must check, because the baseline's run has not seen their code."""

EXEMPT = "tests/lint/exempt.txt"
# These files decide what counts as a finding, so a change of one of them makes every unit new.
RULES = (".clang-tidy", "tests/lint/clang_tidy/checker.py", "tests/lint/clang_tidy/own_code.cpp")


def split(units, baseline):
    """(units to check, units to leave out). A unit is checked whole if one of its files is new or changed."""
    if not all(map(baseline.has_same, RULES)):
        return list(units), []
    never_checked = set(baseline.text(EXEMPT).splitlines())
    to_check, to_leave = [], []
    for unit in units:
        is_known = never_checked.isdisjoint(unit.files) and all(map(baseline.has_same, unit.files))
        (to_leave if is_known else to_check).append(unit)
    return to_check, to_leave
