#pragma once
// An upper bound on the duplicates of one queue. Pure.

#include <array>
#include <cstdint>

#include "node/migration/core/amqp_link.h"

namespace warren::migration {

inline constexpr std::uint16_t kPrefetchMax = 1000;

/// A message is *in doubt* from the moment at which it is sent to the other broker until its
/// acknowledgement is some seconds old. A fault turns such messages into possible duplicates.
/// Invariant: a message is sent only if a stored *ceiling* covers the duplicates and the messages
/// in doubt. The next leader takes that ceiling as its predecessor's count.
class DuplicateBound {
 public:
  /// Returns false if the messages must wait for a higher ceiling.
  bool admit(Side from, std::uint32_t count);
  /// Acknowledgements to this broker may have been lost.
  void note_fault(Side side);
  /// The broker has delivered these messages again. They count unless a fault has counted them.
  void note_repeats(Side from, std::uint32_t count);
  /// The old broker has made a dead letter of a message that is sent again.
  void note_dead_copy() { ++duplicates_; }
  /// The broker works at this time, and a lane still holds `held` of its messages.
  void note_healthy(Side side, Millis now, std::uint64_t held);
  /// No message is in doubt any longer.
  void settle() { origins_ = {}; }

  std::uint64_t duplicates() const { return duplicates_; }
  bool waits() const { return origins_[0].waiting + origins_[1].waiting != 0; }
  /// Whether the ceiling equals the duplicates, and stays so until a message is admitted.
  bool is_at_rest() const;
  /// Returns the ceiling to store. A lower one applies at once, and a higher one when it is stored.
  std::uint64_t propose_ceiling();
  void note_ceiling_stored() { ceiling_ = proposed_; }

 private:
  struct Origin {
    std::uint64_t recent{0}, older{0};  ///< in doubt since this period and since the previous one
    std::uint64_t waiting{0};
    std::uint64_t expected{0};  ///< repeats that a fault has already counted
    Millis period_ends_at{0};
  };

  std::uint64_t in_doubt(Side from);
  Origin& origin(Side side) { return origins_[static_cast<std::size_t>(side)]; }

  std::array<Origin, 2> origins_;
  std::uint64_t duplicates_{0}, ceiling_{0}, proposed_{0};
};

}  // namespace warren::migration
