# shellcheck shell=bash
# Shared by deploy/up and tests/run: install what is missing, configure, build, say what happens.
# Sourced, not run. Needs $top, the repository's folder.

build_dir=${WARREN_BUILD_DIR:-$top/build}

# One clone's compilations serve every other, wherever it lies.
export CCACHE_BASEDIR=${CCACHE_BASEDIR:-$top} CCACHE_NOHASHDIR=${CCACHE_NOHASHDIR:-1}
# The cache takes precompiled headers.
export CCACHE_SLOPPINESS=${CCACHE_SLOPPINESS:-pch_defines,time_macros}

# shellcheck source=packages.sh
. "$top/deploy/lib/packages.sh"
# shellcheck source=build_folder.sh
. "$top/deploy/lib/build_folder.sh"

say() { printf '== %s\n' "$*"; }
fail() {
  printf '\n!! %s\n' "$*" >&2
  exit 1
}

# Compilers at once: one per processor, and no more than the memory has room for (about 2 GB each for the largest units).
build_jobs() {
  local cores memory
  cores=$(nproc)
  memory=$(awk '/MemAvailable/ {print int($2 / 2000000)}' /proc/meminfo)
  [ "${memory:-1}" -lt 1 ] && memory=1
  echo $((cores < memory ? cores : memory))
}

build_settings() { grep -s '^WARREN_' "$build_dir/CMakeCache.txt" || true; }

configure() { with_build_folder run_cmake "$@"; }

run_cmake() {
  local log=$build_dir/configure.log before reason status=0
  reason=$(reason_for_reset)
  touch "$build_dir/unfinished.stamp"
  if [ -n "$reason" ]; then
    say "$reason: building everything again, from the compiler cache where the contents are the same"
    reset_build_folder
  fi
  before=$(build_settings)
  cmake -S "$top" -B "$build_dir" -G Ninja "$@" >"$log" 2>&1 || status=$?
  record_inputs
  # A higher status means that a signal has ended the program.
  [ $status -gt 128 ] || rm "$build_dir/unfinished.stamp"
  if [ $status -ne 0 ]; then
    tail -n 30 "$log" >&2
    fail "cmake could not configure the build (whole log: $log)"
  fi
  # Other settings compile the precompiled headers again. ccache takes an old one for an input of its
  # successor, and would then miss that header and every file that uses it.
  [ "$(build_settings)" = "$before" ] || find "$build_dir/CMakeFiles" -name '*.gch' -delete
}

# configure_quick option...: the build of deploy/up and tests/run, which optimises only the path of messages.
# CXX chooses another compiler, and a build folder keeps the compiler with which it was first configured.
configure_quick() {
  say "configuring (build folder: $build_dir)"
  CXX=${CXX:-$(command -v "$quick_compiler" || echo c++)} configure -DWARREN_QUICK_BUILD=ON "$@"
}

# The options that ccache leaves out of its keys. What deploy/up compiled thus serves tests/run, which adds -Werror.
options_ignored_by_cache() {
  case $(ccache --version 2>/dev/null) in
    # CMake passes the absolute path of a precompiled header with -Xclang, and these releases do not make it relative.
    # Later releases move an ignored -Xclang away from its argument, and then cache nothing.
    'ccache version 4.'[0-7][!0-9]*) echo "-Werror -Xclang $build_dir/CMakeFiles/* $build_dir/tests/*" ;;
    *) echo -Werror ;;
  esac
}

# build target...: quiet; says how much there is to do, then a line every quarter of a minute.
build() { with_build_folder run_ninja "$@"; }

run_ninja() {
  local jobs log=$build_dir/build.log last=$SECONDS begin=$SECONDS told=false line done_steps all_steps status=0
  local -x CCACHE_IGNOREOPTIONS=${CCACHE_IGNOREOPTIONS:-$(options_ignored_by_cache)}
  local -x CCACHE_COMPILERCHECK=${CCACHE_COMPILERCHECK:-$(compiler_check_of_cache)}
  jobs=$(build_jobs)
  touch "$build_dir/unfinished.stamp"
  : >"$log"
  # What is out of date is known only from ninja's own first line: a dry run stops at its check of the globs.
  ninja -C "$build_dir" -j "$jobs" "$@" 2>&1 | while IFS= read -r line; do
    printf '%s\n' "$line" >>"$log"
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || continue
    done_steps=${BASH_REMATCH[1]} all_steps=${BASH_REMATCH[2]}
    if ! $told && [ "$all_steps" -gt 2 ]; then
      told=true
      say "building: $all_steps steps on $jobs processors, about $(((all_steps * 5 / jobs + 59) / 60)) min the first time, less with a warm ccache"
    fi
    if [ $((SECONDS - last)) -ge 15 ]; then
      last=$SECONDS
      printf '   %3d %%  (%s of %s, %d s)\n' $((done_steps * 100 / all_steps)) \
        "$done_steps" "$all_steps" $((SECONDS - begin))
    fi
  done || status=$?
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
