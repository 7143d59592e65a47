#pragma once
// The auto-delete queues that the consumers of one channel have left, and the answers that wait
// until those queues are gone or are known to stay. Pure. Owner: the client's SessionDebts.

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "base/turn/debts.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

class Broker;

/// A queue whose leader is unknown or silent is not awaited. The callbacks run as a task of the
/// line of work, and never after the destruction of this object.
class AwaitedEnds : public std::enable_shared_from_this<AwaitedEnds> {
 public:
  /// False if this node can tell at once that the departure of a consumer does not end the queue,
  /// or that it has done so already.
  static bool is_worth_awaiting(Broker& broker, metadata::QueueUid uid);
  /// Calls `done` when one auto-delete queue or remainder is gone, or is known to stay.
  static void await_one(Broker& broker, metadata::QueueUid uid, std::function<void()> done);

  /// `on_over` is called once, before the callbacks of then(). It may destroy this object.
  AwaitedEnds(Broker& broker, Debts::Done on_over);

  /// Requires: the consumer has been released or unsubscribed, and `on_over` has not been called.
  void add(metadata::QueueUid uid);
  void then(std::function<void()> done) { waiters_.push_back(std::move(done)); }
  std::size_t size() const { return unasked_.size() + asked_.size(); }
  /// Call at least once a second.
  void review_soon();
  /// Ends the wait in the next turn, because no answer can reach the client.
  void abandon();

 private:
  void review();
  void ask(metadata::QueueUid uid);

  Broker& broker_;
  Debts::Done on_over_;
  Debts debts_;
  std::set<metadata::QueueUid> unasked_, asked_;
  std::vector<std::function<void()>> waiters_;
  bool has_task_{false};
};

}  // namespace warren::broker
