#pragma once
// Shared runs of bytes: what input is read into, messages are kept in and output is sent from.

#include "base/assert.h"

#include <boost/smart_ptr/intrusive_ptr.hpp>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string_view>

namespace warren {

/// A reference-counted run of bytes. Written by one owner until shared, immutable afterwards.
/// Thread safety: the count is atomic, so blocks may be released on any thread.
class alignas(8) Block {
 public:
  /// `front`: bytes for put_in_front().
  static boost::intrusive_ptr<Block> make(std::size_t capacity, std::uint16_t front = 0) {
    void* raw = std::malloc(sizeof(Block) + front + capacity);
    WARREN_ASSERT(raw != nullptr);
    return boost::intrusive_ptr<Block>(new (raw) Block(static_cast<std::uint32_t>(capacity), front));
  }
  static boost::intrusive_ptr<Block> copy_of(std::string_view bytes, std::uint16_t front = 0) {
    auto block = make(bytes.size(), front);
    std::memcpy(block->append(bytes.size()), bytes.data(), bytes.size());
    return block;
  }
  /// The block whose data() this is. Requires: it was made without a front.
  static Block* of_data(void* data) { return static_cast<Block*>(data) - 1; }

  char* data() { return reinterpret_cast<char*>(this + 1) + front_; }
  const char* data() const { return reinterpret_cast<const char*>(this + 1) + front_; }
  std::size_t size() const { return size_; }
  std::size_t capacity() const { return capacity_; }
  std::size_t room() const { return capacity_ - size_; }
  std::string_view bytes() const { return {data(), size_}; }
  /// Grows by `n` bytes and gives their start. Requires: n <= room().
  char* append(std::size_t n) {
    WARREN_ASSERT(n <= room());
    char* at = data() + size_;
    size_ += static_cast<std::uint32_t>(n);
    return at;
  }
  /// Takes back the last bytes. Requires: size <= size().
  void shrink_to(std::size_t size) {
    WARREN_ASSERT(size <= size_);
    size_ = static_cast<std::uint32_t>(size);
  }
  /// Copies `head` to right before data(), once, so that both can be written in one piece. Gives its start; null when
  /// there is no room, or somebody has done it. Readers of the block do not see it.
  const char* put_in_front(std::string_view head) {
    if (head.size() > free_front_) return nullptr;
    free_front_ = 0;
    return static_cast<const char*>(std::memcpy(data() - head.size(), head.data(), head.size()));
  }
  bool shared() const { return refs_.load(std::memory_order_acquire) > 1; }
  /// Whether a PinnedBlock refers to it.
  bool is_pinned() const { return pins_.load(std::memory_order_relaxed) != 0; }

  friend void intrusive_ptr_add_ref(Block* block) {
    block->refs_.fetch_add(1, std::memory_order_relaxed);
  }
  friend void intrusive_ptr_release(Block* block) {
    if (block->refs_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      block->~Block();
      std::free(block);
    }
  }

 private:
  friend class PinnedBlock;

  Block(std::uint32_t capacity, std::uint16_t front) : capacity_(capacity), front_(front), free_front_(front) {}

  std::atomic<std::uint32_t> refs_{0};
  std::atomic<std::uint32_t> pins_{0};
  std::uint32_t size_{0};
  std::uint32_t capacity_;
  std::uint16_t front_, free_front_;
};
using BlockRef = boost::intrusive_ptr<Block>;

}  // namespace warren
