#pragma once
// The facts about one queue, and the checks that the table of conditions makes on them. Pure.

#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::server {

/// An empty text means that there is nothing to say.
struct QueueHealth {
  std::vector<std::string> faults, damage, ties;
  bool is_out_of_service{false};  ///< no copy can serve the queue because of `faults`
  bool is_unreadable{false};      ///< a read from the store has failed
  bool is_paused{false};
  bool is_on_one_disc{false};
  std::string disc_refusal, reached_limit, unordered_consumer, missing_keys;

  std::uint64_t ready{0}, unacked{0}, consumers{0};
  broker::QueueProgress progress;
  Millis now_ms{0};  ///< wall time
  double gain{0};    ///< messages a second

  std::string stall;

  std::string dead_letter_exchange;
  std::string missing_route;  ///< why the dead letters that it has sent cannot arrive
  bool keeps_refused{false};  ///< it holds dead letters that have failed to arrive
  std::uint64_t dead_letters{0};
  /// Messages that the delivery limit has dropped for lack of a dead letter exchange.
  std::uint64_t given_up{0};
  Millis given_up_ms{0};  ///< the wall time of the last one; 0 = never
};

struct ExchangeHealth {
  std::vector<std::string> ties;
};

namespace queue_checks {

using Lines = std::vector<std::string>;

Lines halted(const QueueHealth& queue);
Lines failed_copy(const QueueHealth& queue);
Lines damaged(const QueueHealth& queue);
Lines too_few_discs(const QueueHealth& queue);
Lines one_disc(const QueueHealth& queue);
Lines dropped_dead_letters(const QueueHealth& queue);
Lines kept_dead_letters(const QueueHealth& queue);
Lines given_up(const QueueHealth& queue);
Lines stuck(const QueueHealth& queue);
Lines unconsumed(const QueueHealth& queue);
Lines full(const QueueHealth& queue);
Lines unordered_consumer(const QueueHealth& queue);
Lines missing_keys(const QueueHealth& queue);
Lines tied_policies(const QueueHealth& queue);
Lines tied_exchange_policies(const ExchangeHealth& exchange);
Lines paused(const QueueHealth& queue);
Lines growing(const QueueHealth& queue);

}  // namespace queue_checks

}  // namespace warren::server
