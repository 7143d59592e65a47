#include "node/wire/stomp/frame.h"

#include <algorithm>

#include "base/plumbing/strings.h"

namespace warren::stomp {
namespace {

void append_escaped(std::string& out, Version version, std::string_view text, bool is_name) {
  for (const char c : text) {
    if (c == '\n')
      out += "\\n";
    else if (c == ':' && (is_name || version != Version::v1_0))
      out += "\\c";
    else if (c == '\\' && version != Version::v1_0)
      out += "\\\\";
    else if (c == '\r' && version == Version::v1_2)
      out += "\\r";
    else
      out += c;
  }
}

}  // namespace

const char* version_name(Version version) {
  if (version == Version::v1_0) return "1.0";
  return version == Version::v1_1 ? "1.1" : "1.2";
}

std::optional<Version> negotiate(std::string_view accepted) {
  std::optional<Version> best;
  for (std::string_view one : split(accepted, ',')) {
    while (one.starts_with(' ')) one.remove_prefix(1);
    while (one.ends_with(' ')) one.remove_suffix(1);
    for (const Version version : {Version::v1_0, Version::v1_1, Version::v1_2})
      if (one == version_name(version)) best = std::max(best.value_or(version), version);
  }
  return best;
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (;;) {
    const std::size_t end = text.find(separator);
    parts.push_back(text.substr(0, end));
    if (end == std::string_view::npos) return parts;
    text.remove_prefix(end + 1);
  }
}

const std::string* Frame::find(std::string_view name) const {
  for (const auto& header : headers)
    if (header.first == name) return &header.second;
  return nullptr;
}

bool Frame::has_long_headers() const {
  constexpr std::size_t kKeptBytesMax = 64 << 10;
  std::size_t bytes = 0;
  for (const auto& [name, value] : headers) bytes += name.size() + value.size();
  return bytes > kKeptBytesMax;
}

void append_header(std::string& head, Version version, std::string_view name,
                   std::string_view value) {
  if (name.empty() || name.find('\0') != std::string_view::npos ||
      value.find('\0') != std::string_view::npos)
    return;
  append_escaped(head, version, name, true);
  head += ':';
  append_escaped(head, version, value, false);
  head += '\n';
}

std::size_t frame_size(std::string_view output) {
  constexpr std::string_view kLength = "\ncontent-length:";
  if (output.starts_with('\n')) return 1;
  const std::size_t blank = output.find("\n\n");
  if (blank == std::string_view::npos) return 0;
  std::uint64_t body = 0;  // a server's frame without a length has no body
  if (const std::size_t at = output.substr(0, blank).find(kLength); at != std::string_view::npos) {
    const std::string_view rest = output.substr(at + kLength.size());
    body = number_from<std::uint64_t>(rest.substr(0, rest.find('\n'))).value_or(0);
  }
  const std::size_t size =
      blank + 2 + std::min<std::uint64_t>(body, output.size()) + kFrameEnd.size();
  return size <= output.size() ? size : 0;
}

}  // namespace warren::stomp
