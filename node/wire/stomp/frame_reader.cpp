#include "node/wire/stomp/frame_reader.h"

#include <algorithm>
#include <utility>

#include "base/plumbing/strings.h"

namespace warren::stomp {
namespace {

Error malformed_frame(std::string text) {
  return make_error(Errc::invalid_argument, std::move(text));
}

Result<std::string> unescape_header(std::string_view text, Version version) {
  if (version == Version::v1_0 || text.find('\\') == std::string_view::npos)
    return std::string(text);
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      out += text[i];
      continue;
    }
    const char code = ++i < text.size() ? text[i] : '\0';
    if (code == 'n')
      out += '\n';
    else if (code == 'c')
      out += ':';
    else if (code == '\\')
      out += '\\';
    else if (code == 'r' && version == Version::v1_2)
      out += '\r';
    else
      return malformed_frame("a header has an undefined escape sequence");
  }
  return out;
}

}  // namespace

Error FrameReader::too_large() const {
  return make_error(Errc::exhausted, "the frame is larger than the limit of " +
                                         std::to_string(frame_max_) + " bytes");
}

Result<bool> FrameReader::read_head(std::string_view& bytes, Frame& frame) {
  while (step_ != Step::body) {
    if (head_bytes_ == 0)  // Some clients send a NUL as their heart-beat.
      bytes.remove_prefix(
          std::min(bytes.size(), bytes.find_first_not_of(std::string_view("\r\n\0", 3))));
    if (bytes.empty()) return false;
    const bool is_send = step_ == Step::headers && frame.command == "SEND";
    const std::size_t most = is_send ? frame_max_ : std::min(kHeadBytesMax, frame_max_);
    const std::size_t room = most - head_bytes_;
    const std::size_t end = bytes.substr(0, room).find('\n');
    std::string_view line = bytes.substr(0, std::min(end, room));
    if (line.find('\0') != std::string_view::npos)
      return malformed_frame("the frame ends before the empty line behind its headers");
    if (end == std::string_view::npos) {
      if (bytes.size() > room)
        return most == frame_max_
                   ? too_large()
                   : make_error(Errc::exhausted, "the headers are larger than " +
                                                     std::to_string(kHeadBytesMax) + " bytes");
      head_bytes_ += line.size();
      line_.append(std::exchange(bytes, {}));
      return false;
    }
    head_bytes_ += end + 1;
    bytes.remove_prefix(end + 1);
    if (!line_.empty()) line = line_.append(line);
    const Result<void> taken = take_line(line, frame);
    if (!line_.empty()) std::string().swap(line_);
    if (!taken) return taken.error();
  }
  return true;
}

/// Before 1.2 a carriage return belongs to the value, unless the command's line ends with one too.
Result<void> FrameReader::take_line(std::string_view line, Frame& frame) {
  if (step_ == Step::command) crlf_ = version_ == Version::v1_2 || line.ends_with('\r');
  if (crlf_ && line.ends_with('\r')) line.remove_suffix(1);
  if (step_ == Step::headers) return line.empty() ? end_head(frame) : take_header(line, frame);
  frame.command.assign(line);
  frame.headers.clear();
  frame.stored_body.clear();
  frame.borrowed_body = {};
  header_lines_ = 0;
  step_ = Step::headers;
  return {};
}

Result<void> FrameReader::take_header(std::string_view line, Frame& frame) {
  if (++header_lines_ > kHeadersMax)
    return make_error(Errc::exhausted,
                      "the frame has more than " + std::to_string(kHeadersMax) + " headers");
  const std::size_t colon = line.find(':');
  if (colon == 0 || colon == std::string_view::npos)
    return malformed_frame("a header line has no name or no colon");
  // The version is 1.0 until CONNECT has been answered, so that frame has no escapes.
  auto name = unescape_header(line.substr(0, colon), version_);
  if (!name) return name.error();
  auto value = unescape_header(line.substr(colon + 1), version_);
  if (!value) return value.error();
  if (frame.find(*name) == nullptr) frame.headers.emplace_back(std::move(*name), std::move(*value));
  return {};
}

Result<void> FrameReader::end_head(const Frame& frame) {
  step_ = Step::body;
  length_.reset();
  const std::string* text = frame.find("content-length");
  if (text == nullptr) return {};
  const auto length = number_from<std::uint64_t>(*text);
  if (!length) return malformed_frame("content-length is not a number of bytes");
  if (*length > frame_max_ - head_bytes_) return too_large();
  length_ = *length;
  return {};
}

std::size_t FrameReader::missing(const Frame& frame) const {
  constexpr std::size_t kLarge = 256 << 10;
  const std::size_t stored = frame.stored_body.size();
  if (length_) return *length_ - stored;
  return stored < kLarge ? 0 : frame_max_ - stored;
}

Result<bool> FrameReader::read_body(std::string_view& bytes, Frame& frame) {
  std::string& stored = frame.stored_body;
  const std::size_t rest = length_ ? *length_ - stored.size() : bytes.find('\0');
  const std::string_view part = bytes.substr(0, rest);
  if (head_bytes_ + stored.size() + part.size() > frame_max_) return too_large();
  if (rest >= bytes.size()) {
    stored.append(std::exchange(bytes, {}));
    return false;
  }
  if (bytes[rest] != '\0') return malformed_frame("no NUL follows the bytes of content-length");
  if (stored.empty())
    frame.borrowed_body = part;
  else
    stored.append(part);
  bytes.remove_prefix(rest + 1);
  step_ = Step::command;
  head_bytes_ = 0;
  return true;
}

}  // namespace warren::stomp
