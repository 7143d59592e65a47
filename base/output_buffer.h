#pragma once
// Bytes on their way to a peer: small pieces are packed in chunks, large ones are held by
// reference. A protocol fills it, and the socket empties it with scatter-gather writes.

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "base/block.h"
#include "base/memory/pinned_block.h"

namespace warren {

/// Owner: the connection. Holds room for a few pieces, and no bytes, while everything is sent.
class OutputBuffer {
 public:
  /// Below this size a copy costs less than another scatter-gather element.
  static constexpr std::size_t kShareFrom = 2048;

  /// Room for exactly `n` bytes, in one piece, which the caller fills at once.
  char* reserve(std::size_t n) {
    if (!tail_ || tail_->room() < n || pieces_.empty() || pieces_.back().block.ref() != tail_)
        [[unlikely]]
      begin_piece(n);
    pieces_.back().size += n;
    size_ += n;
    return tail_->append(n);
  }
  void append(std::string_view bytes);
  /// Sends `bytes`, which `keep` owns, without copying.
  void append_shared(const BlockRef& keep, std::string_view bytes);

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  /// Up to `pieces.size()` runs from the front; gives their number.
  std::size_t gather(std::span<std::string_view> pieces) const;
  /// Drops `n` bytes from the front. Requires: n <= size().
  void consume(std::size_t n);
  /// Moves `n` bytes from the front to the end of `to`, which another thread may then own. Large
  /// pieces are not copied. Requires: n <= size().
  void move_to(OutputBuffer& to, std::size_t n);
  void clear();

  /// The blocks of further output count in `account`, also after move_to().
  /// Requires: the buffer has no other account.
  void count_in(const std::shared_ptr<MemoryAccount>& account) {
    if (!account_) account_ = account;
  }
  /// May be null.
  const std::shared_ptr<MemoryAccount>& account() const { return account_; }
  bool is_memory_short() const { return account_ && account_->is_short(); }

 private:
  struct Piece {
    PinnedBlock block;
    const char* at;
    std::size_t size;
  };

  void begin_piece(std::size_t n);

  std::shared_ptr<MemoryAccount> account_;  // outlives the pieces
  std::vector<Piece> pieces_;
  std::size_t first_{0};  // of the pieces that are not sent; those before it hold nothing
  BlockRef tail_;  // chunk that may still grow; the last piece when that piece points into it
  std::size_t size_{0};
};

}  // namespace warren
