#pragma once
// A reference to a block that counts in a memory account.

#include <utility>

#include "base/block.h"
#include "base/memory/memory_account.h"

namespace warren {

/// The whole block counts once, however many pins it has and however little of it they use.
/// Requires: all pins of a block name the same account, which outlives them.
class PinnedBlock {
 public:
  PinnedBlock() = default;
  /// Both arguments may be null.
  PinnedBlock(BlockRef block, MemoryAccount* account)
      : block_(std::move(block)), account_(block_ ? account : nullptr) {
    if (account_ != nullptr && block_->pins_.fetch_add(1, std::memory_order_relaxed) == 0)
      account_->add_item(block_->capacity());
  }
  ~PinnedBlock() {
    if (account_ != nullptr && block_->pins_.fetch_sub(1, std::memory_order_relaxed) == 1)
      account_->subtract_item(block_->capacity());
  }
  PinnedBlock(const PinnedBlock& other) : PinnedBlock(other.block_, other.account_) {}
  PinnedBlock(PinnedBlock&& other) noexcept
      : block_(std::move(other.block_)), account_(std::exchange(other.account_, nullptr)) {}
  PinnedBlock& operator=(PinnedBlock other) noexcept {
    block_.swap(other.block_);
    std::swap(account_, other.account_);
    return *this;
  }

  const BlockRef& ref() const { return block_; }

  /// Whether `bytes` of the block should be copied instead of pinned, because memory is short and
  /// the rest of the block would stay in it.
  static bool is_wasteful(const Block& block, std::size_t bytes, const MemoryAccount* account) {
    return account != nullptr && account->is_short() && !block.is_pinned() &&
           bytes < block.capacity() / 4 && block.capacity() < MemoryAccount::kLargeItem;
  }

 private:
  BlockRef block_;
  MemoryAccount* account_{nullptr};
};

}  // namespace warren
