#pragma once
// Counts the memory of one use against its share of the node's budget.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

namespace warren {

/// Thread safety: all methods may be called on any thread.
class MemoryAccount {
 public:
  static constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 60;
  static constexpr std::uint64_t kLargeItem = 2 << 20;

  void add(std::uint64_t bytes) { used_.fetch_add(as_signed(bytes), std::memory_order_relaxed); }
  void subtract(std::uint64_t bytes) {
    used_.fetch_sub(as_signed(bytes), std::memory_order_relaxed);
  }
  /// For an item that is later subtracted with the same size.
  void add_item(std::uint64_t bytes) {
    add(bytes);
    if (bytes >= kLargeItem) large_.fetch_add(as_signed(bytes), std::memory_order_relaxed);
  }
  void subtract_item(std::uint64_t bytes) {
    subtract(bytes);
    if (bytes >= kLargeItem) large_.fetch_sub(as_signed(bytes), std::memory_order_relaxed);
  }
  /// The part of used() that consists of items of at least kLargeItem.
  std::uint64_t used_by_large_items() const {
    return static_cast<std::uint64_t>(
        std::max<std::int64_t>(0, large_.load(std::memory_order_relaxed)));
  }
  /// For a use whose owner measures it as a whole. Do not mix this with add().
  void set_used(std::uint64_t bytes) { used_.store(as_signed(bytes), std::memory_order_relaxed); }
  std::uint64_t used() const {
    return static_cast<std::uint64_t>(
        std::max<std::int64_t>(0, used_.load(std::memory_order_relaxed)));
  }

  void set_share(std::uint64_t bytes) { share_.store(bytes, std::memory_order_relaxed); }
  std::uint64_t share() const { return share_.load(std::memory_order_relaxed); }
  /// The part of the share that is not in use.
  std::uint64_t room() const { return share() - std::min(share(), used()); }
  /// Whether half of the share is in use. Its users then save memory at the cost of speed.
  bool is_short() const { return used() >= share() / 2; }

 private:
  static std::int64_t as_signed(std::uint64_t bytes) { return static_cast<std::int64_t>(bytes); }

  std::atomic<std::int64_t> used_{0}, large_{0};
  std::atomic<std::uint64_t> share_{kUnlimited};
};

/// Bytes that count in an account until this object is destroyed. The account must outlive it.
class MemoryCharge {
 public:
  MemoryCharge() = default;
  MemoryCharge(MemoryAccount& account, std::uint64_t bytes) { set(account, bytes); }
  ~MemoryCharge() { clear(); }
  MemoryCharge(MemoryCharge&& other) noexcept
      : account_(other.account_), bytes_(std::exchange(other.bytes_, 0)) {}
  MemoryCharge& operator=(MemoryCharge&& other) noexcept {
    std::swap(account_, other.account_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  MemoryCharge(const MemoryCharge&) = delete;
  MemoryCharge& operator=(const MemoryCharge&) = delete;

  /// Replaces the earlier charge.
  void set(MemoryAccount& account, std::uint64_t bytes) {
    if (bytes == bytes_ && account_ == &account) return;
    clear();
    account_ = &account;
    bytes_ = bytes;
    if (bytes != 0) account.add_item(bytes);
  }
  void clear() {
    if (bytes_ != 0) account_->subtract_item(std::exchange(bytes_, 0));
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  MemoryAccount* account_{nullptr};
  std::uint64_t bytes_{0};
};

}  // namespace warren
