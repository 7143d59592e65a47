#pragma once
// Carries out StoreOffset, and keeps the latest offset of each reference until its stream has
// stored it or the wait for an outage has ended.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

/// Owner: Queries. An offset that waits is charged to the client as one waiting request.
class PendingOffsets {
 public:
  explicit PendingOffsets(Context& context) : context_(context) {}
  ~PendingOffsets();
  PendingOffsets(const PendingOffsets&) = delete;
  PendingOffsets& operator=(const PendingOffsets&) = delete;

  void store(const Stream& stream, std::string_view reference, std::uint64_t offset,
             Millis arrived_steady_ms);
  /// Sends the offsets that wait for the answer to an earlier one of their reference.
  void send_held();
  /// Fails if the stream has refused the last answered offset of the reference, which still waits.
  Result<void> check_stored(const Stream& stream, const std::string& reference) const;
  /// The number of offsets that are on their way to a stream.
  std::size_t unanswered() const { return unanswered_; }
  /// StoreOffset has no response, so only the log can tell.
  void warn_of_loss(std::string_view stream, std::string_view reason) const;

 private:
  /// An entry exists while an answer or a repetition is outstanding.
  struct Latest {
    Stream stream;
    std::uint64_t offset{0};
    Millis arrived_ms{0};  ///< wall time
    std::size_t unanswered{0};
    bool is_refused{false}, awaits_repeat{false};
    bool is_held{false};        ///< not sent yet, because an earlier one is unanswered
    bool may_be_stored{false};  ///< in spite of a refusal
    bool is_replaced{false};    ///< since the repetition was scheduled, so its wait begins anew
  };
  using Table = std::map<std::pair<metadata::QueueUid, std::string>, Latest>;

  std::uint64_t arrival_for_leader(const Latest& latest) const;
  void note_leader_clock(const StreamFacts& facts);
  bool is_passed(Table::const_iterator entry, const StreamFacts& facts) const;
  void send(Table::iterator entry, broker::Attempt attempt);
  void send_unless_passed(Table::iterator entry, broker::Attempt attempt);
  void on_answer(Table::iterator entry, bool stored, broker::Attempt attempt);
  void wait_or_drop(Table::iterator entry, const Error& error, broker::Attempt attempt);
  void repeat(Table::iterator entry, broker::Attempt attempt);

  Context& context_;
  Table latest_;
  std::size_t unanswered_{0};
  bool may_hold_some_{false};
  Millis last_arrived_ms_{0};
  Millis clock_lag_ms_{0};  ///< the most by which this node's clock was found behind a leader's
  bool has_warned_{false};  ///< only the first loss in a row is logged
};

}  // namespace warren::stream_protocol
