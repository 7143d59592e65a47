#pragma once
// This node's queues and the clients of one peer: takes the peer's operations, and answers.
// Owner: Pipes.

#include "node/queues/pipe/consumer_charges.h"
#include "node/queues/pipe/ended_queues.h"
#include "node/queues/pipe/host.h"
#include "node/queues/pipe/link.h"
#include "node/queues/pipe/parked_bytes.h"
#include "node/queues/pipe/refusal_log.h"
#include "node/queues/pipe/shared_records.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace warren::broker::pipe {

class HomeSide;

/// A consumer on the peer: deliveries go into the link while its window has room.
class HomeConsumer final : public ConsumerSink {
 public:
  HomeConsumer(HomeSide& side, metadata::QueueUid uid, HolderId holder, std::size_t window, std::uint64_t request)
      : side_(side), uid_(uid), holder_(holder), request_(request), room_(window) {}
  bool can_take() const override;
  std::uint64_t room() const override { return granted_.deliveries - std::min(granted_.deliveries, delivered_); }
  bool has_memory_for(std::size_t bytes, const Block* block) override;
  void deliver(const Delivery& delivery) noexcept override;
  void cancelled() override;
  void activated() override;
  void deactivated() override;
  void on_notice(std::string_view notice) override;
  void on_role(RoleNotice notice) override;
  void starts_at(Position position) override { begin_ = position; }
  Position begin() const { return begin_; }  ///< of a stream's consumer; 0 = it is not told
  metadata::QueueUid uid() const { return uid_; }
  std::uint64_t request() const { return request_; }  ///< the one that has subscribed it
  void set_grant(const Grant& grant);
  /// The client's node has memory for a message of this size. 0 only ends the wait for a permit.
  void permit(std::size_t bytes);
  /// Call periodically. Returns true if a permit has lapsed, because no message has used it since the last call.
  bool drop_unused_permit();
  bool has_permit() const { return permit_ != 0; }
  /// Its next message may enter a full link, if it is small.
  void allow_small_message() { may_pass_full_link_ = true; }

  std::optional<ConsumerCharges::Charge> charge;

 private:
  HomeSide& side_;
  metadata::QueueUid uid_;
  HolderId holder_;  ///< as the peer names it
  std::uint64_t request_;
  std::size_t room_;
  std::uint64_t delivered_{0}, delivered_bytes_{0};
  Grant granted_;
  Position begin_{0};
  std::size_t permit_{0};
  bool awaits_permit_{false}, is_permit_old_{false};
  bool may_pass_full_link_{false};
};

/// What one channel of the peer published in one turn, on its way into queues of this node.
class HomeBatch final : public Publisher {
 public:
  HomeBatch(HomeSide& side, std::uint64_t id, BlockRef block);
  void on_settled(PublishBatch& batch) override;
  PublishBatch& batch() { return *batch_; }
  ~HomeBatch() override { batch_->abandon(); }

 private:
  HomeSide& side_;
  std::uint64_t id_;
  PublishBatchRef batch_;
};

/// Invariants: 1. a block is taken once per incarnation of the peer, in order of ids; 2. an answer is
/// told again for a block that is sent again; 3. after the end of a session nothing is held for it.
class HomeSide {
 public:
  HomeSide(MemberId peer, Link& link, PipeHost& host, const PipeOptions& options, const EndedQueues& ended)
      : peer_(peer), link_(link), host_(host), options_(options), ended_(ended) {}

  /// False when the bytes are no operation that a home node can read. An operation that it reads and refuses fails alone.
  bool on_op(Op op, In& in);
  void note_refusal(std::string_view operation) { refusal_log_.note(host_, peer_, operation); }
  /// Before the first operation of a message; `records` as in LinkMessage.
  void begin_message(BlockRef records) { records_apart_ = std::move(records); }
  /// Behind the last operation of a message.
  void end_message() {
    finish_batch();
    last_block_ = {};
  }
  /// `slot`: never used before by this node.
  void on_open(std::uint64_t slot);
  void on_loss(Loss loss);
  /// A queue that lives here has come.
  void queue_appeared(metadata::QueueUid uid);
  void queue_deleted(metadata::QueueUid uid) { used_.erase(uid); }
  void tick(Millis now);
  /// Writes the answers of this turn.
  void end_turn();

  /// This node leads the queue from now on, and wants to know what the peer's clients hold.
  void tell_leads(metadata::QueueUid uid, std::uint64_t term);
  /// The peer's publishes and consumers may come.
  void tell_serves(metadata::QueueUid uid, std::uint64_t term);
  void tell_fault(metadata::QueueUid uid, const FaultNotice& notice);

  /// The answer of Op::reply_known.
  void answer_known(std::uint64_t request, bool known) {
    answer(request, known ? QueueError::none : QueueError::gone);
  }

  // ---- for HomeConsumer and HomeBatch
  /// False while too much is on its way to the peer; the consumer is resumed when it is not.
  bool link_has_room(HolderId holder);
  void write_delivery(metadata::QueueUid uid, HolderId holder, const Delivery& delivery);
  /// The window of each consumer while the peer is short of memory; otherwise 0.
  std::size_t allowance() const { return peer_memory_.limits.allowance; }
  void write_wants(HolderId holder, std::size_t bytes);
  void write_cancelled(HolderId holder);
  void write_role(HolderId holder, RoleNotice notice);
  void write_notice(HolderId holder, std::string_view notice);
  void write_active(HolderId holder, bool active);
  void settled(std::uint64_t id, PublishBatch& batch);

 private:
  using Work = std::function<void(const std::shared_ptr<ServedQueue>&)>;
  struct Parked {
    Work work;
    Millis until;
    std::size_t bytes;
    bool awaits_promotion{false};
  };

  Out op(Op op);
  /// Does it with the queue, or waits for the queue to become known here; with null when it never does.
  void with_queue(metadata::QueueUid uid, std::size_t bytes, Work work, bool awaits_promotion = false);
  /// The same; nothing happens once the session has ended.
  void in_session(metadata::QueueUid uid, Work work);
  HolderId mapped(HolderId holder) const { return base_ | holder; }
  bool take_holder(In& in, HolderId& holder) const;
  void finish_batch();
  bool on_block(In& in, bool same);
  bool on_publish(In& in, Op op);
  bool on_report(In& in);
  /// Why there is no queue of that uid here.
  QueueError missing(metadata::QueueUid uid) const {
    return host_.local_queues().led_elsewhere(uid) ? QueueError::home_down : QueueError::gone;
  }
  /// Whether the uid names a subscription of this node that is gone or about to go. `queue` is null if there is none.
  bool has_ended(metadata::QueueUid uid, const ServedQueue* queue) const;
  bool on_subscribe(In& in);
  bool on_grant(In& in);
  bool on_request(In& in);
  bool on_delivery_limits(In& in);
  void resume(HolderId holder, const HomeConsumer& consumer);
  void resume_starved();
  void review_limits();
  void drop_unused_permits();
  bool on_get(In& in);
  bool on_settle(In& in, bool with_headers);
  bool on_ask(In& in, Op op);
  void answer_depth(std::uint64_t request, metadata::QueueUid uid);
  void end_queue(std::uint64_t request, metadata::QueueUid uid, Question question, const Requester& requester);
  void answer(std::uint64_t request, QueueError error, std::string_view value = {}, const Delivery* with = nullptr,
              metadata::QueueUid uid = 0);
  void forget_sent_records();
  void forget_publisher();
  void announce_some();
  void tell_reasons();

  static constexpr unsigned kHolderBits = std::countr_zero(kHoldersPerSession);

  MemberId peer_;
  Link& link_;
  PipeHost& host_;
  const PipeOptions& options_;
  const EndedQueues& ended_;

  // of the session
  std::uint64_t session_{0};
  HolderId base_{0};
  std::set<metadata::QueueUid> used_;
  struct PeerMemory {
    DeliveryLimits limits;
    std::size_t link_window;  ///< the least that the two nodes allow
    std::set<HolderId> permitted;
    SentRecords records;
    ConsumerCharges charges;
  } peer_memory_{{}, options_.link_window, {}, {}, {}};
  std::map<HolderId, std::unique_ptr<HomeConsumer>> consumers_;
  struct Starved {
    std::set<HolderId> holders;  ///< found no room in the link
    Millis relief_due{0};
    HolderId relieved_last{0};
  };
  Starved starved_;
  struct Announcing {
    metadata::QueueUid told{0};  ///< the peer has been told of the queues led here up to this one
    std::uint64_t frame{0};      ///< the frame with the last of them
  };
  std::optional<Announcing> announcing_;

  // of the peer's incarnation
  std::uint64_t incarnation_{0};
  std::uint64_t last_id_{0};
  std::map<std::uint64_t, std::unique_ptr<HomeBatch>> pending_;
  struct Refused {
    std::vector<std::uint32_t> numbers;
    std::vector<Refusal> reasons;
  };
  std::map<std::uint64_t, Refused> refusals_;                     ///< told, perhaps not heard
  std::vector<std::uint64_t> answers_;                            ///< to be told
  std::set<std::uint64_t> lost_;   ///< told, perhaps not heard: the queue had another leader by then
  HomeBatch* open_{nullptr};       ///< the block under way
  std::uint64_t repeated_{0};      ///< id of the block under way, that came before
  struct LastBlock {
    std::optional<std::string_view> bytes;  ///< in the message that is being read
    BlockRef block;                         ///< their copy, once a batch has needed it
  } last_block_;
  BlockRef records_apart_;  ///< of the block that begins the message, if the link has received them so

  std::map<metadata::QueueUid, std::deque<Parked>> parked_;
  ParkedBytes parked_bytes_{host_, options_.parked_bytes};
  RefusalLog refusal_log_;
};

}  // namespace warren::broker::pipe
