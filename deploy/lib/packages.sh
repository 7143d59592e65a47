# shellcheck shell=bash
# The build dependencies under this system's package names, installed with apt if available. Sourced by build.sh.
# shellcheck disable=SC2034,SC2154  # both know each other's variables

# Debian 12's names. On other systems apt may have a newer Boost: see with_boost.
# `package!command` is wanted only where that command is missing, because it may come from another source.
build_packages=(
  g++ cmake ninja-build pkg-config ccache mold
  libboost1.81-dev libboost-url1.81-dev libboost-json1.81-dev
  libabsl-dev libgrpc++-dev protobuf-compiler-grpc protobuf-compiler libprotobuf-dev
  librocksdb-dev libssl-dev zlib1g-dev libdeflate-dev libnghttp2-dev libpcre2-dev libspdlog-dev libfmt-dev
  libzstd-dev libwslay-dev libcurl4-openssl-dev libldap-dev libjemalloc-dev libgtest-dev libgmock-dev
  ca-certificates python3 'nodejs!node' 'npm!npm'
)
# deploy/up and tests/run prefer this compiler, because it builds faster. They use g++ where apt does not offer it.
quick_compiler=clang++-19 quick_compiler_package=clang-19

# For systems without apt: a command or header that shows each dependency is present, and its Fedora package.
signs_of_packages='
g++ gcc-c++
cmake cmake
ninja ninja-build
pkg-config pkgconf-pkg-config
ccache ccache
mold mold
node nodejs
npm npm
python3 python3
protoc protobuf-compiler
grpc_cpp_plugin grpc-plugins
boost/url.hpp boost-devel
absl/strings/escaping.h abseil-cpp-devel
grpcpp/grpcpp.h grpc-devel
google/protobuf/message_lite.h protobuf-devel
rocksdb/db.h rocksdb-devel
openssl/ssl.h openssl-devel
zlib.h zlib-devel
libdeflate.h libdeflate-devel
zstd.h libzstd-devel
nghttp2/nghttp2.h libnghttp2-devel
wslay/wslay.h wslay-devel
curl/curl.h libcurl-devel
ldap.h openldap-devel
pcre2.h pcre2-devel
spdlog/spdlog.h spdlog-devel
fmt/core.h fmt-devel
jemalloc/jemalloc.h jemalloc-devel
gtest/gtest.h gtest-devel
gmock/gmock.h gmock-devel'

# missing_packages name...: those that are not installed.
missing_packages() {
  local name
  for name in "$@"; do
    case $name in
      *!*) command -v "${name#*!}" >/dev/null || echo "${name%%!*}" ;;
      *) [ "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" = installed ] || echo "$name" ;;
    esac
  done
}

# newest_boost: prints 1.N for the newest libboost1.N-dev on standard input, from 1.81 on.
newest_boost() {
  sed -n 's/^libboost1\.\([0-9]*\)-dev$/\1/p' | sort -n | awk '$1 >= 81 { found = $1 } END { if (found) print "1." found }'
}

installed_boost() {
  dpkg-query -W -f='${db:Status-Status} ${Package}\n' 'libboost1.*-dev' 2>/dev/null | sed -n 's/^installed //p' | newest_boost
}

# with_boost version name...: prints the names, with Boost's packages renamed for that version.
with_boost() {
  local version=${1:-1.81}
  shift
  printf '%s\n' "$@" | sed "/^libboost/s/1\.81/$version/"
}

# Whether this user is root or can become root. On a terminal, sudo may ask for a password.
may_install() {
  [ "$(id -u)" -eq 0 ] || sudo -n true 2>/dev/null || { [ -t 0 ] && sudo -v 2>/dev/null; }
}

# apt_get argument...: runs as root. The packages' scripts find tools that neither start nor enable a service.
apt_get() {
  local as_root=()
  [ "$(id -u)" -eq 0 ] || as_root=(sudo)
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive LC_ALL=C apt-get "$@" -q -o DPkg::Lock::Timeout=600 \
    -o "DPkg::Path=$top/deploy/lib/without_services:/usr/sbin:/usr/bin:/sbin:/bin"
}

# install_packages name...: installs the missing ones; does nothing, and needs no network, when there are none.
install_packages() {
  if ! command -v dpkg-query >/dev/null; then
    name_missing
    return
  fi
  local missing wanted
  mapfile -t wanted < <(with_boost "$(installed_boost)" "$@")
  mapfile -t missing < <(missing_packages "${wanted[@]}")
  [ ${#missing[@]} -eq 0 ] && return
  may_install || fail "these packages are missing, and only root can install them: ${missing[*]}"
  say "installing ${#missing[@]} Debian packages: ${missing[*]}"
  mkdir -p "$build_dir"
  local log=$build_dir/packages.log
  if apt_get update >"$log" 2>&1; then
    mapfile -t missing < <(with_boost "$(apt-cache pkgnames libboost1. | newest_boost)" "${missing[@]}")
    apt_get install --print-uris -y --no-install-recommends "${missing[@]}" 2>&1 |
      sed -n '/ newly installed\|^Need to get\|^After this operation/s/^/   /p' || true
    apt_get install -y --no-install-recommends "${missing[@]}" >>"$log" 2>&1 && return
  fi
  tail -n 15 "$log" >&2
  fail "the packages could not be installed (whole log: $log)"
}

# Installs the quick compiler if apt offers it and this user may install packages. Call it after install_packages.
install_quick_compiler() {
  if [ -z "${CXX:-}" ] && ! command -v "$quick_compiler" >/dev/null &&
    { [ "$(id -u)" -eq 0 ] || sudo -n true 2>/dev/null; } &&
    apt-cache show "$quick_compiler_package" >/dev/null 2>&1; then
    install_packages "$quick_compiler_package"
  fi
}

# On a system without apt: exits with one message that lists everything that is missing.
name_missing() {
  local sign package missing=()
  while read -r sign package; do
    case $sign in
      '') continue ;;
      *.h | *.hpp) [ -e "/usr/include/$sign" ] || [ -e "/usr/local/include/$sign" ] || missing+=("$package") ;;
      *) command -v "$sign" >/dev/null || missing+=("$package") ;;
    esac
  done <<<"$signs_of_packages"
  [ ${#missing[@]} -eq 0 ] && return
  fail "missing here, by their names on Fedora: ${missing[*]}
   On Fedora: dnf install ${missing[*]}
   Or take the container, which needs none of it: docker build -t warren -f deploy/container/Containerfile ."
}
