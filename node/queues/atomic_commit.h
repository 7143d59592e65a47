#pragma once
// One transaction on its way from a client's node to the queues, which takes effect whole or not at
// all. queue/once/README.md describes the steps. Pure. Owner: the broker's thread.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/turn/work_line.h"
#include "node/queues/queue/once/parcel.h"
#include "node/queues/queue/publishing/priority_levels.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Queues;

enum class CommitResult : std::uint8_t {
  stored,       ///< every target has its messages, and the settlements are final
  full,         ///< nothing was committed, because a target has no room
  not_held,     ///< nothing was committed, because a delivery has gone back to its queue
  unavailable,  ///< nothing was committed, because a queue is unavailable
  unknown,      ///< all or nothing was committed
  deleted,      ///< the same, because the anchor was deleted meanwhile
};
constexpr bool is_uncertain(CommitResult result) { return result >= CommitResult::unknown; }

/// The object owns itself from start() until the result is known, so it may outlive its client.
class AtomicCommit final : public std::enable_shared_from_this<AtomicCommit> {
 public:
  struct Links {
    Queues& queues;
    WorkLine& work;
    const Clock& clock;
    std::function<QueueSettings(const metadata::QueueDef&)> settings_for;
    HolderId heir;  ///< a holder that nothing else uses; it also makes the commit's id unique
    Origin node;
    /// Whether a policy lets the queue refuse publishes for lack of discs.
    std::function<bool(const metadata::QueueDef&)> needs_discs;
  };
  using Done = std::function<void(CommitResult)>;

  explicit AtomicCommit(Links links) : links_(std::move(links)) {}

  /// Whether the queue can be an anchor, and so the source of the settled deliveries.
  static bool takes_part(const metadata::QueueDef& def) {
    return def.moves() && def.type != metadata::QueueType::stream;
  }
  /// Whether the queue can be a target. A stream recognises a repeated parcel only with the flag.
  static bool can_receive(const TransferHost& host, const metadata::QueueDef& def) {
    return takes_part(def) || (def.moves() && host.has_lasting_transfers());
  }

  /// `block` has one record. `targets` is not empty.
  void add(BlockRef block, std::span<const metadata::QueueUid> targets);
  void settle(const std::shared_ptr<QueueEndpoint>& source,
              std::vector<CommitSettlement> settlements, bool is_by_operator = false);
  /// Declares that the messages are the settled deliveries, in the same order. A delivery then
  /// returns to its queue if the only target of its message is deleted, and the result is
  /// `unknown`. The commit of an operator is always a move.
  void declare_move() { is_move_ = true; }
  /// Declares that no target may hold the others up. None is asked for room, any queue can be one,
  /// and the result is `stored` while parts still wait in the anchor for a full or unavailable one.
  /// It is `full` if too many do. Requires: the feature flag lasting_transfers, and no move.
  void let_parts_wait() { do_parts_wait_ = true; }
  bool do_parts_wait() const { return do_parts_wait_; }
  /// As PublishBatch::order_guard and traits. Only a commit without settlements has a guard.
  void set_publisher(std::shared_ptr<OrderGuard> guard, PublisherTraits traits) {
    guard_ = std::move(guard);
    traits_ = traits;
  }
  bool empty() const { return messages_.empty() && settlements_.empty(); }
  /// Whether the commit settles nothing, and has only streams as targets.
  bool lacks_anchor() const;
  /// Whether the guard protects the order in some target.
  bool is_order_protected() const { return protected_target() != 0; }

  /// `done` may be called at once, or from within a queue, which it must not call.
  /// Requires: !empty() and !lacks_anchor().
  void start(Done done);
  /// The client is leaving, and its holders are about to be released. The commit keeps its
  /// deliveries until it has ended. `done` is not called any more.
  void hand_over();

 private:
  class Receipt;
  struct Load {
    std::uint64_t count{0}, body_bytes{0};
    std::size_t largest_record{0};
  };

  /// Null if the queue is deleted.
  std::shared_ptr<QueueEndpoint> find_queue(metadata::QueueUid uid) const;
  metadata::QueueUid protected_target() const;
  /// Null if all targets are gone, or are streams.
  std::shared_ptr<QueueEndpoint> choose_anchor() const;
  /// The end of the messages that the next piece holds.
  std::size_t end_of_piece() const;
  void note_origins();
  void sort_by_level();
  void ask_for_room();
  void on_room(const LeaderReply& reply);
  void send_whole(QueueEndpoint& target);
  void send_piece();
  std::vector<CommitSettlement> take_settlements();
  void send(QueueEndpoint& queue, BlockRef block, std::span<const RecordRef> records,
            PublishTerms terms);
  void on_answer(const PublishBatch& batch);
  void later(void (AtomicCommit::*step)());
  void finish(CommitResult result);
  void release_heir();

  const Links links_;
  std::vector<RoutedMessage> messages_;
  std::map<metadata::QueueUid, Load> targets_;
  std::weak_ptr<QueueEndpoint> source_;  // The queues own the batches that own this object.
  std::vector<CommitSettlement> settlements_;
  std::shared_ptr<OrderGuard> guard_;
  PublisherTraits traits_;
  std::weak_ptr<QueueEndpoint> anchor_;
  metadata::QueueUid anchor_uid_{0};
  Done done_;
  /// How far the pieces have come.
  struct Sent {
    std::uint32_t pieces{0};
    std::size_t messages{0}, settlements{0}, positions{0};
  } sent_;
  std::optional<PriorityLevels> levels_;  ///< by which the messages are sorted
  std::size_t unanswered_rooms_{0};
  CommitResult room_{CommitResult::stored};
  bool is_by_operator_{false}, is_move_{false}, do_parts_wait_{false};
  bool has_sent_decision_{false}, is_handed_over_{false}, has_ended_{false};
};

}  // namespace warren::broker
