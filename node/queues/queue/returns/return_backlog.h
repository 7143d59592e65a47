#pragma once
// Carries out the returns and rejections of consumers, within the budget of a turn. Owned by
// UnreadyMessages.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/departures.h"
#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

/// The sums of a queue's unacknowledged messages.
struct Unacknowledged : Tally {
  Tally logged;
  Tally persistent;
  std::uint64_t automatic{0};  ///< the number of those with Held::auto_ack

  void hold(const Held& held) {
    add(1, held.body_bytes);
    automatic += held.auto_ack;
    if (held.logged) logged.add(1, held.body_bytes);
    if (held.persistent) persistent.add(1, held.body_bytes);
  }
  void let_go(const Held& held) {
    sub(1, held.body_bytes);
    automatic -= held.auto_ack;
    if (held.logged) logged.sub(1, held.body_bytes);
    if (held.persistent) persistent.sub(1, held.body_bytes);
  }
};

/// Settlements beyond the turn's budget wait here in their order, and count as
/// unacknowledged. The queue must deliver nothing meanwhile, or later messages would overtake them.
class ReturnBacklog {
 public:
  static constexpr MessageState kState = MessageState::returning;

  ReturnBacklog(QueueState& state, Departures& departures, const Consumers& consumers)
      : state_(state), departures_(departures), consumers_(consumers) {}

  /// Takes the messages out of `from`. Requires: `how` is not Settle::ack.
  void settle(HeldRing& from, std::span<const Position> positions, Settle how,
              std::string_view headers);
  /// Returns all messages of a holder that has gone.
  void release(HeldRing held, Settle how);
  /// Goes on with the waiting settlements.
  void pump();
  /// Finishes all settlements at once.
  void finish();
  void dispose(Remains& remains) {
    for (Settlement& settlement : waiting_) settlement.held.dispose(remains);
    waiting_.clear();
  }

  bool empty() const { return waiting_.empty(); }
  std::uint64_t count() const { return returning() + rejected(); }
  /// The waiting messages that are not rejected.
  std::uint64_t returning() const;
  std::uint64_t rejected() const;
  template <class F>
  void each_delivery(Range range, const F& f) const {
    for (const Settlement& settlement : waiting_)
      settlement.held.each_in(range.first, range.end, f);
  }
  template <class F>
  void each_in(Range range, const F& f) const {
    each_delivery(range, [&f](const Held& held) {
      const Position p = held.position;
      f({{p, p + 1}, kState});
    });
  }
  Position lowest() const;
  /// As HeldRing::set_logged.
  template <class F>
  void set_logged(Range range, const F& f) {
    for (Settlement& settlement : waiting_) settlement.held.set_logged(range, f);
  }
  std::size_t memory_bytes() const;

  /// `then` is called by the first notify() at which no settlement waits.
  void when_empty(std::function<void()> then) { observers_.push_back(std::move(then)); }
  void notify();

 private:
  struct Settlement {
    HeldRing held;
    Settle how{Settle::requeue};
    bool to_back{false};
    std::string headers{};
    std::vector<Position> order{};  ///< descending in time; empty if the positions give the order
  };

  void go_on();
  void carry_out(Departures::Returning& together, const Held& held, Settle how,
                 std::string_view headers);
  void make_ready(const Held& held, bool to_back);
  void note_return(Position p);
  bool may_go_on(std::size_t done_in_call);

  QueueState& state_;
  Departures& departures_;
  const Consumers& consumers_;
  LazyContainer<std::list<Settlement>> waiting_;
  LazyContainer<std::vector<std::function<void()>>> observers_;
};

}  // namespace warren::broker
