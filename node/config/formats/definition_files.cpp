#include "node/config/formats/definition_files.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/plumbing/strings.h"
#include "base/regular_file.h"
#include "node/config/formats/text_file.h"

namespace warren::config {

namespace {

Result<std::vector<std::string>> definition_paths(const std::string& path) {
  namespace fs = std::filesystem;
  constexpr int kFolderDepthMax = 8;
  std::error_code error;
  if (!fs::is_directory(path, error)) return std::vector<std::string>{path};
  std::vector<std::string> paths;
  for (fs::recursive_directory_iterator at(path, fs::directory_options::follow_directory_symlink,
                                           error);
       !error && at != fs::recursive_directory_iterator(); at.increment(error)) {
    if (at->path().filename().string().starts_with('.')) {
      at.disable_recursion_pending();
    } else if (at.depth() == kFolderDepthMax) {
      return make_error(Errc::io, fmt::format("the folder {} is nested too deeply", path));
    } else if (to_lower(at->path().extension().string()) == ".json") {
      paths.push_back(at->path().string());
    }
  }
  if (error)
    return make_error(Errc::io,
                      fmt::format("the folder {} cannot be read: {}", path, error.message()));
  if (paths.empty())
    return make_error(Errc::io, fmt::format("the folder {} has no .json file", path));
  std::ranges::sort(paths);
  return paths;
}

/// A file without a size counts as empty, and fails when it is read.
std::uintmax_t size_of_files(const std::vector<std::string>& paths) {
  std::uintmax_t sum = 0;
  for (const std::string& path : paths) {
    std::error_code error;
    if (const std::uintmax_t size = std::filesystem::file_size(path, error); !error) sum += size;
  }
  return sum;
}

}  // namespace

Result<std::vector<DefinitionFile>> read_definition_files(const std::string& path,
                                                          std::size_t most) {
  const auto paths = definition_paths(path);
  if (!paths) return paths.error();
  std::size_t room = std::min(most, kDefinitionFilesBytesMax);
  if (const std::uintmax_t size = size_of_files(*paths); size > room)
    return make_error(
        Errc::invalid_argument,
        fmt::format("the definitions have {} bytes, but there is memory for only {}", size, room));
  std::vector<DefinitionFile> files;
  for (const std::string& file : *paths) {
    const auto bytes = read_regular_file(file, room);
    if (!bytes)
      return make_error(Errc::io, fmt::format("{} cannot be read: {}", file, bytes.error().text));
    room -= bytes->size();
    auto text = plain_text(*bytes);
    if (!text) return make_error(text.error().code, file + ": " + text.error().text);
    files.push_back({file, std::move(*text)});
  }
  return files;
}

/// The time of the status change counts, because a copy may keep the time of its last modification.
FilesVersion version_of_definition_files(const std::string& path) {
  auto paths = definition_paths(path);
  if (!paths) return {paths.error().text};
  FilesVersion version;
  for (const std::string& file : *paths) {
    struct stat status = {};
    if (stat(file.c_str(), &status) != 0) status = {};
    version.identity += fmt::format("{} {} {} {}.{}\n", file, status.st_ino, status.st_size,
                                    status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
  }
  paths->push_back(path);  // The removal of a file changes only its folder.
  for (const std::string& file : *paths)
    if (struct stat status = {}; stat(file.c_str(), &status) == 0)
      version.changed_ms = std::max<std::int64_t>(
          version.changed_ms, status.st_ctim.tv_sec * 1000 + status.st_ctim.tv_nsec / 1'000'000);
  return version;
}

}  // namespace warren::config
