#pragma once
// Turns the deliveries of the old broker into a slice of records. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "node/message/contents_slice.h"
#include "node/shovel/client.h"

namespace warren::migration {

/// The fanout exchange on the old broker through which messages of `exchange` reach `queue` alone.
/// Its name holds that of `exchange`, which a message gets back if it moves here again.
std::string return_exchange(std::string_view queue, std::string_view exchange);
bool is_return_exchange(std::string_view name);

/// The settings of the queue that the conversion depends on.
struct ArrivalRules {
  bool counts_deliveries{false};
  std::optional<std::int64_t> ttl_ms;
  std::size_t record_bytes_max{SIZE_MAX};
  bool of_session{false}, from_mqtt_proxy{false};
};

class ArrivalBatch {
 public:
  /// A slice marks only its first messages as delivered before, so a redelivered message cannot
  /// follow a fresh one.
  bool takes(const shovel::Incoming& message) const;
  /// Errors: invalid_argument (malformed properties), exhausted (too large for the queue).
  Result<void> add(const shovel::Incoming& message, const ArrivalRules& rules, Millis wall_ms);
  /// Lets the time to live begin now for the messages whose age is unknown.
  void restart_lifetimes(Millis wall_ms);
  /// The slice with the positions from `first` on. Requires: the batch is not empty.
  std::string encode(std::uint64_t first) const;

  std::uint32_t count() const { return count_; }
  std::size_t bytes() const { return records_.size(); }
  std::uint64_t last_tag() const { return last_tag_; }

 private:
  std::string records_;
  std::vector<std::size_t> of_unknown_age_;                ///< offsets in `records_`
  std::vector<broker::ContentsSlice::Returned> returned_;  ///< with positions from 0
  std::uint32_t count_{0}, redelivered_{0};
  std::uint64_t last_tag_{0};
};

}  // namespace warren::migration
