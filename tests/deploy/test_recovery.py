"""deploy/up builds the right program whatever has happened since its last run."""

import shutil

from small_project import built, install, install_header

RESET = "building everything again"


def test_ordinary_edits_and_errors_cause_no_reset(folder):
    project = built(folder)
    assert "up to date" in project.builds()
    (project.top / "own.h").write_text("not C++\n")
    failed = project.up()
    assert failed.returncode and "own.h" in failed.stdout and RESET not in failed.stdout, failed.stdout
    (project.top / "own.h").write_text("inline int own() { return 2; }\n")
    assert RESET not in project.builds(own=2)


def test_headers_with_the_same_size_and_date_are_compiled_again(folder):
    project = built(folder)
    for path in (project.system / "ordinary.h", project.top / "own.h"):
        install_header(path, 2)
        assert f"{path.name} has changed" in project.builds(**{path.stem: 2})
    assert "up to date" in project.builds()


def test_changed_system_header_is_compiled_again_with_gcc(folder):
    project = built(folder, "g++")
    install_header(project.system / "ordinary.h", 22)
    project.builds(ordinary=22)


def test_changed_and_renamed_libraries_are_linked(folder):
    project = built(folder)
    project.install_library("first", 2)
    project.builds(library=2)
    project.install_library("second", 3)
    project.builds(library=3)


def test_changed_compiler_gets_no_results_of_its_predecessor(folder):
    project = built(folder)
    install(project.system / "options", "-funsigned-char")
    project.builds(compiler=2)


def test_removed_compiler_is_replaced(folder):
    project = built(folder)
    project.env["CXX"] = project.compiler.rename(project.system / "c++")
    project.builds()


def test_killed_build_leaves_no_partial_output(folder):
    project = built(folder)
    (project.top / "own.h").write_text("inline int own() { return 2; }\n")
    # As after a loss of power, a file that Ninja has recorded is empty.
    install(project.system / "after_link", """
        object=CMakeFiles/warren.dir/main.cpp.o
        touch -r $object empty && mv empty $object
        kill -KILL -$(cut -d ' ' -f 6 /proc/$$/stat)""")
    assert project.up().returncode < 0
    assert "interrupted" in project.builds(own=2)


def test_update_during_a_build_is_noticed_by_the_next_one(folder):
    project = built(folder)
    (project.top / "build/bin/warren").unlink()
    install_header(folder / "ordinary.h", 2)
    install(project.system / "after_link", f"mv '{folder}/ordinary.h' '{project.system}'")
    project.builds()
    project.builds(ordinary=2)


def test_moved_or_copied_checkout_builds_its_own_sources(folder):
    project = built(folder)
    project.top = project.top.rename(folder / "moved")
    project.builds()
    project.top = shutil.copytree(project.top, folder / "copied", symlinks=True)
    install_header(project.top / "own.h", 2)
    project.builds(own=2)


def test_folder_without_a_record_keeps_its_options_and_is_built_from_the_cache(folder):
    project = built(folder)
    project.run("cmake", "-DWARREN_LARGE_UNITS=OFF", "build")
    (project.top / "build/inputs.stamp").unlink()
    del project.env["CXX"]
    assert RESET in project.builds()
    assert project.cache_hits() >= 2, project.run("ccache", "--show-stats", "--verbose").stdout
    cache = (project.top / "build/CMakeCache.txt").read_text()
    assert "WARREN_LARGE_UNITS:BOOL=OFF" in cache and f"={project.compiler}\n" in cache
