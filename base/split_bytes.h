#pragma once
// A value in two parts, as the store keeps a log entry apart from its messages. The second part
// stays in the block into which it was read. Owner: one thread at a time.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/block.h"

namespace warren {

/// The value is `head` followed by `rest`. There is no value if `block` is null.
struct SplitBytes {
  SplitBytes() = default;
  /// The value is the whole block, which may be null.
  SplitBytes(BlockRef whole) : block(std::move(whole)) {
    if (block) rest = block->bytes();
  }
  SplitBytes(std::string_view first, BlockRef owner, std::string_view second)
      : head(first), block(std::move(owner)), rest(second) {}

  /// Copies both parts into one new block.
  static SplitBytes copy_of(std::string_view first, std::string_view second) {
    BlockRef whole = Block::make(first.size() + second.size());
    first.copy(whole->append(first.size()), first.size());
    second.copy(whole->append(second.size()), second.size());
    return whole;
  }

  /// The place of `rest` in the block.
  std::uint32_t offset() const { return static_cast<std::uint32_t>(rest.data() - block->data()); }

  /// Returns the result of `decode` for the front of the value. If that succeeds, `rest` becomes
  /// all that follows its `head_bytes`. The value is copied only if it is split at another place.
  template <class Decode>
  auto take_head(const Decode& decode) {
    if (!head.empty()) {
      auto apart = decode(head);
      if (apart && apart->head_bytes == head.size()) return apart;
      *this = copy_of(head, rest);
    }
    auto decoded = decode(rest);
    if (decoded) rest.remove_prefix(decoded->head_bytes);
    return decoded;
  }

  std::string head;
  BlockRef block;  ///< contains `rest`, and perhaps other values
  std::string_view rest;
};

}  // namespace warren
