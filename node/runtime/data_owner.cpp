#include "node/runtime/data_owner.h"

#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "node/config/node_env.h"

namespace warren::server {

namespace {

constexpr mode_t kUmask = S_IWGRP | S_IRWXO;

}  // namespace

std::optional<Owner> owner_of(std::string folder) {
  while (!folder.empty()) {
    struct stat info {};
    if (::stat(folder.c_str(), &info) == 0) return Owner{info.st_uid, info.st_gid};
    const std::size_t slash = folder.rfind('/');
    if (slash == std::string::npos || folder == "/") return std::nullopt;
    folder.resize(slash == 0 ? 1 : slash);
  }
  return std::nullopt;
}

namespace {

/// `other_home` is the home directory for a user without a passwd entry.
Result<void> become_owner(const std::string& folder, const std::string& other_home) {
  if (::geteuid() != 0) return {};
  const auto owner = owner_of(folder);
  if (!owner || owner->user == 0) return {};
  const passwd* user = ::getpwuid(owner->user);
  const std::string home = user != nullptr ? user->pw_dir : other_home;
  const gid_t group = user != nullptr ? user->pw_gid : owner->group;
  const bool grouped =
      user != nullptr ? ::initgroups(user->pw_name, group) == 0 : ::setgroups(1, &group) == 0;
  if (!grouped || ::setgid(group) != 0 || ::setuid(owner->user) != 0)
    return make_error(
        Errc::permission_denied,
        fmt::format("{} belongs to user {}, and this process cannot become that user's: {}", folder,
                    owner->user, std::strerror(errno)));
  ::setenv("HOME", home.c_str(), 1);
  return {};
}

}  // namespace

Result<void> act_as_owner(std::string_view node_override) {
  if (::geteuid() != 0) return {};
  const auto node = config::this_node_env(node_override);
  if (!node) return {};  // the start reports the error itself
  return become_owner(node->data_dir, node->data_base);
}

Result<void> act_as_owner_of(const std::string& folder) { return become_owner(folder, folder); }

void make_files_private() { ::umask(::umask(kUmask) | kUmask); }

bool close_to_others(const std::string& folder) {
  struct stat info {};
  if (::stat(folder.c_str(), &info) != 0 || info.st_uid != ::geteuid()) return false;
  const mode_t rights = info.st_mode & 07777;
  return (rights & S_IRWXO) != 0 && ::chmod(folder.c_str(), rights & ~S_IRWXO) == 0;
}

}  // namespace warren::server
