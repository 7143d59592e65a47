#pragma once
// The consumers of a queue and whose turn it is. Owned by a queue's Dispatcher.

#include "base/lazy_container.h"
#include "node/queues/queue/delivery/consumer_nodes.h"
#include "node/queues/queue/held.h"
#include "node/queues/queue/queue_api.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace warren::broker {

struct Consumer;

/// Who holds deliveries: a consumer, or a channel that used basic.get. Outlives its consumer while
/// anything is unsettled.
struct Holder {
  HolderId id{};
  HeldRing held;
  Consumer* consumer{nullptr};
  Millis idle_since{0};  ///< the steady time since which it has held messages and settled none
  std::uint64_t connection{0};  ///< that of its consumer, also after a cancellation
  bool is_interrupted{false};   ///< see QueueEndpoint::note_interruption

  void hold(const Held& message, Millis now) {
    if (held.empty()) idle_since = now;
    held.add(message);
  }
};

struct Consumer {
  ConsumerSpec spec;
  ConsumerSink* sink{nullptr};
  Holder* holder{nullptr};
  bool listed{false};        ///< in the round: can be served, as far as we know
  bool waiting{false};       ///< another one is the single active consumer
  bool outranked{false};     ///< it is active, and has to make way for a waiting one
  std::uint32_t load{0};     ///< that of its round, while it is listed
  Consumer* next{nullptr};   ///< in its round
  Consumer* prev{nullptr};
  std::uint64_t number{0};   ///< rises in the order of subscription, from 1

  bool has_credit() const {
    return spec.no_ack || spec.prefetch == 0 || holder->held.size() < spec.prefetch;
  }
};

struct BySubscription {
  using is_transparent = void;
  static std::uint64_t key(std::uint64_t number) { return number; }
  static std::uint64_t key(const std::unique_ptr<Consumer>& consumer) { return consumer->number; }
  bool operator()(const auto& a, const auto& b) const { return key(a) < key(b); }
};
using ConsumerSet = std::set<std::unique_ptr<Consumer>, BySubscription>;

/// Invariants: 1. a listed consumer has credit and is not waiting; 2. with single active, at most
/// one consumer does not wait, and nobody while the former leader's is expected; 3. no round is empty, and they ascend by rank.
class Consumers {
 public:
  class RoomListener {
   public:
    /// The consumer has subscribed, settled or resumed, and can take a message.
    virtual void on_room(HolderId holder) = 0;

   protected:
    ~RoomListener() = default;
  };

  /// With `preempts`, the single active consumer makes way for one of a higher priority as soon as
  /// it has settled its deliveries, and gets no new ones meanwhile.
  Consumers(bool single_active, bool by_priority, bool preempts)
      : single_active_(single_active), by_priority_(by_priority), preempts_(single_active && preempts) {}

  bool empty() const { return order_.empty(); }
  std::size_t size() const { return order_.size(); }
  const ConsumerSet& all() const { return *order_; }
  /// Requires: !empty().
  const Consumer& oldest() const { return **order_.begin(); }
  /// The newest consumer that has asked for exclusive use, or null.
  const Consumer* exclusive() const;
  /// See ServedQueue::consumers_after.
  std::vector<ConsumerInfo> infos_after(std::uint64_t& cursor, std::size_t most) const;

  Consumer& add(ConsumerSpec spec, ConsumerSink& sink, Holder& holder);
  /// The single active consumer under the former leader comes back: nobody is active before.
  void expect(HolderId id) { expected_ = single_active_ ? id : 0; }
  /// It does not, if it is one of [first, end): the next one takes its place.
  void give_up(HolderId first, HolderId end);
  /// Takes the consumer out; with single active the next one takes its place.
  std::unique_ptr<Consumer> remove(const Holder& holder);
  /// Takes all of [first, end) out of a queue that is over: they hear nothing of that, and nobody takes their places.
  void forget(HolderId first, HolderId end);
  /// The same for all consumers, whose sinks are returned. Their holders must not be used any more.
  std::vector<ConsumerSink*> dispose(Remains& remains);

  /// If the consumers are balanced, the turn within a priority goes to one with the lowest load,
  /// which is the number of messages that await its acknowledgement. Otherwise it goes round.
  /// `listener` may be null, and is called only while the consumers are balanced.
  void set_balanced(bool is_balanced, RoomListener* listener);
  bool is_balanced() const { return is_balanced_; }
  /// Whether no consumer that can take a message ranks above `c`, which need not be listed.
  bool would_be_next(const Consumer& c);
  /// Whose turn it is; nothing when nobody can take a message.
  Consumer* next() {
    while (!rounds_.empty()) {
      Consumer* c = rounds_.back().head;
      if (c->sink->can_take()) [[likely]] return c;
      unlist(*c);
    }
    return nullptr;
  }
  /// The listed consumer `c` has got a message. If it was its turn, the turn passes on.
  void served(Consumer& c) {
    if (!c.has_credit()) {
      unlist(c);
    } else if (is_balanced_) {
      update_load(c);
    } else if (rounds_.back().head == &c) {
      rounds_.back().head = c.next;
    }
  }
  /// The consumer gets no turn until it is renewed.
  void set_aside(Consumer& c) { unlist(c); }
  /// The consumer may have become able to take. True when it now takes part.
  bool renew(Consumer& c);
  /// Takes the consumers of suspected nodes out of the rounds, or back in (see ConsumerNodes).
  /// Returns whether that has changed anything.
  bool review_nodes(const PeerView& peers);
  /// The time of the next such review, if one is needed: no event tells that a suspicion has ended.
  std::optional<Millis> next_review(Millis now) const;
  /// True when some consumer might take a message.
  bool any_listed() const { return !rounds_.empty(); }
  /// How many messages consumers would take at once, as far as prefetch tells; at most `limit`.
  std::uint64_t capacity(std::uint64_t limit) const;
  const Consumer* active() const;
  /// The consumer that left last, if it was noted and no other has come.
  const FormerConsumer* former() const { return empty() ? former_.get() : nullptr; }
  void note_former(FormerConsumer former) { former_ = std::make_unique<FormerConsumer>(std::move(former)); }
  /// Returns whether a consumer has subscribed or become active since the previous call.
  bool take_news() { return std::exchange(has_news_, false); }
  void check_invariants() const;

 private:
  friend class Redefinition;

  /// The listed consumers with one priority and one load.
  struct Round {
    std::int64_t rank;
    Consumer* head;
  };

  std::uint32_t load_of(const Consumer& c) const;
  void update_load(Consumer& c);
  void list(Consumer& c);
  void unlist(Consumer& c);
  void detach(Consumer& c);
  void activate_next();
  void compare_with_waiting();
  bool make_way(Consumer& c);

  bool single_active_;
  bool by_priority_;
  bool preempts_ : 1;
  bool is_balanced_ : 1 {false};
  bool has_news_{false};
  std::uint32_t exclusive_count_{0};
  std::uint64_t last_number_{0};
  HolderId expected_{0};
  LazyContainer<ConsumerSet> order_;
  std::vector<Round> rounds_;
  ConsumerNodes nodes_;
  std::unique_ptr<FormerConsumer> former_;
  RoomListener* listener_{nullptr};
};

}  // namespace warren::broker
