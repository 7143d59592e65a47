#pragma once
// Runs one stream while it has a connection. A round reads old chunks, queries the old numbers,
// stores the result here, and sends outgoing messages. Pure.

#include <memory>
#include <string>
#include <vector>

#include "node/migration/core/part.h"
#include "node/migration/streams/stream_merge.h"

namespace warren::migration {

/// The knowledge about a stream that outlasts a lane.
struct StreamProgress {
  metadata::QueueUid uid{0};
  Counts counts{};
  std::uint64_t outgoing{0};
  Position differs_from{0};
  bool is_behind{false};  ///< the old stream has more messages
  bool has_ended{false};  ///< the stream does not follow, and need not
  bool has_too_many_names{false};
  bool was_shortened{false};  ///< AMQP has not delivered the last copied message again
  Millis checked_at{-1};      ///< the steady time before which everything has moved
  Millis list_at{0};          ///< when the old broker is next asked for all names of the stream
  std::string error{};
  TrackedNames revealed{};  ///< names that the stream has not stored yet
  std::size_t address{0};
  NamedNumbers confirmed{};  ///< see AmqpStream
  NamedNumbers spent_ids{};  ///< see StreamMerge
  EchoNotes echoes{};

  void reveal(NamedNumbers TrackedNames::*kind, std::string_view name);
};

class StreamLane {
 public:
  /// `progress` outlives the lane.
  StreamLane(Context& context, ObjectName name, StreamProgress& progress);

  /// Returns false when the lane has ended. With `yields`, it ends when it has had its turn.
  bool tick(bool yields);

 private:
  /// The facts of a round that count only when its steps are stored.
  struct Round {
    Millis began_at{0};
    bool has_numbers{false}, is_complete{false}, is_busy{false};
    std::vector<Publication> publications{};
  };

  bool rehearses() const { return context_.record.phase == Phase::rehearsing; }
  bool returns() const { return context_.record.phase == Phase::returning; }
  bool has_source() const;
  void store();
  void on_stored(broker::FollowAnswer answer);
  void end_round();
  void begin_round();
  void list_names();
  void on_read(OldChunks read);
  bool must_read_anew(const OldChunks& read);
  void check_length(const OldChunks& read);
  TrackedNames client_names() const;
  void merge(const OldChunks& read, const TrackedNames& numbers);
  void take_numbers(const TrackedNames& numbers);
  void return_offsets(const NamedNumbers& on_old);
  /// `why` is empty unless the lane has failed.
  void end(const std::string& why);

  Context& context_;
  const ObjectName name_;
  StreamProgress& progress_;
  const StreamDialect dialect_;
  const Millis opened_at_;
  StreamMerge merge_;
  std::unique_ptr<OldStream> old_;
  Round round_;
  enum class Reading : std::uint8_t { not_yet, at_last_copied, anew, onwards };
  Reading reading_{Reading::not_yet};
  bool is_waiting_{true}, has_ended_{false}, yields_{false}, has_reached_copy_{false};
  Millis round_at_{0}, numbers_at_{0}, busy_at_{0};
  std::optional<Millis> first_read_at_, echo_missing_since_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
