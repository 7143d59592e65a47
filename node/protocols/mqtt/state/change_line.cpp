#include "node/protocols/mqtt/state/change_line.h"

#include <utility>

#include "node/broker/broker.h"

namespace warren::broker::mqtt_state {

void ChangeLine::add(Job job) {
  waiting_.push_back(std::move(job));
  propose_waiting();
}

/// An answer may come within the call, and may add further jobs.
void ChangeLine::propose_waiting() {
  if (std::exchange(proposing_, true)) return;
  while (in_flight_ < kWindow && !waiting_.empty()) {
    Job job = std::move(waiting_.front());
    waiting_.pop_front();
    if (job.is_wanted && !job.is_wanted()) {
      job.done(make_error(Errc::cancelled, "the client has gone"));
      continue;
    }
    ++in_flight_;
    broker_.apply_all(
        std::move(job.commands),
        [this, alive = std::weak_ptr<char>(alive_),
         done = std::move(job.done)](const Result<void>& result) {
          if (alive.expired()) return;
          --in_flight_;
          done(result);
          propose_waiting();
        },
        Actor{.requester = Requester(std::move(job.is_wanted))});
  }
  proposing_ = false;
}

}  // namespace warren::broker::mqtt_state
