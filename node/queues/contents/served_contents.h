#pragma once
// The messages of a queue as the node that serves it sees them. This is the only view of a queue in
// the journal of the first release, and of transient messages that a lone node does not log.

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "node/queues/contents/contents_source.h"
#include "node/queues/queue/large_records.h"

namespace warren::broker {

class Queue;

/// The dead letters that a deletion of the queue would take along.
struct OwedLetters {
  std::uint64_t settlements{0};  ///< that wait, and may add letters; a takeover counts as one
  std::uint64_t may_be_due{0};   ///< the ready messages, if some may be expired or beyond the limit
  bool is_behind{false};         ///< no pump has removed all such messages since they were doubted
  std::optional<Range> span{};   ///< as DeadLetterSender::pending_span()
  std::uint64_t dying{0};        ///< as DeadLetterSender::count()
  std::uint64_t sent{0};         ///< since this node serves the queue
};

/// Owner: the queue's thread.
class ServedContents final : public ContentsSource {
 public:
  /// `fetch` reads an entry of the queue's log. With `only_durable`, the messages that a restart
  /// could take back are left out, because their positions would be given to other messages.
  /// Requires: can_read(queue).
  ServedContents(Queue& queue, FetchEntry fetch, bool only_durable);

  /// False while the queue is being taken over, and after its end.
  static bool can_read(const Queue& queue);
  /// Whether the queue is deleted, or another member leads it.
  static bool has_ended(const Queue& queue);
  /// False while another member may lead the queue, and have other messages and consumers.
  static bool is_current(const Queue& queue);
  /// Whether a replicated queue may hold messages that are not in its log.
  static bool has_unlogged(const Queue& queue);
  /// Whether the queue keeps dead letters that have failed to arrive and wait for another attempt.
  static bool has_refused_dead_letters(Queue& queue);
  static OwedLetters owed_letters(Queue& queue);
  /// The commits that were decided below `end`, and have not reached all their targets. Those that
  /// a target has refused count only `with_refused`.
  static std::uint64_t owed_commits(Queue& queue, Position end, bool with_refused);
  /// As QueueLifetime::owes_messages. A queue that is being taken over may owe some.
  static bool owes_messages(Queue& queue);
  /// Logs that a replicated queue anchors no more commits, and that its next leader must delete it.
  /// `done` gets true when that record is committed. It may run inside a call of the queue.
  static void seal(Queue& queue, std::function<void(bool is_sealed)> done);
  /// Sets OwedLetters::is_behind. A pump must follow.
  static void doubt_departures(Queue& queue);
  /// The number of dead letters that would not go on without their queue.
  static std::uint64_t unsent_letters(Queue& queue);
  /// Has the queue pumped in the next turn.
  static void wake(Queue& queue);
  /// A number that changes with the durable state of a queue in the journal.
  static std::uint64_t journal_version(const Queue& queue);
  /// Returns the message at the first position, which is valid until the queue is called again. If
  /// it is not in memory, returns an empty view and begins to read it and the following ones.
  /// Requires: the first message is ready; free_bodies() follows.
  static MessageView open_first(Queue& queue, std::span<const Position> positions);
  /// Drops these messages from memory, as far as they can be read again.
  static void free_bodies(Queue& queue, std::span<const Position> positions);

  ContentsSummary summary() override;
  Range live_from(Position from) override;
  Position last_live_below(Position end) override;
  Result<StoredRun> run_of(Position p, LogIndex previous) override;
  const Returned& returned() override;
  const ReceivedTransfers* received() override;

 private:
  const std::vector<Range>& live_in(std::uint64_t run_id);
  void request_pages(std::uint64_t run_id);

  Queue& queue_;
  const FetchEntry fetch_;
  const bool only_durable_;
  std::uint64_t listed_{~std::uint64_t{0}};  ///< the run that `live_` belongs to
  std::vector<Range> live_;                  ///< ascending
};

}  // namespace warren::broker
