#pragma once
// Text files as editors of all systems save them, made into UTF-8 lines that end with a newline.
// Pure.

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/config/formats/environment.h"

namespace warren::config {

/// Takes a byte order mark away, turns UTF-16 into UTF-8, and lone carriage returns into newlines.
/// Errors: invalid_argument for what is no text: broken UTF-16, or bytes that are zero.
Result<std::string> plain_text(std::string_view bytes);

/// The file's text. Errors: those of `files`, and of plain_text with the file's name.
Result<std::string> read_text(const FileSystem& files, const std::string& path);

}  // namespace warren::config
