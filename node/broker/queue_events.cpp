#include "node/broker/queue_events.h"

#include <utility>
#include <variant>

#include "base/audit.h"
#include "node/broker/failovers.h"

namespace warren::broker {

namespace {

void add_queue_event(std::deque<QueueEvents::Event>& waiting, QueueEvents::Event event) {
  if (waiting.size() == QueueEvents::kWaitingMax) waiting.pop_front();
  waiting.push_back(std::move(event));
}

}  // namespace

void QueueEvents::note_takeover(const Failover& failover) {
  AuditLine line(failover.cause == FailoverCause::moved ? "leader_moved" : "failover");
  line.add("vhost", failover.vhost).add("name", failover.queue);
  line.add("from", failover.from).add("to", failover.to);
  line.add_number("term", static_cast<std::int64_t>(failover.term));
  line.add("cause", failover_cause_name(failover.cause));
  line.add_number("unavailable_ms", failover.unavailable_ms);
  add_queue_event(*waiting_, {failover.wall_ms, line.subject()});
}

void QueueEvents::note_given_up(const metadata::QueueDef& queue, Millis wall_ms) {
  if (given_up_.size() == kWaitingMax && !given_up_.contains(queue.uid)) return;
  ++given_up_.try_emplace(queue.uid, GivenUp{queue.vhost, queue.name, wall_ms}).first->second.count;
}

QueueEvents::Done QueueEvents::watch_copies(const metadata::Catalogue& catalogue,
                                            std::span<const metadata::Command> commands,
                                            Millis wall_ms, Done done) {
  using enum metadata::ChangeReplica::What;
  const metadata::QueueDef* queue = nullptr;
  const metadata::MemberDef *from = nullptr, *to = nullptr;
  for (const metadata::Command& command : commands) {
    const auto* change = std::get_if<metadata::ChangeReplica>(&command);
    if (change == nullptr || (change->what != add && change->what != remove) ||
        (queue != nullptr && queue->uid != change->uid))
      return done;
    queue = catalogue.find_queue(change->uid);
    (change->what == add ? to : from) = catalogue.find_member(change->member);
  }
  if (queue == nullptr || (from == nullptr && to == nullptr)) return done;
  AuditLine line(from == nullptr ? "copy_added" : to == nullptr ? "copy_removed" : "copy_moved");
  line.add("vhost", queue->vhost).add("name", queue->name);
  if (from != nullptr) line.add("from", from->name);
  if (to != nullptr) line.add("to", to->name);
  return [waiting = waiting_, event = Event{wall_ms, line.subject()},
          done = std::move(done)](Result<void> result) {
    if (result) add_queue_event(*waiting, event);
    done(std::move(result));
  };
}

std::optional<QueueEvents::Event> QueueEvents::take() {
  if (waiting_->empty() && !given_up_.empty()) {
    const GivenUp lost = std::move(given_up_.extract(given_up_.begin()).mapped());
    AuditLine line("messages_given_up");
    line.add("vhost", lost.vhost).add("name", lost.queue);
    line.add_number("count", lost.count);
    return Event{lost.wall_ms, line.subject()};
  }
  if (waiting_->empty()) return std::nullopt;
  Event event = std::move(waiting_->front());
  waiting_->pop_front();
  return event;
}

}  // namespace warren::broker
