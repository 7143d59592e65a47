#pragma once
// The deferred work that must be done before its owner ends. See README.md.
// Pure. Owner: a session, the end of a queue, or a node.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"

namespace warren {

/// A list of named debts, and the one wait for them. An empty list allocates nothing.
class Debts {
 public:
  /// The patience for work that ends by itself, or is bounded by the limit of the whole wait.
  static constexpr Millis kEndless = INT64_MAX / 2;
  /// Constants of this type describe the debts. A list keeps their addresses.
  struct Kind {
    std::string_view name;  ///< a plural that follows a number, such as "unsent dead letters"
    Millis patience_ms;     ///< the debt is awaited for this long after its amount has last fallen
    /// New work keeps arriving, so the patience counts from the start of the wait.
    bool is_recurring{false};
  };
  /// Returns the amount that is owed now. It must not change the list.
  using Measure = std::function<std::uint64_t()>;
  /// One unit of a debt, which is paid when the last copy is destroyed. It may outlive the list.
  using Token = std::shared_ptr<const void>;
  struct Owed {
    const Kind* kind;
    std::uint64_t amount;
  };
  using List = std::vector<Owed>;
  /// The argument is empty unless a time limit has ended the wait.
  using Done = std::function<void(const List& given_up)>;

  /// Registers work that keeps its own count.
  void add(const Kind& kind, Measure measure);
  /// Registers one piece of work.
  [[nodiscard]] Token incur(const Kind& kind);

  bool is_clear() const;
  List owed() const;
  /// For example "3 unsent dead letters, 1 of the unfinished answers".
  static std::string describe(const List& debts);

  /// Calls `done` once: at once if nothing is owed, and otherwise from review(). The wait ends when
  /// nothing is owed, when every open debt has used up its patience, or after `limit_ms` (0 = no
  /// limit). `done` may destroy the list. Requires: !is_waiting().
  void wait(Millis now, Millis limit_ms, Done done);
  /// The limit of the wait counts anew from the last review.
  void renew_limit(Millis limit_ms) { limit_ms_ = waited_ms_ + limit_ms; }
  bool is_waiting() const { return static_cast<bool>(done_); }
  /// Ends the wait if it is over. The owner calls this after work that may have paid a debt, and
  /// at least once a second, because a longer pause counts as a stall of the node. `grace_ms` is
  /// added to each patience, for example while the disc is slow. Times are steady.
  void review(Millis now, Millis grace_ms = 0);

 private:
  struct Entry {
    const Kind* kind;
    Measure measure;
    Token tokens;  ///< set instead of `measure`; its other copies are the amount
    std::uint64_t last_amount{0};
    Millis progressed_at{0};  ///< by `waited_ms_`

    std::uint64_t amount() const;
  };

  std::vector<Entry> entries_;
  Done done_;
  Millis limit_ms_{0};
  Millis waited_ms_{0};  ///< stands still while the node is stalled
  Millis reviewed_at_{0};
};

}  // namespace warren
