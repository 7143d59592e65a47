"""The tests find their files without history, and ask only for the packages that they use."""

import os
import shutil
import subprocess
from unittest import mock

import requirements
import runner
import sources


def shell(folder, script):
    git = 'git() { command git -c user.name=test -c user.email=test@example.org "$@"; }\n'
    subprocess.run(["sh", "-ec", git + script], cwd=folder, check=True, capture_output=True,
                   env={"PATH": os.environ["PATH"], "HOME": folder})


def test_archive_has_the_files_of_a_clone(folder):
    top = folder / "archive"
    shell(folder, "git init; echo archive > .gitignore; mkdir -p archive/page/dist archive/build-asan")
    shutil.copy(sources.TOP / ".gitignore", top)
    shell(top, "echo dist/ > page/.gitignore; touch page/dist/a page/build page/a.log build-asan/a")
    expected = [".gitignore", "page/.gitignore", "page/build"]
    assert (sources.all_files(top), sources.changed_files(top)) == (expected, [])
    shell(top, "git init")
    assert sources.all_files(top) == expected


def test_shallow_clone_knows_its_changed_files(folder):
    shell(folder, 'git init origin; cd origin; for f in a b c d; do touch $f; git add .; git commit -m $f; '
                  'done; git clone --depth 1 "file://$PWD" ../clone')
    assert sources.changed_files(folder / "clone") == []
    shell(folder / "clone", "echo > a; git commit -am a; echo > b; rm c; touch e")
    assert sources.changed_files(folder / "clone") == ["a", "b", "e"]


def test_only_listed_files_are_exempt_from_the_linters(_):
    assert sources.linted(["base/result.h", "base/new.h"]) == ["base/new.h"]


def test_servers_are_unpacked_and_not_installed(_):
    installed, unpacked = requirements.of_run(full=True)
    servers = {"haproxy", "keepalived", "prometheus", "rabbitmq-server", "slapd"}
    assert servers <= set(unpacked)
    assert not [name for name in installed if name in servers or name.startswith("erlang")]


def test_short_run_needs_clang_tidy_only_for_changed_files(_):
    optional = {"clang-tidy", "rpm"}
    for changed, expected in (([], set()), (["base/new.h"], {"clang-tidy"})):
        with mock.patch.object(sources, "changed_files", return_value=["README.md", *changed]):
            assert optional & set(requirements.of_run(full=False)[0]) == expected
            assert optional <= set(requirements.of_run(full=True)[0])
            assert runner.plan.arguments("tests/lint/clang_tidy", full=False) == (changed or None)


def machine_without_root(folder, lacking):
    """The environment of a machine that has all packages but one. Its sudo, apt-get and cmake fail."""
    scripts = {"id": "echo 1000", "sudo": "exit 1", "apt-get": "exit 1", "cmake": "exit 1",
               "dpkg-query": f'[ "$3" = {lacking} ] || echo installed'}
    for name, text in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    return {"PATH": f"{folder}:{os.environ['PATH']}", "WARREN_BUILD_DIR": str(folder / "build")}


def test_only_a_package_of_the_build_stops_a_run_without_root(folder):
    for lacking, expected in (("chromium", "== configuring"), ("mold", "only root can install them: mold")):
        done = subprocess.run([sources.TOP / "tests/run"], env=machine_without_root(folder, lacking),
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert expected in done.stdout + done.stderr, done


def test_suite_that_lacks_a_package_is_skipped_with_its_name(folder):
    shell(folder, "mkdir suite; cd suite; printf 'curl\\nfull rpm\\n' > packages; "
                  "printf '#!/bin/sh\\necho 1 passed, 0 failed' > run; chmod +x run")
    with mock.patch.dict(os.environ, machine_without_root(folder, "rpm")), \
            mock.patch.object(runner, "ROOT", folder):
        short, full = (runner.run_suite(folder / "suite/run", folder, 600, False, arguments)
                       for arguments in (["--sample"], []))
    assert (short.passed, short.skipped) == (1, 0), short
    assert (full.passed, full.failed, full.skipped) == (0, 0, 1) and full.skips[0].endswith(": rpm"), full
