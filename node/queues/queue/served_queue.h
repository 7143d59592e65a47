#pragma once
// A queue that this node serves, as its surroundings see it: the broker, its log, the pipes of
// other nodes and the tools. What kind of queue it is stays behind it.

#include <functional>
#include <utility>
#include <vector>

#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/queue_settings.h"

namespace warren::broker {

/// Answers at once, inside the call, but what speaks of durability. After on_deleted and on_deposed
/// every call is a no-op that answers. Owner: the queue's thread.
class ServedQueue : public QueueEndpoint {
 public:
  virtual QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink) = 0;
  void subscribe(ConsumerSpec spec, ConsumerSink& sink,
                 std::function<void(QueueError)> done) override {
    done(subscribe(std::move(spec), sink));
  }
  virtual void unsubscribe(HolderId holder) = 0;
  void unsubscribe(HolderId holder, std::function<void()> done) override {
    unsubscribe(holder);
    done();
  }
  /// Releases every holder of [first, end): a node is gone with all its clients.
  virtual void release_range(HolderId first, HolderId end) = 0;
  void release(HolderId holder) override { release_range(holder, holder + 1); }

  virtual QueueDepth depth() const = 0;
  virtual QueueStats stats() const = 0;
  virtual std::vector<ConsumerInfo> consumers() const = 0;
  /// Somebody has taken the figures. True: QueueHost::figures_changed tells when they change; else
  /// only another look does.
  virtual bool looked_at() { return false; }
  /// Shows the first ready message at or behind `from`, in the order of arrival.
  virtual Peeked look(Position from, const std::function<void(const Delivery&)>& show) = 0;
  void ask_depth(std::function<void(Asked<QueueDepth>)> done) override {
    done({depth(), why_deposed()});
  }
  void ask_stats(std::function<void(Asked<QueueStats>)> done) override {
    done({stats(), why_deposed()});
  }
  void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) override {
    done({consumers(), why_deposed()});
  }

  // ---- called by the host
  /// Does the work of a loop turn. See QueueHost.
  virtual void pump() = 0;
  virtual void on_timer() = 0;
  /// Everything the log was given up to `up_to` survives a crash.
  virtual void on_durable(LogIndex up_to) = 0;
  /// Answers QueueLog::read. Shape: `block` holds the record as it was appended, head and tail.
  virtual void on_read(LogIndex index, BlockRef block, Result<void> result) = 0;
  /// The last pump had enough for one turn: the next one is to come in another.
  virtual bool had_its_turn() const { return false; }
  /// Gives up bodies beyond the budget, also while nothing else happens here.
  virtual void trim() = 0;
  /// Now and then. A queue to which nothing has happened since the last call gives back the memory
  /// that it kept for the next messages.
  virtual void shrink_if_idle() {}
  /// The policy changed.
  virtual void apply_settings(QueueSettings settings) = 0;
  /// An auto-delete queue whose last consumer went, or one unused for longer than x-expires: as
  /// things stand now.
  virtual bool life_is_over() const { return false; }
  /// The queue is about to be deleted: refuses messages, consumers and gets from now on.
  virtual void close() = 0;
  /// The queue is deleted: cancels consumers, answers what waits (confirms as accepted).
  virtual void on_deleted() = 0;
  /// Behind that: gives back a bounded part of what its messages took, since channels may keep the
  /// queue for a while. False = nothing is left.
  virtual bool forget_some() { return false; }
  /// Another member leads the queue from now on, or nobody: consumers are cancelled, what waits is
  /// answered as lost or home_down. Every later call does the same.
  virtual void on_deposed() = 0;

  // ---- a new leader's
  /// Goes on where the former leader was, a bounded step at a time. False = call again.
  /// `holdings`, given with the first call: what clients hold of its deliveries, holders as they
  /// will come here; those of holder 0 are acknowledged. `active`: among them the single active
  /// consumer, which subscribes again.
  virtual bool take_over(std::vector<Holding> holdings, Subscribers subscribers) = 0;
  bool take_over(std::vector<Holding> holdings = {}) { return take_over(std::move(holdings), {}); }
  /// That node sends again what has no answer, from number `first` on.
  virtual void expect_from(std::uint64_t member, std::uint64_t incarnation,
                           std::uint64_t first) = 0;

 protected:
  /// What another leader has, this one does not know.
  virtual QueueError why_deposed() const = 0;
};

}  // namespace warren::broker
