#include "node/migration/queues/queue_poll.h"

#include <algorithm>
#include <utility>

#include "node/migration/mqtt/session_queues.h"

namespace warren::migration {

bool is_migrated(const metadata::QueueDef& queue, const Record& record) {
  return queue.uid >= record.first_uid &&
         (queue_kind(queue) == QueueKind::ordinary || is_session_queue(queue));
}

QueuePoll::QueuePoll(Context& context, Side side, std::string vhost, Observer observer)
    : context_(context),
      side_(side),
      observer_(std::move(observer)),
      cursor_{std::move(vhost), ""},
      current_(cursor_) {}

void QueuePoll::tick() {
  if (link_) link_->tick();
  constexpr Millis kAnswerMs = 10'000;
  const bool hangs = asked_at_ != 0 && context_.env.steady_ms() - asked_at_ > kAnswerMs;
  if (link_ && (link_->has_ended() || hangs)) {
    std::string error = hangs ? "the queue does not answer" : link_->error();
    link_.reset();
    round_at_ = 0;
    // One queue that hangs must not stop the others. If the broker is gone, the next link fails
    // too.
    if (std::exchange(asked_at_, 0) != 0)
      return observer_(current_, {.asked_at = context_.env.steady_ms(), .error = std::move(error)});
    failure_ = std::move(error);
    cursor_.name.clear();
  }
  advance();
}

/// Walks over the queues of both brokers.
bool QueuePoll::go_to_next_queue() {
  const std::string* next = nullptr;
  const auto& old = context_.estate->queues;
  for (auto at = old.upper_bound(cursor_);
       next == nullptr && at != old.end() && at->first.vhost == cursor_.vhost; ++at)
    if (at->second.kind == QueueKind::ordinary || at->second.of_session) next = &at->first.name;
  if (const metadata::Vhost* vhost = context_.env.catalogue().find_vhost(cursor_.vhost))
    for (auto at = vhost->queues.upper_bound(cursor_.name);
         at != vhost->queues.end() && (next == nullptr || at->first < *next); ++at)
      if (is_migrated(*at->second, context_.record)) next = &at->first;
  cursor_.name = next == nullptr ? "" : *next;
  return next != nullptr;
}

/// The queue of a clean MQTT session may have the name of a persistent one on the other side.
bool QueuePoll::is_listed() const {
  if (side_ == Side::old) {
    const auto old = context_.estate->queues.find(name_on_old(current_, *context_.estate));
    return old != context_.estate->queues.end() &&
           (old->second.kind != QueueKind::mqtt || old->second.of_session);
  }
  const auto* here = context_.env.catalogue().find_queue(current_.vhost, current_.name);
  return here != nullptr && (queue_kind(*here) != QueueKind::mqtt || is_session_queue(*here));
}

/// RabbitMQ 4 takes a minute to refuse a question about such a queue.
bool QueuePoll::is_on_stopped_node() const {
  const Estate& estate = *context_.estate;
  return side_ == Side::old && estate.is_unreachable(name_on_old(current_, estate));
}

/// The pause after a round leaves three quarters of the time to other work. Hurried queues take
/// turns with those of the round, so that they cannot keep it from ending.
void QueuePoll::advance() {
  constexpr Millis kPauseMinMs = 200, kPauseMaxMs = 10'000, kFailurePauseMs = 1000;
  constexpr int kUnaskedPerStep = 200;
  const Millis now = context_.env.steady_ms();
  if (link_ && !link_->can_call()) return;
  asked_at_ = 0;
  for (int step = 0; step < kUnaskedPerStep; ++step) {
    const bool pauses = now < round_at_;
    was_hurried_ = link_ && !hurried_.empty() && (pauses || !was_hurried_);
    if (was_hurried_) {
      current_.name = std::move(hurried_.extract(hurried_.begin()).value());
    } else {
      if (pauses) return;
      if (cursor_.name.empty()) round_began_ = now;
      if (!go_to_next_queue()) {
        complete_since_ = round_began_;
        round_at_ =
            now + (failure_.empty() ? std::clamp(3 * (now - round_began_), kPauseMinMs, kPauseMaxMs)
                                    : kFailurePauseMs);
        return failure_.clear();
      }
      current_.name = cursor_.name;
      hurried_.erase(cursor_.name);
    }
    const std::string error = is_on_stopped_node() ? "its node is down" : failure_;
    if (is_listed() && error.empty()) return ask();
    observer_(current_, {.asked_at = now, .error = error});
  }
}

void QueuePoll::ask() {
  if (!link_) {
    link_ = std::make_unique<AmqpLink>(context_.env, context_.old, side_, current_.vhost, "counts",
                                       AmqpLink::Events{[this] { ask(); }});
    return;
  }
  const ObjectName asked = side_ == Side::old ? name_on_old(current_, *context_.estate) : current_;
  asked_at_ = context_.env.steady_ms();
  amqp::QueueDeclare look;
  look.queue = asked.name;
  look.passive = true;
  const Millis now = context_.env.steady_ms();
  link_->client().call<amqp::QueueDeclareOk>(
      look,
      [this, now](const amqp::QueueDeclareOk& queue) {
        observer_(current_, {now, true, queue.message_count, queue.consumer_count});
        advance();
      },
      [this, now](std::uint16_t, const std::string& text) {
        // A queue whose node is down has the same code as one that was deleted.
        observer_(current_,
                  {.asked_at = now, .error = text.starts_with("NOT_FOUND - no queue") ? "" : text});
        advance();
      });
  link_->flush();
}

}  // namespace warren::migration
