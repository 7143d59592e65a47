#pragma once
// Reads a client's frames from bytes that arrive in any pieces. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/wire/stomp/frame.h"

namespace warren::stomp {

/// A frame is read in two steps, so that its body can wait in the socket. Both steps take what they
/// need from the front of `bytes`, and return false if they need more. The reader looks at each
/// byte once, and allocates only for bytes that have arrived.
/// Errors of both: invalid_argument: a malformed frame; exhausted: a limit. Nothing may follow.
class FrameReader {
 public:
  static constexpr std::size_t kHeadersMax = 256;
  /// The command and the headers. Those of a SEND are limited only by the size of a frame.
  static constexpr std::size_t kHeadBytesMax = 64 << 10;

  explicit FrameReader(std::size_t frame_bytes_max) : frame_max_(frame_bytes_max) {}
  void set_version(Version version) { version_ = version; }
  void set_frame_max(std::size_t bytes) { frame_max_ = bytes; }

  /// Skips heart-beats, and reads the command and the headers. Requires: !in_body().
  Result<bool> read_head(std::string_view& bytes, Frame& frame);
  /// The bytes of the present frame's head that have been read, if they exceed kHeadBytesMax.
  std::size_t long_head_bytes() const { return head_bytes_ > kHeadBytesMax ? head_bytes_ : 0; }
  bool in_body() const { return step_ == Step::body; }
  /// The body may be borrowed from `bytes`. Requires: in_body(), and the frame of read_head().
  Result<bool> read_body(std::string_view& bytes, Frame& frame);

  /// The bytes of the body that are still to come. Without content-length, a body that has grown
  /// large is taken to reach the limit. Requires: in_body().
  std::size_t missing(const Frame& frame) const;
  bool is_size_known() const { return length_.has_value(); }
  /// Whether `bytes` hold the rest of the body. Requires: in_body().
  bool ends_within(std::string_view bytes, const Frame& frame) const {
    return length_ ? missing(frame) <= bytes.size() : bytes.find('\0') != std::string_view::npos;
  }

 private:
  enum class Step : std::uint8_t { command, headers, body };

  Result<void> take_line(std::string_view line, Frame& frame);
  Result<void> take_header(std::string_view line, Frame& frame);
  Result<void> end_head(const Frame& frame);
  Error too_large() const;

  std::size_t frame_max_;
  Version version_{Version::v1_0};
  Step step_{Step::command};
  bool crlf_{false};  // the frame's lines may end with CR LF
  std::string line_;  // the incomplete line
  std::size_t head_bytes_{0};
  std::size_t header_lines_{0};
  std::optional<std::size_t> length_;  // content-length
};

}  // namespace warren::stomp
