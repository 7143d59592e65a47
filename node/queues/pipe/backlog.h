#pragma once
// Keeps the publishes that are confirmed while a peer is away, and sends them in slices if the same
// process returns. It remembers the subscriptions whose messages did not fit. Owner: Pipes.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <vector>

#include "node/queues/pipe/publish_part.h"

namespace warren::broker::pipe {

/// The key of a notice whose number is the uid of a subscription of the receiver. That queue has
/// missed confirmed messages, so the receiver deletes it, which ends its consumers.
inline constexpr const char* kGapNotice = "g";

/// Whether the queue has only the QoS 0 subscriptions of an MQTT session, to which nothing is owed.
bool tolerates_gaps(const metadata::QueueDef& def);

/// Invariant: a publish that was taken for a subscription is sent to the same process, or that
/// process is told of the gap, unless the queue is deleted first.
class Backlog {
 public:
  struct Entry {
    std::uint64_t id;  ///< of the block; the home node takes each id once
    BlockRef block;
    std::uint32_t count;  ///< the records of the batch
    PublishPart part;
  };

  Backlog(const PipeHost& host, std::size_t bytes_max) : host_(host), bytes_max_(bytes_max) {}

  /// Whether publishes to such a queue are confirmed while the peer is away.
  bool confirms(Lifespan lifespan) const;
  /// Takes a publish that has not been sent.
  void add(Entry entry);
  /// Takes a publish that was sent and has no answer. The publishers' window bounds these.
  void add_sent(Entry entry);
  /// Drops the queue's publishes, also later ones, until its node has been told of the gap.
  void note_gap(metadata::QueueUid uid);
  void on_queue_deleted(metadata::QueueUid uid);
  /// Frees the publishes, because the peer's process has ended.
  void on_peer_ended();
  /// Further publishes are for the peer's next process, if one has ended.
  void revoke_end();
  /// Drops everything if the session is with another process than the last one.
  void on_session(std::uint64_t incarnation);

  /// Whether add() has left something to send. New publishes must then go behind it.
  bool is_pending() const { return !queues_with_entries_.empty() || !gaps_.empty(); }
  bool has_entries_for(metadata::QueueUid uid) const { return queues_with_entries_.contains(uid); }
  /// Returns the entries of add_sent(). They must be sent before any block with a new id.
  std::deque<Entry> take_sent();
  /// Returns the next entries of add(). A slice grows with the entries that were added since the
  /// last one, so that the replay overtakes the publishers.
  std::vector<Entry> take_slice();
  std::vector<metadata::QueueUid> take_some_gaps();

 private:
  /// Returns false if the entry does not fit.
  bool keep(Entry entry);
  std::deque<Entry> take_kept();
  void clear_entries();
  void count_memory();

  const PipeHost& host_;
  const std::size_t bytes_max_;
  std::uint64_t peer_incarnation_{0};
  bool has_ended_{false}, is_replaying_{false};
  std::deque<Entry> sent_;
  std::deque<Entry> kept_;
  std::size_t kept_bytes_{0};
  MemoryCharge charge_;  ///< of `kept_`, and of `replay_` until that is sent
  std::size_t replay_bytes_{0};
  std::set<metadata::QueueUid> kept_queues_;  ///< `kept_` is freed when the last of them is deleted
  std::deque<Entry> replay_;                  ///< older than those in `kept_`
  std::set<metadata::QueueUid> queues_with_entries_, queues_with_sent_, gaps_;
  BlockRef last_source_, last_copy_;  ///< The subscribers of one block share its compact copy.
  std::size_t added_entries_{0}, added_bytes_{0};  ///< since the last slice
};

}  // namespace warren::broker::pipe
