#pragma once
// On a full disc, a start fails at whichever file it writes first. This adds the remedy to the
// error.

#include <cstdint>
#include <filesystem>
#include <string>

#include "base/result.h"

namespace warren::server {

inline std::string with_space_advice(const Error& error, const std::string& data_dir) {
  constexpr std::uintmax_t kFullBelow = 8 << 20;
  std::error_code failed;
  std::filesystem::path existing = data_dir;
  while (existing.has_relative_path() && !std::filesystem::exists(existing, failed))
    existing = existing.parent_path();
  const std::filesystem::space_info disc = std::filesystem::space(existing, failed);
  if (error.code != Errc::io || failed || disc.available >= kFullBelow) return error.text;
  return error.text + "; the disc that holds " + data_dir +
         " is full: free some space (64 MiB will do) and start again";
}

}  // namespace warren::server
