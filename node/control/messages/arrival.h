#pragma once
// Decides whether a message has arrived in another queue, so that it may leave its own.

#include <functional>
#include <utility>

#include "node/control/messages/work_shell.h"

namespace warren::server {

/// After `unknown`, a commit has moved all its messages or none.
enum class Arrival : std::uint8_t { stored, refused, queue_gone, unreachable, unknown };

/// A confirm is no proof, because publishes to a queue that has ended are confirmed and dropped,
/// perhaps before this node hears of the end. The target must therefore answer once more.
class ArrivalCheck final : public broker::Publisher {
 public:
  using Done = std::function<void(Arrival)>;

  /// `done` must keep `shell` alive.
  ArrivalCheck(WorkShell& shell, metadata::QueueUid target, Done done)
      : shell_(shell), target_(target), done_(std::move(done)) {}

  void on_settled(broker::PublishBatch& batch) override {
    const broker::Broker* broker = shell_.running_broker();
    if (broker == nullptr) return done_(Arrival::unreachable);
    if (!batch.rejected.empty() || batch.lost) {
      const bool exists = broker->catalogue().find_queue(target_) != nullptr;
      return done_(exists ? Arrival::refused : Arrival::queue_gone);
    }
    // The target is still going through its publishes, so it is asked after this turn.
    shell_.defer([&shell = shell_, uid = target_, done = done_] { ask(shell, uid, done); });
  }

 private:
  static void ask(const WorkShell& shell, metadata::QueueUid uid, const Done& done) {
    broker::Broker* broker = shell.running_broker();
    if (broker == nullptr) return done(Arrival::unreachable);
    const auto* def = broker->catalogue().find_queue(uid);
    const auto target = def == nullptr ? nullptr : broker->endpoint(def->vhost, def->name);
    if (!target || target->def().uid != uid) return done(Arrival::queue_gone);
    // A durable queue keeps what it has confirmed, even if its node fails now.
    const bool lasts = def->moves() || (def->durable && !def->exclusive);
    target->ask_depth([done, lasts](const broker::Asked<broker::QueueDepth>& depth) {
      if (depth.error == broker::QueueError::gone) return done(Arrival::queue_gone);
      const bool stored = lasts || depth.error == broker::QueueError::none;
      done(stored ? Arrival::stored : Arrival::unreachable);
    });
  }

  WorkShell& shell_;
  const metadata::QueueUid target_;
  const Done done_;
};

}  // namespace warren::server
