#pragma once
// Reads the definitions at a path: one file, or the JSON files of a folder and its subfolders.
// Hidden files and folders are skipped, such as those of editors and of a mounted ConfigMap.

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::config {

struct DefinitionFile {
  std::string path;
  std::string text;  ///< as plain_text() gives it
};

/// Order: by path. Errors: io, also for a folder without such files; those of plain_text().
Result<std::vector<DefinitionFile>> read_definition_files(const std::string& path);

/// Differs whenever a file was written, replaced, added or removed.
struct FilesVersion {
  std::string identity;
  std::int64_t changed_ms{0};  ///< the wall time of the last change
  bool operator==(const FilesVersion&) const = default;
};
FilesVersion version_of_definition_files(const std::string& path);

}  // namespace warren::config
