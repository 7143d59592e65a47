#include "node/control/messages/message_move.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/bound.h"
#include "base/plumbing/json_reader.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/control/messages/queue_work.h"
#include "node/control/messages/taken_messages.h"
#include "node/message/copy_record.h"
#include "node/queues/contents/served_contents.h"

namespace warren::server {
namespace {

/// Between replicated queues, one commit is under way at a time, which keeps the order. Otherwise
/// each message is published by itself, and removed when it has arrived.
class MessageMoveWork final : public QueueWork {
 public:
  MessageMoveWork(const AdminCall& call, const std::shared_ptr<broker::Queue>& queue,
                  std::vector<broker::Position> chosen)
      : QueueWork(call, queue->def().uid, "move_messages"),
        queue_(queue),
        chosen_(std::move(chosen)),
        end_(number_in(call.args, "until")) {
    cursor_.from = std::max<broker::Position>(1, number_in(call.args, "from"));
  }

  ~MessageMoveWork() override {
    const auto queue = call_.app_runs() ? queue_.lock() : nullptr;
    if (!queue) return;
    queue->note_interruption(holder_);
    queue->release(holder_);
  }

 private:
  static constexpr std::size_t kPublishesUnderWay = 64, kCommitBytesMax = 256 << 10;
  static constexpr Bound<std::size_t> kCommitMessagesMax{"messages of a move's commit", 512, 1};
  static constexpr Millis kGatheringMs = 20;

  struct Cursor {
    broker::Position from{1};  ///< with `all_`: the beginning of the remaining range
    std::size_t at{0};         ///< index into `chosen_`
    std::uint64_t missing{0};
  };
  /// The room that a target has below its length limits.
  struct Room {
    std::int64_t messages{INT64_MAX}, bytes{INT64_MAX};
    bool is_used{false};  ///< since it was measured
  };

  bool step(broker::ServedQueue& served) override {
    const auto queue = queue_.lock();
    if (queue.get() != &served) return fail(Errc::unavailable, "the queue's leader has changed");
    // A new leader does not know all its ready messages until it has taken over.
    if (!broker::ServedContents::can_read(*queue))
      return time_is_over() ? fail(Errc::unavailable, "the queue is being taken over")
                            : wait_for_it();
    if (end_ == 0) end_ = queue->next_position();  // later messages stay
    const bool enough = time_is_over() || error_ || is_interrupted_;
    const bool is_last = enough || at_end(*queue);
    if (is_last && taken_.empty()) return end(*queue, enough);
    if (target_.empty()) return take_next(*queue, nullptr);
    const auto target = call_.broker().endpoint(call_.vhost(), target_);
    if (!target || !target->reachable()) {
      taken_.clear();
      return refuse(fmt::format("queue '{}' in vhost '{}' is gone, or cannot be reached", target_,
                                call_.vhost()));
    }
    const bool is_atomic = moves_atomically(call_, queue->def(), target->def());
    if (!taken_.empty() && (is_last || !is_atomic || !room_ || taken_bytes_ >= kCommitBytesMax ||
                            taken_.size() >= kCommitMessagesMax || now() >= gathered_at_))
      return send(queue, *target);
    if (under_way_ >= (is_atomic || !room_ ? 1 : kPublishesUnderWay)) return await_arrival();
    return room_ ? take_next(*queue, target.get()) : measure(*target);
  }

  /// When all messages are chosen, the next one must be searched for, because positions have gaps.
  bool at_end(broker::Queue& queue) {
    if (!all_) return cursor_.at == chosen_.size();
    const auto next = queue.browser().next_ready(cursor_.from);
    if (next) cursor_.from = *next;
    return !next || cursor_.from >= end_;
  }

  /// A target that refuses publishes at its limit has the last word, so it gets at least one.
  bool measure(broker::QueueEndpoint& target) {
    const broker::Broker& broker = call_.broker();
    const auto settings = obeyed_settings(broker, target.def(), broker.policies_for(target.def()));
    target_drops_ = settings.overflow == broker::Overflow::drop_head;
    const Room limit{settings.max_length.value_or(INT64_MAX),
                     settings.max_length_bytes.value_or(INT64_MAX)};
    if ((!settings.max_length && !settings.max_length_bytes) || (target_drops_ && allows_drops_)) {
      room_ = Room();
      return true;
    }
    target.ask_stats(
        [this, self = shared_from_this(), limit](const broker::Asked<broker::QueueStats>& stats) {
          room_ = {limit.messages - static_cast<std::int64_t>(stats.value.ready),
                   limit.bytes - static_cast<std::int64_t>(stats.value.ready_bytes)};
          is_interrupted_ |= stats.error != broker::QueueError::none;
          go_on();
        });
    return false;
  }

  /// Without a target, the message is dropped.
  bool take_next(broker::Queue& queue, const broker::QueueEndpoint* target) {
    const broker::Position p = all_ ? cursor_.from : chosen_[cursor_.at];
    BlockRef record;
    const broker::Peeked took = queue.browser().take(holder_, p, [&](const broker::Delivery& one) {
      // The message's time to live begins anew.
      const auto arrival = static_cast<std::uint64_t>(call_.broker().wall_ms());
      if (target != nullptr) record = broker::copy_record(one.message, {.timestamp_ms = arrival});
    });
    if (took == broker::Peeked::reading) return wait_for_it();
    if (took == broker::Peeked::none) {
      ++cursor_.missing;
    } else if (!record) {
      queue.browser().settle(holder_, p, true);
      ++moved_;
    } else if (!gather({p, std::move(record)})) {
      queue.browser().settle(holder_, p, false);
      return true;
    }
    all_ ? ++cursor_.from : ++cursor_.at;
    return true;
  }

  /// Returns false if the target has no room. Its consumers may make some after the last measuring.
  bool gather(TakenMessage message) {
    const auto bytes =
        static_cast<std::int64_t>(broker::MessageView(message.record->data()).body_size());
    Room room = room_.value_or(Room());
    if ((room.messages < 1 || room.bytes < bytes) && (room.is_used || target_drops_)) {
      room_.reset();
      if (!room.is_used)
        refuse(
            fmt::format("queue '{}' is full, and would drop its oldest messages; make room, or "
                        "allow that with --allow-drops, or with allow_drops in the HTTP API",
                        target_));
      return false;
    }
    room_ = {room.messages - 1, room.bytes - bytes, true};
    if (taken_.empty()) {
      before_taken_ = cursor_;
      gathered_at_ = now() + kGatheringMs;
      taken_bytes_ = 0;
    }
    taken_bytes_ += message.record->size();
    taken_.push_back(std::move(message));
    return true;
  }

  bool send(const std::shared_ptr<broker::Queue>& queue, broker::QueueEndpoint& target) {
    std::vector<broker::Position> positions;
    positions.reserve(taken_.size());
    for (const TakenMessage& message : taken_) positions.push_back(message.position);
    ++under_way_;
    send_taken(call_, queue, holder_, target, std::exchange(taken_, {}),
               [this, self = shared_from_this(), positions = std::move(positions),
                is_atomic = moves_atomically(call_, queue->def(), target.def())](Arrival arrival) {
                 on_arrival(positions, arrival, is_atomic);
               });
    return true;
  }

  void on_arrival(const std::vector<broker::Position>& positions, Arrival arrival, bool is_atomic) {
    --under_way_;
    const bool is_stored = arrival == Arrival::stored;
    if (const auto queue = call_.app_runs() ? queue_.lock() : nullptr)
      call_.broker().queues().faults().guard(uid_, [&] {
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
      refuse(fmt::format("queue '{}' did not take a message", target_));
    }
    if (std::exchange(waits_, false)) go_on();
  }

  bool await_arrival() {
    waits_ = true;
    return false;
  }
  bool refuse(std::string why) {
    if (!error_) error_ = std::move(why);
    return true;
  }
  bool fail(Errc code, std::string why) {
    call_.sink->fail(code, std::move(why));
    return false;
  }

  /// Answers once no message is in flight and all removed messages are settled.
  bool end(broker::Queue& queue, bool more) {
    if (under_way_ > 0) return await_arrival();
    if (error_)
      return fail(
          Errc::conflict,
          fmt::format("{}; {} were moved before, all others are where they were", *error_, moved_));
    if (is_interrupted_ && moved_ == 0)
      return fail(Errc::unavailable, fmt::format("queue '{}' takes no messages now", target_));
    boost::json::object result{{"moved", moved_},  {"missing", cursor_.missing}, {"more", more},
                               {"at", cursor_.at}, {"from", cursor_.from},       {"until", end_}};
    if (is_uncertain_) result["uncertain"] = true;
    queue.ask_settled(
        [sink = call_.sink, result = std::move(result)](const broker::Asked<bool>& settled) {
          if (settled.error != broker::QueueError::none)
            return sink->fail(Errc::unavailable, "the queue's leader has changed");
          sink->done(result);
        });
    return false;
  }

  Millis now() const { return call_.node.loop().steady_ms(); }

  const std::weak_ptr<broker::Queue> queue_;  ///< as of the leadership under which the call began
  const std::string target_{call_.text("target")};
  const bool all_{call_.flag("all")};
  const bool allows_drops_{!flag_in(call_.args, "refuse_drops", true)};
  const broker::HolderId holder_{call_.broker().next_holder()};
  const std::vector<broker::Position> chosen_;
  broker::Position end_;
  Cursor cursor_, before_taken_;
  std::optional<Room> room_;  ///< nothing: it must be measured
  std::vector<TakenMessage> taken_;
  std::size_t taken_bytes_{0}, under_way_{0};
  Millis gathered_at_{0};
  std::uint64_t moved_{0};
  std::optional<std::string> error_;
  bool target_drops_{false}, waits_{false}, is_interrupted_{false}, is_uncertain_{false};
};

class RepeatingMoveSink final : public transport::CallSink {
 public:
  RepeatingMoveSink(AdminCall call, std::function<void(AdminCall&)> again,
                    metadata::QueueUid source, Millis until, bool is_repetition)
      : call_(std::move(call)),
        again_(std::move(again)),
        source_(source),
        until_(until),
        is_repetition_(is_repetition) {}

  bool row(const boost::json::object& row) override { return call_.sink->row(row); }
  void done(const boost::json::value& result) override {
    boost::json::object marked = object_of(result);
    if (is_repetition_) marked["uncertain"] = true;
    call_.sink->done(marked);
  }
  bool closed() const override { return call_.sink->closed(); }
  Millis deadline_ms() const override { return call_.sink->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return call_.sink->peer(); }

 private:
  /// The work itself reports a queue that has moved as not found.
  void on_failure(const Error& error) override {
    constexpr Millis kPauseMs = 200;
    const bool passes = error.code == Errc::unavailable || error.code == Errc::not_found;
    if (!passes || !call_.app_runs() || call_.node.loop().steady_ms() >= until_ || !may_recover())
      return call_.sink->fail(error);
    later(call_.node, call_.sink, kPauseMs,
          [call = call_, again = again_, source = source_, until = until_] {
            if (!call.goes_on()) return;
            AdminCall next = call;
            next.sink = std::make_shared<RepeatingMoveSink>(call, again, source, until, true);
            again(next);
          });
  }

  /// Whether the source is still the same queue, and can get another leader.
  bool may_recover() const {
    const auto* def = call_.broker().catalogue().find_queue(call_.vhost(), call_.text("name"));
    return def != nullptr && def->uid == source_ && def->moves() &&
           !call_.broker().queues().faults().is_out_of_service(source_);
  }

  const AdminCall call_;
  const std::function<void(AdminCall&)> again_;
  const metadata::QueueUid source_;
  const Millis until_;
  const bool is_repetition_;
};

}  // namespace

void move_messages_here(const AdminCall& call, const metadata::QueueDef& source) {
  constexpr std::size_t kIdsMax = 1'000;
  const auto queue = call.broker().queues().queue(source.uid);
  if (!queue)
    return call.sink->fail(
        Errc::unsupported,
        "messages of a stream stay where they are: they cannot be moved or dropped");
  if (call.text("target").empty() && call.flag("all"))
    if (const auto allowed = broker::check_unprotected(call.broker(), source); !allowed)
      return call.sink->fail(allowed.error());
  std::vector<broker::Position> chosen;
  for (const auto& id : array_in(call.args, "ids")) {
    const auto position = id.is_string() ? position_of(id.get_string(), source.uid) : std::nullopt;
    if (!position || chosen.size() == kIdsMax)
      return call.sink->fail(Errc::invalid_argument, "ids must be those of messages, at most 1000");
    chosen.push_back(*position);
  }
  std::make_shared<MessageMoveWork>(call, queue, std::move(chosen))->go_on();
}

std::shared_ptr<transport::CallSink> repeating_move_sink(const AdminCall& call,
                                                         metadata::QueueUid source,
                                                         std::function<void(AdminCall&)> again) {
  constexpr Millis kRepeatingMs = 20'000;
  return std::make_shared<RepeatingMoveSink>(
      call, std::move(again), source, call.node.loop().steady_ms() + call.within(kRepeatingMs),
      false);
}

}  // namespace warren::server
