#pragma once
// Normalises text files from editors on any platform to UTF-8 with newline line endings. Pure.

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/config/formats/environment.h"

namespace warren::config {

/// Decodes UTF-16 or UTF-8 as the byte order mark says, and otherwise as UTF-8. Removes the mark,
/// and turns lone carriage returns into newlines.
/// Errors: invalid_argument for invalid UTF-16 or NUL bytes.
Result<std::string> plain_text(std::string_view bytes);

/// The file's text. Errors: those of `files`, and of plain_text with the file's name.
Result<std::string> read_text(const FileSystem& files, const std::string& path);

}  // namespace warren::config
