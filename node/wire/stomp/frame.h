#pragma once
// STOMP frames, and how a server writes them. Pure.
// Source: STOMP 1.0, 1.1 and 1.2, "STOMP Frames".

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::stomp {

enum class Version : std::uint8_t { v1_0, v1_1, v1_2 };

inline constexpr std::string_view kAllVersions = "1.0,1.1,1.2";
const char* version_name(Version version);
/// The highest version in a comma-separated `accept-version` list that this server speaks.
std::optional<Version> negotiate(std::string_view accepted);

/// The parts of `text` between the separators, including empty ones.
std::vector<std::string_view> split(std::string_view text, char separator);

struct Frame {
  std::string command;
  /// Without escapes, and each name once: the first of a repeated name counts.
  std::vector<std::pair<std::string, std::string>> headers;
  std::string stored_body;
  std::string_view borrowed_body;  ///< points into the input; used if it is not empty

  const std::string* find(std::string_view name) const;
  /// Whether the headers are too large to be kept after the frame has been handled.
  bool has_long_headers() const;
  std::string_view body() const { return borrowed_body.empty() ? stored_body : borrowed_body; }
  /// Copies a borrowed body, so that the frame outlives the input.
  void own_body() {
    if (!borrowed_body.empty()) stored_body.assign(std::exchange(borrowed_body, {}));
  }
};

/// Every frame of the server ends with these two bytes.
inline constexpr std::string_view kFrameEnd{"\0\n", 2};

/// Appends a header line with the escapes of `version`. Version 1.0 has none, but a line feed, and
/// a colon in a name, are escaped all the same. A header with a NUL byte or no name is left out.
void append_header(std::string& head, Version version, std::string_view name,
                   std::string_view value);

/// The length of the first frame or heart-beat in the output of a server; 0 if it is incomplete.
std::size_t frame_size(std::string_view output);

}  // namespace warren::stomp
