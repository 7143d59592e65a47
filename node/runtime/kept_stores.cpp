#include "node/runtime/kept_stores.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <utility>

#include "base/plumbing/durable_file.h"

namespace warren::server {

namespace {

/// The kept stores by their numbers, the oldest first.
std::vector<std::pair<std::uint64_t, std::string>> numbered_stores(const std::string& data_dir) {
  std::vector<std::pair<std::uint64_t, std::string>> found;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(data_dir, failed), end; !failed && at != end;
       at.increment(failed)) {
    const std::string name = at->path().filename().string();
    if (!name.starts_with("store.damaged-") && !name.starts_with("store.kept-")) continue;
    std::uint32_t number = 0;
    const char* const last = name.data() + name.size();
    const auto parsed = std::from_chars(name.data() + name.find('-') + 1, last, number);
    if (parsed.ec == std::errc() && parsed.ptr == last)
      found.emplace_back(number, at->path().string());
  }
  std::ranges::sort(found);
  return found;
}

}  // namespace

Result<std::string> keep_store(const std::string& data_dir, std::string_view label) {
  const auto older = numbered_stores(data_dir);
  std::string path =
      fmt::format("{}/store.{}-{}", data_dir, label, older.empty() ? 1 : older.back().first + 1);
  std::error_code failed;
  std::filesystem::rename(data_dir + "/store", path, failed);
  if (failed)
    return make_error(Errc::io,
                      fmt::format("cannot move the store to {}: {}", path, failed.message()));
  if (auto synced = sync_directory(data_dir); !synced) return synced.error();
  return path;
}

std::vector<std::string> kept_stores(const std::string& data_dir, std::size_t most) {
  std::vector<std::string> paths;
  for (auto& [number, path] : numbered_stores(data_dir))
    if (paths.size() < most) paths.push_back(std::move(path));
  return paths;
}

}  // namespace warren::server
