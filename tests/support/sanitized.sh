# shellcheck shell=bash
# Builds with sanitizers or counters, each in a folder beside the ordinary build. Sourced after deploy/lib/build.sh.

# Whether the compiler is installed together with the runtime of libFuzzer.
can_fuzz() {
  local out ok=false
  out=$(mktemp)
  echo 'extern "C" int LLVMFuzzerTestOneInput(const char*, unsigned long) { return 0; }' |
    "$1" -x c++ -fsanitize=fuzzer,address - -o "$out" 2>/dev/null && ok=true
  rm -f "$out"
  $ok
}

# build_fuzzers FOLDER TARGET...: libFuzzer with AddressSanitizer and UndefinedBehaviorSanitizer. This takes about
# an hour of processor time.
build_fuzzers() {
  local build_dir=$1 compiler=clang++
  if ! can_fuzz "$compiler"; then
    install_packages clang-19 libclang-rt-19-dev
    compiler=clang++-19
  fi
  compiler=$(command -v "$compiler")
  say "configuring (build folder: $build_dir)"
  configure -DWARREN_FUZZ=ON -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_C_COMPILER="${compiler/clang++/clang}"
  build "${@:2}"
}

# build_with_asan FOLDER TARGET...: AddressSanitizer, LeakSanitizer and UndefinedBehaviorSanitizer.
build_with_asan() {
  local build_dir=$1
  ! command -v clang++-19 >/dev/null || install_packages libclang-rt-19-dev
  configure_quick -DWARREN_SANITIZE=ON
  build "${@:2}"
}

# build_with_tsan FOLDER TARGET...: ThreadSanitizer.
build_with_tsan() {
  local build_dir=$1
  say "configuring (build folder: $build_dir)"
  configure -DWARREN_SANITIZE_THREADS=ON
  build "${@:2}"
}

# build_with_coverage FOLDER TARGET...: counters for the lines that the stage `reach` reports.
build_with_coverage() {
  local build_dir=$1
  install_packages clang-19 libclang-rt-19-dev llvm-19
  CXX=clang++-19 configure_quick -DWARREN_COVERAGE=ON
  build "${@:2}"
}
