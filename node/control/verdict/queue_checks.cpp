#include "node/control/verdict/queue_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/stats/queue_reasons.h"

namespace warren::server::queue_checks {

namespace {

Lines line_if(bool holds, const std::string& reason = {}) {
  return holds ? Lines{reason} : Lines{};
}
Lines line_of(const std::string& reason) { return line_if(!reason.empty(), reason); }

/// A few jobs or a burst are no backlog for a queue with consumers.
bool has_backlog(const QueueHealth& queue) {
  constexpr std::uint64_t kFewestMessages = 100;
  constexpr Millis kShortestWaitMs = 60'000;
  return queue.ready + queue.unacked >= kFewestMessages && queue.progress.oldest_arrived_ms != 0 &&
         queue.progress.age_ms(queue.now_ms) >= kShortestWaitMs;
}

std::string cause_of_growth(const QueueHealth& queue) {
  if (queue.consumers == 0) return "it has no consumer";
  if (!has_backlog(queue)) return {};
  if (queue.progress.limit != broker::PaceLimit::none)
    return fmt::format("it is limited by {}", broker::pace_limit_name(queue.progress.limit));
  return queue.unacked == 0 ? ""
                            : fmt::format("its consumers hold {} unacknowledged", queue.unacked);
}

}  // namespace

Lines halted(const QueueHealth& queue) { return queue.is_out_of_service ? queue.faults : Lines{}; }

Lines failed_copy(const QueueHealth& queue) {
  return queue.is_out_of_service ? Lines{} : queue.faults;
}

Lines damaged(const QueueHealth& queue) {
  if (!queue.damage.empty()) return queue.damage;
  return line_if(queue.is_unreadable,
                 "the queue cannot read its messages from the store: see the node's log");
}

Lines too_few_discs(const QueueHealth& queue) { return line_of(queue.disc_refusal); }

Lines one_disc(const QueueHealth& queue) { return line_if(queue.is_on_one_disc); }

Lines dropped_dead_letters(const QueueHealth& queue) {
  return queue.keeps_refused ? Lines{} : line_of(queue.missing_route);
}

Lines kept_dead_letters(const QueueHealth& queue) {
  if (!queue.keeps_refused) return {};
  const std::string why =
      queue.missing_route.empty()
          ? fmt::format("exchange '{}' routes them to no queue, or to one that refuses them",
                        queue.dead_letter_exchange)
          : queue.missing_route;
  return {fmt::format("{} ({} waiting)", why, queue.dead_letters)};
}

Lines given_up(const QueueHealth& queue) {
  constexpr Millis kReportedForMs = 3'600'000;
  const Millis age_ms = std::max<Millis>(0, queue.now_ms - queue.given_up_ms);
  if (queue.given_up_ms == 0 || age_ms > kReportedForMs) return {};
  return {
      fmt::format("it has dropped {}, the last one {} ago; a dead letter exchange would keep them",
                  queue.given_up, span_text(age_ms))};
}

Lines stuck(const QueueHealth& queue) {
  return queue.progress.stall == broker::Stall::no_consumer ? Lines{} : line_of(queue.stall);
}

/// Abandoned queues can be many, and must not hide the other stuck ones.
Lines unconsumed(const QueueHealth& queue) {
  return line_if(queue.progress.stall == broker::Stall::no_consumer, queue.stall);
}

Lines full(const QueueHealth& queue) { return line_of(queue.reached_limit); }

Lines unordered_consumer(const QueueHealth& queue) { return line_of(queue.unordered_consumer); }

Lines missing_keys(const QueueHealth& queue) { return line_of(queue.missing_keys); }

Lines tied_policies(const QueueHealth& queue) { return queue.ties; }

Lines tied_exchange_policies(const ExchangeHealth& exchange) { return exchange.ties; }

Lines paused(const QueueHealth& queue) { return line_if(queue.is_paused); }

/// A parked queue keeps its messages on purpose, and a stuck one is reported as such.
Lines growing(const QueueHealth& queue) {
  const std::uint64_t messages = queue.ready + queue.unacked;
  if (queue.gain <= 0 || messages == 0 || queue.progress.parking != broker::Parking::none ||
      queue.progress.stall != broker::Stall::none)
    return {};
  const std::string cause = cause_of_growth(queue);
  if (cause.empty()) return {};
  return {fmt::format("it holds {} {} and gains {:.1f}/s, and {}", messages,
                      messages == 1 ? "message" : "messages", queue.gain, cause)};
}

}  // namespace warren::server::queue_checks
