#pragma once
// The clients that wait for room in one share of the memory budget, and the order in which they get
// it. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/memory/memory_account.h"

namespace warren::broker {

/// A client's rank grows with the bytes that it has moved without delay. Rank 0 may fill half of
/// the share, and each further rank a little more. Stalled clients therefore never fill the room of
/// a client that has moved more than they did. One large item may exceed the share, so that every
/// message can pass, and it does not stop the small ones.
class MemoryLine {
 public:
  using Rank = std::size_t;
  /// For work that has begun, and frees its memory only when it is complete.
  static constexpr Rank kBegun = 10;

  /// A new waiter is trusted as if it had moved this much.
  static constexpr std::uint64_t kTrialBytes = 4 << 20;

  struct Waiter {
    std::uint64_t client{0};
    std::uint64_t bytes{0};
  };

  /// `account` outlives the line.
  explicit MemoryLine(const MemoryAccount& account) : account_(account) {}

  static Rank rank_of(std::uint64_t prompt_bytes);
  bool fits(std::uint64_t bytes, Rank rank) const;
  /// Whether the client may take the bytes at once. If not, it waits in the line.
  bool admits(const Waiter& waiter, Rank rank);
  /// A client that waits already keeps its place.
  void add(const Waiter& waiter, Rank rank);
  void remove(std::uint64_t client);
  bool contains(std::uint64_t client) const { return places_.contains(client); }
  bool empty() const { return places_.empty(); }
  /// The bytes that all waiters want.
  std::uint64_t wanted_bytes() const { return wanted_bytes_; }

  /// Returns a waiter of at least this rank whose bytes fit. The oldest and the newest waiter of a
  /// rank take turns, so a new client does not wait behind all stalled ones.
  std::optional<Waiter> next(Rank least = 0) const;
  /// Returns the oldest waiter, whether its bytes fit or not.
  std::optional<Waiter> oldest() const;
  /// Removes a waiter that next() has returned.
  void serve(std::uint64_t client);
  /// Raises the rank of the oldest waiter of the lowest rank, and of the newest waiter if it has
  /// come since the last call, so that they can show their speed. Returns the client of the newest,
  /// or 0. Call it periodically.
  std::uint64_t promote();
  std::vector<Waiter> waiters(Rank rank) const;

 private:
  using Queue = std::map<std::uint64_t, Waiter>;  // by ticket
  struct Place {
    Rank rank{0};
    bool is_large{false};
    std::uint64_t ticket{0};
  };

  const MemoryAccount& account_;
  std::array<std::array<Queue, 2>, kBegun + 1> queues_;  // by rank, and by whether they are large
  std::map<std::uint64_t, Place> places_;                // by client
  std::uint64_t last_ticket_{0}, promoted_through_{0};
  std::uint64_t wanted_bytes_{0};
  bool prefers_newest_{false};
};

}  // namespace warren::broker
