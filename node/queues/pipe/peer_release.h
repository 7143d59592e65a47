#pragma once
// The parts of the pipes' protocol that a node of an earlier release lacks. This file and
// earlier_releases.h form the adapter, and no other code knows a version. Pure.

#include <cstdint>

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {

/// The version that this release offers in its hello.
inline constexpr std::uint8_t kLatestVersion = 9;

/// Answers for the features that have no earlier form, and which the sender therefore leaves out.
class PeerRelease {
 public:
  /// `version` is from the peer's last hello, which belongs to an earlier session unless `is_open`.
  constexpr PeerRelease(std::uint8_t version, bool is_open)
      : version_(version), is_open_(is_open) {}

  /// An operation that the adapter translates, or that waits for a feature flag, counts as taken.
  constexpr bool takes(Op op) const {
    switch (op) {
      case Op::active:
      case Op::inactive:
      case Op::attach_active: return has_offered(2);
      case Op::same_block: return has_agreed(3);
      case Op::memory: return has_agreed(4);
      case Op::refused: return has_agreed(5);
      case Op::delivery_limits: return has_agreed(6);
      case Op::ask_until: return has_agreed(8);
      case Op::fault: return has_agreed(9);
      default: return true;
    }
  }
  constexpr bool takes(Question question) const {
    switch (question) {
      case Question::settled: return has_offered(2);
      case Question::end_unused:
      case Question::end_empty:
      case Question::end_unused_empty: return has_agreed(2);
      case Question::letters_sent: return has_agreed(8);
      default: return true;
    }
  }
  constexpr bool takes(QueueError error) const {
    return (error != QueueError::consumer_silent && error != QueueError::no_memory) ||
           has_agreed(6);
  }
  /// Whether the peer is told QueueStats::has_priorities.
  constexpr bool takes_priority_flag() const { return has_agreed(8); }
  constexpr bool takes_gap_notices() const { return has_agreed(5); }
  /// Whether the peer is told Holding::counts, and knows Claim::returned.
  constexpr bool takes_counts() const { return has_current_forms() || has_agreed(5); }
  /// Whether the peer observes Grant::deliveries.
  constexpr bool limits_deliveries() const { return has_offered(2); }
  /// Whether consumers keep their buffers when they continue at the peer, after a change of the
  /// leader or of the session.
  constexpr bool resumes_consumers() const { return has_current_forms(); }

 private:
  friend class EarlierHome;
  friend class EarlierClient;

  constexpr bool has_current_forms() const { return has_offered(7); }
  constexpr bool takes_unconfirmed_publishes() const { return has_agreed(6); }
  constexpr bool has_offered(std::uint8_t version) const { return version_ >= version; }
  constexpr bool has_agreed(std::uint8_t version) const { return is_open_ && has_offered(version); }

  std::uint8_t version_;
  bool is_open_;
};

}  // namespace warren::broker::pipe
