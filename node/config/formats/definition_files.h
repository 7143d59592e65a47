#pragma once
// Reads the definitions at a path: one file, or the JSON files of a folder and its subfolders.
// Hidden files and folders are skipped, such as those of editors and of a mounted ConfigMap.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::config {

struct DefinitionFile {
  std::string path;
  std::string text;  ///< as plain_text() gives it
};

inline constexpr std::size_t kDefinitionFilesBytesMax = 512 << 20;

/// Order: by path. Errors: io, also for a folder without such files; those of plain_text();
/// invalid_argument, before anything is read, if the files have more than `most` bytes together.
Result<std::vector<DefinitionFile>> read_definition_files(
    const std::string& path, std::size_t most = kDefinitionFilesBytesMax);

/// Differs whenever a file was written, replaced, added or removed.
struct FilesVersion {
  std::string identity;
  std::int64_t changed_ms{0};  ///< the wall time of the last change
  bool operator==(const FilesVersion&) const = default;
};
FilesVersion version_of_definition_files(const std::string& path);

}  // namespace warren::config
