#pragma once
// Decides whether a message has arrived in another queue, so that it may leave its own.

#include <functional>
#include <utility>

#include "node/control/admin.h"

namespace warren::server {

/// After `unknown`, a commit has moved all its messages or none.
enum class Arrival : std::uint8_t { stored, refused, queue_gone, unreachable, unknown };

/// A confirm is no proof, because publishes to a queue that has ended are confirmed and dropped,
/// perhaps before this node hears of the end. The target must therefore answer once more.
class ArrivalCheck final : public broker::Publisher {
 public:
  using Done = std::function<void(Arrival)>;

  /// `done` must keep `call` alive.
  ArrivalCheck(const AdminCall& call, metadata::QueueUid target, Done done)
      : call_(call), target_(target), done_(std::move(done)) {}

  void on_settled(broker::PublishBatch& batch) override {
    if (!call_.app_runs()) return done_(Arrival::unreachable);
    if (!batch.rejected.empty() || batch.lost) {
      const bool exists = call_.broker().catalogue().find_queue(target_) != nullptr;
      return done_(exists ? Arrival::refused : Arrival::queue_gone);
    }
    // The target is still going through its publishes, so it is asked after this turn.
    call_.node.loop().background_tasks().add("arrival_check",
                                             [&call = call_, uid = target_, done = done_] {
                                               ask(call, uid, done);
                                               return false;
                                             });
  }

 private:
  static void ask(const AdminCall& call, metadata::QueueUid uid, const Done& done) {
    if (!call.app_runs()) return done(Arrival::unreachable);
    call.node.loop().want_turn();
    const auto* def = call.broker().catalogue().find_queue(uid);
    const auto target = def == nullptr ? nullptr : call.broker().endpoint(def->vhost, def->name);
    if (!target || target->def().uid != uid) return done(Arrival::queue_gone);
    // A durable queue keeps what it has confirmed, even if its node fails now.
    const bool lasts = def->moves() || (def->durable && !def->exclusive);
    target->ask_depth([done, lasts](const broker::Asked<broker::QueueDepth>& depth) {
      if (depth.error == broker::QueueError::gone) return done(Arrival::queue_gone);
      const bool stored = lasts || depth.error == broker::QueueError::none;
      done(stored ? Arrival::stored : Arrival::unreachable);
    });
  }

  const AdminCall& call_;
  const metadata::QueueUid target_;
  const Done done_;
};

}  // namespace warren::server
