#pragma once
// The way from this node's clients to a stream that another node leads. It serves readers from this
// node's copy while that is fit, and passes everything else on to the leader. Owner: the stream's
// GroupQueue, for one term. Pure.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "node/queues/stream/copy_readers.h"
#include "node/queues/stream/place_loans.h"
#include "node/queues/stream/stream_routes.h"

namespace warren::broker {

/// Invariants: 1. every reader is subscribed at the leader; 2. only the side that has a reader's
/// place delivers to it, and the place travels behind the deliveries of that side.
class StreamRoute final : public QueueEndpoint, public std::enable_shared_from_this<StreamRoute> {
 public:
  /// Requires: `leader` has let go of its consumers before this object ends.
  StreamRoute(StreamRoutes& routes, std::shared_ptr<QueueEndpoint> leader, std::uint64_t term)
      : routes_(routes), leader_(std::move(leader)), term_(term) {}

  /// Counts the deliveries of former leaders towards the prefetch of their readers.
  void inherit(std::span<const Holding> holdings);
  void pump();
  void on_timer(Millis now);

  // ---- QueueEndpoint
  void subscribe(ConsumerSpec spec, ConsumerSink& sink,
                 std::function<void(QueueError)> done) override;
  void unsubscribe(HolderId holder, std::function<void()> done) override;
  void resume(HolderId holder) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override {
    leader_->get(holder, no_ack, std::move(done));
  }
  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override;
  void settle(HolderId holder, std::span<const Position> positions, Settle how,
              std::string_view headers = {}) override;
  void release(HolderId holder) override;
  const metadata::QueueDef& def() const override { return leader_->def(); }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override {
    leader_->publish(batch, records);
  }
  void purge(const PendingRequest& request,
             std::function<void(Asked<std::uint64_t>)> done) override {
    leader_->purge(request, std::move(done));
  }
  void ask_settled(std::function<void(Asked<bool>)> done) override {
    leader_->ask_settled(std::move(done));
  }
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override {
    leader_->ask_depth(std::move(done));
  }
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override {
    leader_->ask_stats(std::move(done));
  }
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override {
    leader_->ask_consumers(std::move(done));
  }
  void touched() override { leader_->touched(); }
  void set_paused(bool paused) override { leader_->set_paused(paused); }

 private:
  enum class Stage : std::uint8_t {
    detached,  ///< it has not subscribed yet, or is leaving
    at_leader,
    requested,  ///< the leader serves it, and has been asked for its place
    arrived,    ///< its place is here, and waits for reconcile_some()
    local,
  };
  /// Takes the leader's deliveries and notices for one reader.
  struct Subscription final : ConsumerSink {
    Subscription(StreamRoute& owner, HolderId id) : route(owner), holder(id) {}
    bool can_take() const override { return stage == Stage::local || client->can_take(); }
    std::uint64_t room() const override;
    bool has_memory_for(std::size_t bytes, const Block* block) override {
      return client->has_memory_for(bytes, block);
    }
    void deliver(const Delivery& delivery) override;
    std::size_t buffered_bytes() const override { return client->buffered_bytes(); }
    void on_notice(std::string_view bytes) override;
    void cancelled() override;
    void starts_at(Position position) override { client->starts_at(position); }

    StreamRoute& route;
    const HolderId holder;
    ConsumerSink* client{nullptr};
    Stage stage{Stage::detached};
    StreamReader reader;  ///< CopyReaders has it during the stage `local`
    std::pair<LoanedPlace, std::uint64_t> reported;  ///< with the unacknowledged deliveries
  };

  Millis now() const { return routes_.links().clock.steady_ms(); }
  Subscription* find(HolderId holder);
  const StreamReader& reader_of(const Subscription& subscription) const;
  void on_notice(Subscription& subscription, const LoanNotice& notice);
  bool open_copy();
  void request_place(Subscription& subscription);
  void reconcile_some();
  void adopt(Subscription& subscription);
  void report(Subscription& subscription, LoanReport::Kind kind,
              std::span<const Position> held = {});
  void report_if_moved(Subscription& subscription);
  void withdraw(Subscription& subscription);
  void give_back(Subscription& subscription);
  void fall_back();
  void forget(HolderId holder);
  void check();
  void want_pump();
  void want_check();

  StreamRoutes& routes_;
  const std::shared_ptr<QueueEndpoint> leader_;
  const std::uint64_t term_;
  std::map<HolderId, Subscription> subscriptions_;
  std::deque<HolderId> due_;          ///< for reconcile_some()
  std::multiset<HolderId> draining_;  ///< the leader waits for these to reach the end
  QueueCounters unreported_;
  std::shared_ptr<CopyReaders> copy_;  ///< null while the leader serves all readers
  Position known_end_{0};              ///< the leader has committed the messages before it
  Position due_end_{0};                ///< known_end_ at the last check
  Millis check_at_{0}, refill_at_{0};  ///< 0 if that timer is not set
  Millis report_at_{0};
  Millis retry_at_{0}, retry_pause_{0};
  bool is_pump_wanted_{false}, is_recalled_{false};
  bool has_moved_{false};  ///< the readers have had a turn since the last reports
};

}  // namespace warren::broker
