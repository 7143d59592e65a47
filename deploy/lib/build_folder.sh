# shellcheck shell=bash
# Finds the changes that CMake and Ninja miss, and resets the build folder after one. Sourced by build.sh.
# shellcheck disable=SC2154  # top and build_dir are set there.
#
# Ninja rebuilds an output only if an input is newer, but a package's files keep the date on which it was made.
# The file `inputs.stamp` therefore records the folders (line 1), the compiler (line 2), and the size and times of
# each input. The file `unfinished.stamp` exists while CMake or Ninja runs.

build_location() { echo "$top $(realpath -ms "$build_dir")"; }

configured_compiler() { sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' "$build_dir/CMakeCache.txt" 2>/dev/null || true; }

# A checksum of the compiler's driver, of the programs and libraries that do its work, and of its search paths.
compiler_fingerprint() {
  local compiler
  local -x LC_ALL=C
  compiler=$(command -v "$(configured_compiler)") || return 0
  {
    cat "$compiler"
    "$compiler" --version && "$compiler" -print-search-dirs
    { "$compiler" -print-prog-name=cc1plus; ldd "$compiler" | awk '/libclang|libLLVM/ { print $3 }'; } |
      xargs -d '\n' stat -L -c '%s %Y' || true
  } 2>/dev/null | sha256sum | cut -c 1-32
}

# Prints ccache's setting compiler_check. Its default looks only at the size and date of the driver, so the cache
# remembers the first compiler that it met behind each driver, and any other one gets keys of its own.
compiler_check_of_cache() {
  local fingerprint folder driver
  fingerprint=$(compiler_fingerprint)
  if [ -n "$fingerprint" ] && folder=$(ccache --get-config cache_dir 2>/dev/null)/warren-compilers; then
    driver=$(stat -L -c '%n-%s-%Y' "$(command -v "$(configured_compiler)")" | tr / _)
    [ -s "$folder/$driver" ] || { mkdir -p "$folder" && echo "$fingerprint" >"$folder/$driver"; } 2>/dev/null
    if grep -qsvx "$fingerprint" "$folder/$driver"; then
      echo "string:$fingerprint"
      return
    fi
  fi
  ccache --get-config compiler_check 2>/dev/null || true
}

# The sources, headers, libraries, CMake modules and tools that the build reads, without the files that it writes.
build_inputs() {
  {
    ninja -C "$build_dir" -t deps | awk '/^    / && !seen[$0]++ { print substr($0, 5) }'
    ninja -C "$build_dir" -t targets rule
    ninja -C "$build_dir" -t targets rule phony
    sed -n 's/^[^:]*:FILEPATH=//p' "$build_dir/CMakeCache.txt"
  } 2>/dev/null | awk -v own="$(realpath -ms "$build_dir")/" '/^(\/|\.\.\/)/ && index($0, own) != 1' || true
}

# Prints the size, modification time, change time and name of each existing file that standard input names.
describe_files() {
  local -x LC_ALL=C
  (cd "$build_dir" && sort -u | xargs -r -d '\n' stat -L --printf '%s\t%.9Y\t%.9Z\t%n\n' 2>/dev/null) || true
}

record_inputs() {
  { build_location; printf '%s\n' "$(compiler_fingerprint)"; build_inputs | describe_files; } >"$build_dir/inputs.stamp"
}

# The inputs that have changed since record_inputs, except for ordinary edits in the checkout, which Ninja sees.
changed_inputs() {
  local stamp=$build_dir/inputs.stamp
  local -x LC_ALL=C
  { build_inputs; cut -s -f 4 "$stamp"; } | describe_files |
    awk -F '\t' -v top="$top/" -v recorded_at="$(stat -c %.9Y "$stamp")" '
      function in_checkout(name) { return name ~ /^\.\./ || index(name, top) == 1 }
      NR == FNR { if (FNR > 2) recorded[$4] = $0; next }
      # Ninja has met this file since the record was made.
      !($4 in recorded) { if (!in_checkout($4) && $3 > recorded_at) print $4; next }
      recorded[$4] != $0 && !(in_checkout($4) && $2 >= recorded_at) { print $4 }
      { delete recorded[$4] }
      END { for (name in recorded) if (!in_checkout(name)) print name }' "$stamp" -
}

# Prints why the contents of the build folder cannot be trusted, or nothing if they can.
reason_for_reset() {
  local stamp=$build_dir/inputs.stamp
  if [ -e "$build_dir/unfinished.stamp" ]; then
    echo "the last build was interrupted"
  elif [ ! -s "$stamp" ]; then
    [ ! -e "$build_dir/CMakeCache.txt" ] || echo "the build folder has no record of its inputs"
  elif [ "$(sed -n 1p "$stamp")" != "$(build_location)" ]; then
    echo "the checkout or its build folder has moved"
  elif [ "$(sed -n 2p "$stamp")" != "$(compiler_fingerprint)" ]; then
    echo "the compiler has changed"
  else
    changed_inputs | sed -n '1s/$/ has changed/p'
  fi
}

# Makes CMake examine the system again, and Ninja repeat every step. The options that a user has chosen are kept.
reset_build_folder() {
  local cache=$build_dir/CMakeCache.txt options compiler
  options=$(grep -asE '^((WARREN_\w+|BUILD_TESTING):BOOL|CMAKE_(BUILD_TYPE|\w+_FLAGS|INSTALL_PREFIX|PREFIX_PATH):\w+)=' "$cache" || true)
  if compiler=$(command -v "$(configured_compiler)"); then options+=$'\n'CMAKE_CXX_COMPILER:FILEPATH=$compiler; fi
  echo "$options" >"$cache"
  rm -rf "$build_dir"/{CMakeFiles,build.ninja,.ninja_log,.ninja_deps}
}

# with_build_folder command...: runs the command under a lock, so that a running build is not taken for an interrupted one.
with_build_folder() {
  mkdir -p "$build_dir"
  {
    flock --nonblock 9 || { say "waiting for another build in $build_dir" && flock 9; }
    "$@"
  } 9<"$build_dir"
}
