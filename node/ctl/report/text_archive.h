#pragma once
// An archive of text files, which the host's `tar` packs. Every line passes the filter of secrets.

#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/backup/files.h"

namespace warren::ctl {

class TextArchive {
 public:
  /// The files wait in a private folder for temporary files, or else in one below `spare`. The
  /// archive has them below the folder `top`.
  TextArchive(const std::filesystem::path& spare, std::string top);
  ~TextArchive();
  TextArchive(const TextArchive&) = delete;
  TextArchive& operator=(const TextArchive&) = delete;

  /// A failure is reported by `pack`. JSON must come without secrets, because the filter could
  /// break its syntax.
  void add(const std::string& name, std::string_view text);
  /// Errors: io, unavailable.
  Result<> pack(backup::OutputFile& file, bool is_compressed) const;

 private:
  std::filesystem::path folder_;
  std::string top_;
  Result<> written_;
};

}  // namespace warren::ctl
