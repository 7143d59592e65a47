#include "node/control/messages/move_steps.h"

#include <fmt/format.h>

#include <utility>

#include "base/bound.h"
#include "node/broker/obeyed_settings.h"
#include "node/message/copy_record.h"
#include "node/queues/contents/served_contents.h"

namespace warren::server {
namespace {

constexpr std::size_t kMovePublishesUnderWay = 64, kMoveCommitBytesMax = 256 << 10;
constexpr Bound<std::size_t> kMoveCommitMessagesMax{"messages of a move's commit", 512, 1};
constexpr Millis kMoveGatheringMs = 20;

}  // namespace

MoveSteps::MoveSteps(WorkShell& shell, const std::shared_ptr<broker::Queue>& queue,
                     MoveRequest request, Done done)
    : shell_(shell),
      broker_(*shell.running_broker()),
      queue_(queue),
      request_(std::move(request)),
      done_(std::move(done)) {}

MoveSteps::~MoveSteps() {
  const auto queue = shell_.running_broker() != nullptr ? queue_.lock() : nullptr;
  if (!queue) return;
  queue->note_interruption(holder_);
  queue->release(holder_);
}

bool MoveSteps::step(broker::ServedQueue& served) {
  const auto queue = queue_.lock();
  if (queue.get() != &served) return fail(Errc::unavailable, "the queue's leader has changed");
  // A new leader does not know all its ready messages until it has taken over.
  if (!broker::ServedContents::can_read(*queue))
    return shell_.time_is_over() ? fail(Errc::unavailable, "the queue is being taken over")
                                 : shell_.wait_for_it();
  if (end_ == 0) end_ = queue->next_position();  // later messages stay
  const bool enough = shell_.time_is_over() || error_ || is_interrupted_;
  const bool is_last = enough || at_end(*queue);
  if (is_last && taken_.empty()) return end(*queue, enough);
  if (request_.target.empty()) return take_next(*queue, nullptr);
  const auto target = broker_.endpoint(queue->def().vhost, request_.target);
  if (!target || !target->reachable()) {
    taken_.clear();
    return refuse(fmt::format("queue '{}' in vhost '{}' is gone, or cannot be reached",
                              request_.target, queue->def().vhost));
  }
  const bool is_atomic = moves_atomically(broker_, queue->def(), target->def());
  if (!taken_.empty() &&
      (is_last || !is_atomic || !room_ || taken_bytes_ >= kMoveCommitBytesMax ||
       taken_.size() >= kMoveCommitMessagesMax || broker_.steady_ms() >= gathered_at_))
    return send(queue, *target);
  if (under_way_ >= (is_atomic || !room_ ? 1 : kMovePublishesUnderWay)) return await_arrival();
  return room_ ? take_next(*queue, target.get()) : measure(*target);
}

/// When all messages are chosen, the next one must be searched for, because positions have gaps.
bool MoveSteps::at_end(broker::Queue& queue) {
  if (!request_.all) return cursor_.at == request_.chosen.size();
  const auto next = queue.browser().next_ready(cursor_.from);
  if (next) cursor_.from = *next;
  return !next || cursor_.from >= end_;
}

/// A target that refuses publishes at its limit has the last word, so it gets at least one.
bool MoveSteps::measure(broker::QueueEndpoint& target) {
  const auto settings = obeyed_settings(broker_, target.def(), broker_.policies_for(target.def()));
  target_drops_ = settings.overflow == broker::Overflow::drop_head;
  const Room limit{settings.max_length.value_or(INT64_MAX),
                   settings.max_length_bytes.value_or(INT64_MAX)};
  if ((!settings.max_length && !settings.max_length_bytes) ||
      (target_drops_ && request_.allows_drops)) {
    room_ = Room();
    return true;
  }
  target.ask_stats(
      [this, self = shell_.keep_alive(), limit](const broker::Asked<broker::QueueStats>& stats) {
        room_ = {limit.messages - static_cast<std::int64_t>(stats.value.ready),
                 limit.bytes - static_cast<std::int64_t>(stats.value.ready_bytes)};
        is_interrupted_ |= stats.error != broker::QueueError::none;
        shell_.go_on();
      });
  return false;
}

/// Without a target, the message is dropped.
bool MoveSteps::take_next(broker::Queue& queue, const broker::QueueEndpoint* target) {
  const broker::Position p = request_.all ? cursor_.from : request_.chosen[cursor_.at];
  BlockRef record;
  const broker::Peeked took = queue.browser().take(holder_, p, [&](const broker::Delivery& one) {
    // The message's time to live begins anew.
    const auto arrival = static_cast<std::uint64_t>(broker_.wall_ms());
    if (target != nullptr) record = broker::copy_record(one.message, {.timestamp_ms = arrival});
  });
  if (took == broker::Peeked::reading) return shell_.wait_for_it();
  if (took == broker::Peeked::none) {
    ++cursor_.missing;
  } else if (!record) {
    queue.browser().settle(holder_, p, true);
    ++moved_;
  } else if (!gather({p, std::move(record)})) {
    queue.browser().settle(holder_, p, false);
    return true;
  }
  request_.all ? ++cursor_.from : ++cursor_.at;
  return true;
}

/// Returns false if the target has no room. Its consumers may make some after the last measuring.
bool MoveSteps::gather(TakenMessage message) {
  const auto bytes =
      static_cast<std::int64_t>(broker::MessageView(message.record->data()).body_size());
  Room room = room_.value_or(Room());
  if ((room.messages < 1 || room.bytes < bytes) && (room.is_used || target_drops_)) {
    room_.reset();
    if (!room.is_used)
      refuse(
          fmt::format("queue '{}' is full, and would drop its oldest messages; make room, or "
                      "allow that with --allow-drops, or with allow_drops in the HTTP API",
                      request_.target));
    return false;
  }
  room_ = {room.messages - 1, room.bytes - bytes, true};
  if (taken_.empty()) {
    before_taken_ = cursor_;
    gathered_at_ = broker_.steady_ms() + kMoveGatheringMs;
    taken_bytes_ = 0;
  }
  taken_bytes_ += message.record->size();
  taken_.push_back(std::move(message));
  return true;
}

bool MoveSteps::send(const std::shared_ptr<broker::Queue>& queue, broker::QueueEndpoint& target) {
  std::vector<broker::Position> positions;
  positions.reserve(taken_.size());
  for (const TakenMessage& message : taken_) positions.push_back(message.position);
  ++under_way_;
  send_taken(
      shell_, queue, holder_, target, std::exchange(taken_, {}),
      [this, self = shell_.keep_alive(), positions = std::move(positions),
       is_atomic = moves_atomically(broker_, queue->def(), target.def())](Arrival arrival) {
        on_arrival(positions, arrival, is_atomic);
      },
      !request_.allows_drops);
  return true;
}

void MoveSteps::on_arrival(const std::vector<broker::Position>& positions, Arrival arrival,
                           bool is_atomic) {
  --under_way_;
  const bool is_stored = arrival == Arrival::stored;
  if (const auto queue = shell_.running_broker() != nullptr ? queue_.lock() : nullptr)
    broker_.queues().faults().guard(queue->def().uid, [&] {
      for (const broker::Position p : positions) queue->browser().settle(holder_, p, is_stored);
    });
  if (is_stored) {
    moved_ += positions.size();
  } else if (is_atomic && (arrival != Arrival::refused || positions.size() > 1)) {
    // The next call finds what has stayed, and measures the room again.
    cursor_ = before_taken_;
    is_interrupted_ = true;
    is_uncertain_ |= arrival == Arrival::unknown;
  } else {
    refuse(fmt::format("queue '{}' did not take a message", request_.target));
  }
  if (std::exchange(waits_, false)) shell_.go_on();
}

bool MoveSteps::await_arrival() {
  waits_ = true;
  return false;
}

bool MoveSteps::refuse(std::string why) {
  if (!error_) error_ = std::move(why);
  return true;
}

bool MoveSteps::fail(Errc code, std::string why) {
  done_(make_error(code, std::move(why)));
  return false;
}

/// Answers once no message is in flight and all removed messages are settled.
bool MoveSteps::end(broker::Queue& queue, bool more) {
  if (under_way_ > 0) return await_arrival();
  if (error_)
    return fail(
        Errc::conflict,
        fmt::format("{}; {} were moved before, all others are where they were", *error_, moved_));
  if (is_interrupted_ && moved_ == 0)
    return fail(Errc::unavailable,
                fmt::format("queue '{}' takes no messages now", request_.target));
  const MoveProgress progress{moved_, cursor_.missing, more, cursor_.at, cursor_.from,
                              end_,   is_uncertain_};
  queue.ask_settled([done = done_, progress](const broker::Asked<bool>& settled) {
    if (settled.error != broker::QueueError::none)
      return done(make_error(Errc::unavailable, "the queue's leader has changed"));
    done(progress);
  });
  return false;
}

}  // namespace warren::server
