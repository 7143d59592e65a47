#pragma once
// Answers a request that a fault has interrupted, so that its client does not wait for ever.

#include <exception>
#include <functional>
#include <memory>
#include <utility>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// Returns a callback that stands for `done`. If an exception destroys its last copy before it was
/// called, `done` gets the error home_down in a later turn. `host` outlives the callback.
template <class Answer, class Signature>
std::function<Signature> assure_answer(QueueHost& host, std::function<Signature> done) {
  struct Pending {
    Pending(QueueHost& queue_host, std::function<Signature> callback)
        : host(queue_host), done(std::move(callback)) {}
    Pending(const Pending&) = delete;
    Pending& operator=(const Pending&) = delete;
    ~Pending() {
      if (!done || std::uncaught_exceptions() == 0) return;
      host.post([callback = std::move(done)] {
        Answer failure{};
        failure.error = QueueError::home_down;
        callback(failure);
      });
    }

    QueueHost& host;
    std::function<Signature> done;
  };
  if (!done) return done;
  return [pending = std::make_shared<Pending>(host, std::move(done))](const Answer& answer) {
    if (const auto callback = std::exchange(pending->done, nullptr)) callback(answer);
  };
}

}  // namespace warren::broker
