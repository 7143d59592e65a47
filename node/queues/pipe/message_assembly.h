#pragma once
// Joins the frames of one message of a link. The large part of a message is received straight into
// the block that queues and consumers use. Owner: the link.

#include <cstddef>
#include <string>
#include <string_view>

#include "base/block.h"

namespace warren::broker::pipe {

/// The operations of one message.
struct LinkMessage {
  std::string_view bytes;
  BlockRef whole{};    ///< if set, it holds exactly `bytes`
  BlockRef records{};  ///< if set, the records of the first operation, a block without bytes
};

/// A message is recognised as large by its first operation, so a sender begins a new message for a
/// large operation. Any other message is joined in a string.
class MessageAssembly {
 public:
  /// Operations of this size are neither copied by their sender nor by their receiver.
  static constexpr std::size_t kLargeBytes = 1 << 20;

  /// Adds the payload of a frame. Returns false if the message would exceed `most` bytes.
  bool add(std::string_view payload, std::size_t most);
  bool empty() const { return size_ == 0; }
  /// The complete message, which is valid as long as this object.
  LinkMessage finish();

 private:
  void look_at_front(std::size_t most);
  void append(std::string_view bytes);

  std::size_t size_{0};
  std::string text_;  // the bytes that `large_` does not take
  BlockRef large_;    // takes the next bytes until it is full
  bool holds_records_{false};
};

}  // namespace warren::broker::pipe
