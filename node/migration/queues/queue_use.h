#pragma once
// How clients use one queue on both brokers, and in which direction its messages should move. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "node/migration/core/amqp_link.h"
#include "node/migration/core/part.h"

namespace warren::migration {

/// The answer of one broker to a passive declaration.
struct Sample {
  Millis asked_at{0};  ///< 0 = none yet
  bool exists{false};
  std::uint32_t ready{0}, consumers{0};
  std::string error{};  ///< set if the broker could not tell
};

class QueueUse {
 public:
  QueueUse(Context& context, ObjectName name) : context_(context), name_(std::move(name)) {}

  /// Requires: the sample's consumers do not include the lane.
  void observe(Side side, Sample sample);
  /// The consumer of a broken lane may still be counted on this side.
  void doubt_consumers(Side side);

  const ObjectName& name() const { return name_; }
  const Sample& sample(Side side) const { return side == Side::old ? old_ : here_; }
  const metadata::QueueDef* definition() const;
  const OldQueue* statistics() const;
  std::uint64_t average_bytes() const;
  bool has_had_consumers() const { return has_had_consumers_; }
  bool has_had_exclusive_consumer() const { return has_had_exclusive_consumer_; }
  bool is_single_active() const { return settings_.single_active; }
  bool is_auto_delete() const;
  bool is_polled_on_old() const;

  /// The side that must be empty when the migration ends.
  Side emptied_side() const;
  /// Whether a gradual migration keeps the queue on the old broker.
  bool stays_on_old() const;
  /// The side from which messages should move now.
  std::optional<Side> wanted_origin() const;
  bool is_full(Side side) const;
  bool waits_for_alarm() const;
  QueueLimits limits_on(Side side) const;
  std::optional<StricterLimit> limit_of_target(Side from) const;

 private:
  void note_old_use();
  void note_use_here();
  bool doubts_old_consumers() const;
  bool doubts_consumer_here() const;

  Context& context_;
  const ObjectName name_;
  Sample old_, here_;
  broker::QueueSettings settings_;
  Millis consumed_on_old_at_{0}, polled_on_old_at_{0};
  std::optional<std::uint64_t> old_gets_;
  unsigned polls_seen_{0};  ///< rises of `old_gets_` without a long pause
  bool has_had_consumers_{false}, has_had_exclusive_consumer_{false};
  Millis doubt_on_old_until_{0}, doubt_here_until_{0};
};

}  // namespace warren::migration
