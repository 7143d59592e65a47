#include "node/control/messages/message_move.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/control/messages/move_steps.h"
#include "node/control/messages/queue_work.h"

namespace warren::server {
namespace {

MoveRequest move_request_of(const AdminCall& call, std::vector<broker::Position> chosen) {
  return {.target = call.text("target"),
          .chosen = std::move(chosen),
          .all = call.flag("all"),
          .allows_drops = !flag_in(call.args, "refuse_drops", true),
          .from = std::max<broker::Position>(1, number_in(call.args, "from")),
          .until = number_in(call.args, "until")};
}

void answer_move(transport::CallSink& sink, const Result<MoveProgress>& progress) {
  if (!progress) return sink.fail(progress.error());
  boost::json::object result{{"moved", progress->moved}, {"missing", progress->missing},
                             {"more", progress->more},   {"at", progress->at},
                             {"from", progress->from},   {"until", progress->until}};
  if (progress->is_uncertain) result["uncertain"] = true;
  sink.done(result);
}

class MessageMoveWork final : public QueueWork {
 public:
  MessageMoveWork(const AdminCall& call, const std::shared_ptr<broker::Queue>& queue,
                  std::vector<broker::Position> chosen)
      : QueueWork(call, queue->def().uid, "move_messages"),
        steps_(*this, queue, move_request_of(call, std::move(chosen)),
               [sink = call.sink](const auto& progress) { answer_move(*sink, progress); }) {}

 private:
  bool step(broker::ServedQueue& served) override { return steps_.step(served); }

  MoveSteps steps_;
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
    if (!position)
      return call.sink->fail(Errc::invalid_argument,
                             fmt::format("{:.60} is not a message id", boost::json::serialize(id)));
    if (chosen.size() == kIdsMax)
      return call.sink->fail(Errc::invalid_argument, "one call takes at most 1000 ids");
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
