#pragma once
// What this server calls itself.

#include "base/release.h"
#include "node/runtime/compat_level.h"

#include <string_view>

namespace warren::server {

inline const std::string_view kVersion = release().version;
inline constexpr const char* kRuntime = "C++20";

}  // namespace warren::server
