#pragma once
// The operations that a link has collected for its next message, and their division into frames.
// Pure. Owner: the link.

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "base/block.h"
#include "base/rope.h"
#include "node/queues/references/body_transport.h"

namespace warren::broker::pipe {

/// The payload of one data frame.
struct OutgoingFrame {
  Rope payload;
  bool more{false};  ///< the message goes on in the next frame
  std::vector<references::DeliveredRecord> delivered{};
  std::size_t delivered_bytes{0};
};

class OutgoingMessage {
 public:
  /// Records that stay in their block.
  struct Part {
    std::string_view bytes;
    BlockRef block;
    bool stays_whole{false};  ///< one frame gets all of it, so that its bodies can be referenced
    bool is_delivery{false};
    references::LogPlace place{};
  };

  /// Bytes that are appended to this string follow all parts.
  std::string& text() { return text_; }
  /// Requires: text() is not empty.
  void add(Part part);
  void count_delivered(std::size_t bytes) { delivered_bytes_ += bytes; }
  bool empty() const { return text_.empty(); }
  std::size_t size() const { return text_.size() + part_bytes_; }
  /// Appends the frames of the message to `frames`, and leaves this object empty. Only a part that
  /// stays whole makes a frame larger than `frame_bytes`.
  void take_frames(std::size_t frame_bytes, std::deque<OutgoingFrame>& frames);

 private:
  struct Placed {
    std::size_t at;  ///< in the text
    Part part;
  };

  std::string text_;
  std::vector<Placed> parts_;
  std::size_t part_bytes_{0};
  std::size_t delivered_bytes_{0};
};

}  // namespace warren::broker::pipe
