#pragma once
// The scrub of a store: it reads the stored data in the background, and knows which rows are lost
// to damage. Implemented by storage/disc. Owner: the store. Any thread may call.

#include <cstdint>
#include <string>
#include <vector>

#include "storage/api/store.h"

namespace warren::storage {

/// A store with a vital group keeps safety copies of the logs from this uid on, too. The vital
/// group takes such a uid when a snapshot replaces its log.
inline constexpr GroupUid kFirstVitalLog = GroupUid{3} << 62;

/// The keys in [from, to) of a keyspace. Reading one of them answers Errc::corruption.
struct LostRows {
  Keyspace space{};
  std::string from;
  std::string to;

  bool operator==(const LostRows&) const = default;
};

struct ScrubState {
  bool running{false};
  std::uint64_t passes{0};       ///< finished since the store was opened
  std::uint64_t bytes_read{0};   ///< by the running pass, else by the last one
  std::uint64_t bytes_total{0};  ///< of the same pass
  std::int64_t last_pass_ms{0};  ///< wall time at which a pass last ended; 0 = none has
  std::int64_t checked_ms{0};    ///< the same; before the first pass, when counting began
  std::uint64_t faults{0};       ///< found since the store was opened, by any reader
  /// Damage that the last pass could not confine to rows of groups, in words.
  std::vector<std::string> unconfined;
};

class Scrub {
 public:
  virtual ~Scrub() = default;

  /// Starts a pass at once. Returns the value that ScrubState::passes will have when the pass has
  /// finished.
  virtual std::uint64_t start() = 0;
  virtual ScrubState state() const = 0;

  /// The lost ranges. A range in the log keyspace belongs to one group, and a row that is written
  /// again is removed from its range.
  virtual std::vector<LostRows> lost() const = 0;
  /// Grows whenever more rows are lost.
  virtual std::uint64_t losses() const = 0;
};

}  // namespace warren::storage
