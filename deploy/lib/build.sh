# shellcheck shell=bash
# Shared by deploy/up and tests/run: install what is missing, configure, build, say what happens.
# Sourced, not run. Needs $top, the repository's folder.

build_dir=${WARREN_BUILD_DIR:-$top/build}

# One clone's compilations serve every other, wherever it lies. The cache's depend mode must stay off, because it
# compiles with absolute paths, and the confinement of a queue's faults needs one root in __FILE__ for all units.
export CCACHE_BASEDIR=${CCACHE_BASEDIR:-$top} CCACHE_NOHASHDIR=${CCACHE_NOHASHDIR:-1}
# What deploy/up has compiled also serves tests/run, which adds -Werror.
export CCACHE_IGNOREOPTIONS=${CCACHE_IGNOREOPTIONS:--Werror}

# shellcheck source=packages.sh
. "$top/deploy/lib/packages.sh"
# shellcheck source=build_folder.sh
. "$top/deploy/lib/build_folder.sh"

say() { printf '== %s\n' "$*"; }
fail() {
  printf '\n!! %s\n' "$*" >&2
  exit 1
}

# Compilers at once: one per processor, and no more than the free memory has room for, judging by the largest unit.
build_jobs() {
  local cores largest memory
  cores=$(nproc)
  largest=$(cat "$build_dir/units/largest_mib" 2>/dev/null || echo 2000)
  memory=$(awk -v largest="$largest" '/MemAvailable/ {print int($2 / 1024 / largest)}' /proc/meminfo)
  [ "${memory:-1}" -lt 1 ] && memory=1
  echo $((cores < memory ? cores : memory))
}

configure() { with_build_folder run_cmake "$@"; }

run_cmake() {
  local log=$build_dir/configure.log reason status=0
  reason=$(reason_for_reset)
  touch "$build_dir/unfinished.stamp"
  if [ -n "$reason" ]; then
    say "$reason: building everything again, from the compiler cache where the contents are the same"
    reset_build_folder
  fi
  cmake -S "$top" -B "$build_dir" -G Ninja "$@" >"$log" 2>&1 || status=$?
  record_inputs
  # A higher status means that a signal has ended the program.
  [ $status -gt 128 ] || rm "$build_dir/unfinished.stamp"
  if [ $status -ne 0 ]; then
    tail -n 30 "$log" >&2
    fail "cmake could not configure the build (whole log: $log)"
  fi
}

# configure_quick option...: the build of deploy/up and tests/run, which optimises only the path of messages.
# CXX chooses another compiler, and a build folder keeps the compiler with which it was first configured.
configure_quick() {
  say "configuring (build folder: $build_dir)"
  CXX=${CXX:-$(command -v "$quick_compiler" || echo c++)} configure -DWARREN_QUICK_BUILD=ON "$@"
}

# build target...: quiet; says how much there is to do, then a line every quarter of a minute.
build() { with_build_folder run_ninja "$@"; }

run_ninja() {
  local jobs log=$build_dir/build.log begin=$SECONDS status=0
  local -x CCACHE_COMPILERCHECK=${CCACHE_COMPILERCHECK:-$(compiler_check_of_cache)}
  jobs=$(build_jobs)
  touch "$build_dir/unfinished.stamp"
  # A dry run of build.ninja stops at its check of the globs. Under another name, the file lists the steps.
  ln -sf build.ninja "$build_dir/dry.ninja"
  ninja -C "$build_dir" -f dry.ninja -n "$@" >"$build_dir/steps.log" 2>&1 || true
  ninja -C "$build_dir" -j "$jobs" "$@" 2>&1 |
    python3 -B "$top/deploy/lib/units/progress.py" "$build_dir" "$jobs" "$build_dir/steps.log" || status=$?
  # If an input has changed during the build, the old record makes the next run notice it.
  [ -n "$(changed_inputs)" ] || record_inputs
  [ $status -gt 128 ] || rm "$build_dir/unfinished.stamp"
  if [ $status -ne 0 ]; then
    grep -A 25 '^FAILED' "$log" | grep -v '^/usr/bin/c\|^env ' | head -n 60 >&2 || tail -n 5 "$log" >&2
    fail "the build failed (whole log: $log)"
  fi
  if grep -q '^ninja: no work' "$log"; then
    say "the build is up to date"
  else
    say "built in $((SECONDS - begin)) s"
  fi
}

# The names under which the two programs are called.
link_names() {
  local name
  ln -sfn warren "$build_dir/bin/rabbitmq-server"
  for name in rabbitmqctl rabbitmq-plugins rabbitmq-queues rabbitmq-streams rabbitmq-diagnostics rabbitmq-upgrade; do
    ln -sfn warren-ctl "$build_dir/bin/$name"
  done
}
