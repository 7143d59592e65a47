#pragma once
// The consumers that this node's clients have on one queue, and the reports with which they move to
// the next leader or session. Pure. Owner: a QueueProxy.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/queues/handover/client_consumer.h"
#include "node/queues/handover/pending_settlements.h"
#include "node/queues/handover/queue_proxy.h"

namespace warren::broker {

class ClientConsumers {
 public:
  explicit ClientConsumers(QueueProxy& proxy) : proxy_(proxy), host_(proxy.proxy_host_) {}

  bool empty() const { return all_.empty(); }
  const std::map<HolderId, ClientConsumer>& all() const { return all_; }
  ClientConsumer* find(HolderId holder);
  /// The consumer begins detached.
  ClientConsumer& add(ConsumerSpec spec, ConsumerSink& sink, ClientConsumer::OnAnswer done);
  /// Requires: the leader serves.
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done);
  void release(HolderId holder);
  void hand_over(HolderId holder, const HandOver& request);
  /// Returns whether a leader may have ignored a settlement since the previous call.
  bool take_doubt() { return std::exchange(is_in_doubt_, false); }

  // ---- changes of leader, in this order
  /// Call before the way changes to `next`. Returns true if the consumers stay on the current way
  /// until its last deliveries have arrived.
  bool begin_drain(const LeaderWay& next);
  void on_leader_lost();
  /// Takes the consumers off the queue that this node has led.
  void withdraw_all();
  void report(Attachment& attachment);
  void on_served();

  /// See ClientConsumer::answer_in_outage.
  void answer_subscriptions(bool may_wait);
  /// Ends all subscriptions while there is no leader. The clients keep what they hold.
  void cancel_all();
  /// See ClientConsumer::dismiss.
  void dismiss_all();
  /// The next leader is not told that the queue has had a consumer here.
  void forget_former() { had_consumer_ = false; }
  /// See ClientConsumer::flush_buffer.
  void flush_buffers();
  /// Also forgets the deliveries and settlements, because the queue or its process has ended.
  void abandon(QueueError why);
  /// Whether the consumers of a deleted queue need abandon_some() instead.
  bool are_many() const;
  /// Does a slice of withdraw_all() and abandon(). Returns true if consumers are left.
  /// Requires: the queue is deleted.
  bool abandon_some();

  void pump();
  /// Returns false if no further tick is needed.
  bool tick();

 private:
  friend class ClientConsumer;

  using LeaderCall = std::function<void(QueueEndpoint&)>;

  bool is_stream() const { return proxy_.def_->type == metadata::QueueType::stream; }
  /// Whether the deliveries that arrive are known to belong to this node.
  bool has_rights() { return proxy_.serving_ && !may_have_lapsed(); }
  bool may_have_lapsed() { return rights_.checked != lapses(); }
  /// Counts the pauses and silences in which the grace may have ended.
  std::uint64_t lapses() {
    if (rights_.judged != interruptions_.count()) judge_interruptions();
    return rights_.lapses;
  }
  void judge_interruptions();
  Millis grace_ms() const { return host_.consumer_grace_ms(proxy_.def()); }
  bool answers(const pipe::RemoteQueue& way) const {
    return !host_.is_silent(way.link().peer().value);
  }
  void check_rights();
  ClientConsumer& consumer_of(HolderId holder);
  void drop_if_idle(HolderId holder);
  /// Calls `visit` for each consumer that still exists when its turn comes.
  template <class F>
  void each(const F& visit);
  void withdraw(HolderId holder);
  /// Without a leader the call is dropped, because the next report has its result.
  void tell_leader(LeaderCall call);
  void send_settlement(HolderId holder, std::span<const Position> positions, Settle how,
                       std::string_view headers);
  void remember(const Held& held, Settle how, const PendingReturns::Headers& headers) {
    const std::size_t before = settlements_.weight();
    settlements_.add(held, how, headers);
    note_remembered(before);
  }
  void note_remembered(std::size_t weight_before);
  void ask_for_confirmation();
  void forget_confirmed();
  Millis drain_period_ms() const;
  void renew_drain(Millis now);
  void send_further_report(std::vector<Holding> holdings = {});
  void note_drained();
  bool has_gets_of(std::uint64_t epoch) const;
  void end_drain(bool resubscribes = false);
  void report_waiting(Attachment& attachment);
  void send_last_report();
  void resubscribe();
  void want_pump(HolderId holder);
  void want_pump_at(HolderId holder, Millis at);

  QueueProxy& proxy_;
  ProxyHost& host_;
  std::map<HolderId, ClientConsumer> all_;
  std::multiset<std::pair<std::uint64_t, HolderId>> gets_;  ///< unanswered, with their epochs
  std::vector<HolderId> due_;
  std::set<std::pair<Millis, HolderId>> timers_;  ///< holder 0 stands for the drain
  std::vector<LeaderCall> deferred_;              ///< made between a report and the leader's answer

  PendingSettlements settlements_;
  Position inherited_below_{0};  ///< clients may hold such deliveries of a former leader or session

  std::shared_ptr<pipe::RemoteQueue> former_;  ///< the way that is being drained
  struct Drain {
    Millis until{0};  ///< the new leader surely waits so long
    Millis renew_at{0};
    std::uint64_t epoch{0};  ///< in which the former leader served
    bool is_complete{false};
    bool has_probe{false};  ///< the former leader has been asked a question
  } drain_;
  std::optional<Millis> detached_since_;
  const Interruptions& interruptions_{host_.interruptions()};
  struct Rights {
    std::uint64_t judged;  ///< so many interruptions
    std::uint64_t lapses{0};
    std::uint64_t checked{0};  ///< the leader has answered after so many lapses
    bool is_checking{false};
  } rights_{interruptions_.count()};

  bool awaits_confirmation_{false};
  bool owes_report_{false};   ///< the leader has been told of a drain
  bool keeps_buffers_{true};  ///< no leader can have given the buffered messages away
  bool is_in_doubt_{false};
  bool had_consumer_{false};
};

}  // namespace warren::broker
