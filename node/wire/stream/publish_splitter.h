#pragma once
// Cuts a large Publish frame into smaller Publish frames while its bytes arrive. Client libraries
// put a whole burst into one frame, whatever size was agreed in Tune. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::stream_wire {

/// It holds at most kPartBytes, or one entry that is larger. Owner: a session, for one frame.
class PublishSplitter {
 public:
  static constexpr std::size_t kPartBytes = 256 << 10;

  /// Requires: the frame is a Publish, and `frame_bytes`, its announced size, exceeds kPartBytes.
  PublishSplitter(std::size_t frame_bytes, std::size_t entry_bytes_max)
      : unread_(frame_bytes), entry_bytes_max_(entry_bytes_max) {}

  /// Consumes up to missing() bytes of the frame, which begins behind its size. Returns the next
  /// part as a frame without a size, or an empty string if more bytes are needed.
  /// Errors: invalid_argument: the frame is malformed; exhausted: an entry is too large.
  Result<std::string> read(std::string_view& bytes);
  /// The number of bytes that must arrive before there can be another part.
  std::size_t missing() const;
  /// The bytes that wait for the next part.
  std::size_t buffered() const { return buffer_.size(); }
  /// Whether the last call of read() has returned a part.
  bool is_between_parts() const { return between_parts_; }
  bool is_done() const { return unread_ == 0; }

 private:
  Result<std::string> cut();

  std::string buffer_;  // the head of the frame, and the entries that are in no part yet
  std::size_t unread_;
  std::size_t entry_bytes_max_;
  std::size_t cut_at_{kPartBytes};  // the size of buffer_ at which a part is made
  std::uint64_t entries_{0};        // in the earlier parts
  bool between_parts_{false};
};

}  // namespace warren::stream_wire
