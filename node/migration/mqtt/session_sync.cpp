#include "node/migration/mqtt/session_sync.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <type_traits>
#include <utility>

#include "node/broker/routing/mqtt_bindings.h"
#include "node/cluster_access/slice_loads.h"
#include "node/migration/mqtt/marks.h"
#include "node/migration/mqtt/session_queues.h"

namespace warren::migration {

void SessionSync::tick(const std::shared_ptr<const OldMqtt>& old) {
  if (old_ != old) release_in_background(context_.env, std::exchange(old_, old));
  if (link_) link_->tick();
  if (link_ && link_->has_ended()) {
    const std::unique_ptr<AmqpLink> link = std::move(link_);
    while (!calling_.empty()) end_calls(make_error(Errc::unavailable, link->error()));
  }
  if (!calling_.empty() && (!link_ || link_vhost_ != calling_.front().queue.vhost)) {
    link_vhost_ = calling_.front().queue.vhost;
    link_ = std::make_unique<AmqpLink>(context_.env, context_.old, Side::old, link_vhost_,
                                       "sessions", AmqpLink::Events{[this] { call_old(); }});
  }
  call_old();
  if (round_began_ != 0 && !is_walking_ && jobs_ == 0) end_round();
  if (round_began_ == 0 && context_.env.steady_ms() >= round_at_) {
    round_began_ = context_.env.steady_ms();
    round_ = {old_->estate->asked_at, context_.stopping};
    cursor_ = {};
    is_walking_ = true;
  }
  if (!is_walking_ || std::exchange(is_slicing_, true)) return;
  context_.env.in_slices(
      [run = lifetime_.guard([this](bool& more) { more = is_slicing_ = step(); })] {
        bool more = false;
        run(more);
        return more;
      });
}

bool SessionSync::step() {
  constexpr std::size_t kJobsMax = 128;
  if (jobs_ >= kJobsMax) return false;
  if (go_to_next_queue()) {
    visit();
    keep_alive();
    return true;
  }
  const auto vhost = old_->estate->vhosts.upper_bound(cursor_.vhost);
  is_walking_ = vhost != old_->estate->vhosts.end();
  if (is_walking_) cursor_ = {*vhost, std::string(broker::routing::kMqttQueuePrefix)};
  return is_walking_;
}

/// Walks over the queues of both brokers, and over the marks of deleted ones.
bool SessionSync::go_to_next_queue() {
  const metadata::Vhost* vhost = context_.env.catalogue().find_vhost(cursor_.vhost);
  if (vhost == nullptr || !old_->estate->vhosts.contains(cursor_.vhost)) return false;
  std::string_view next;
  const auto offer = [&next](std::string_view name) {
    if (name.starts_with(broker::routing::kMqttQueuePrefix) && (next.empty() || name < next))
      next = name;
  };
  if (const auto at = vhost->queues.upper_bound(cursor_.name); at != vhost->queues.end())
    offer(at->first);
  if (const auto at = old_->queues.upper_bound(cursor_);
      at != old_->queues.end() && at->first.vhost == cursor_.vhost)
    offer(at->first.name);
  const std::string marks = mark_key(context_.record, MarkKind::queue, "");
  if (const auto at = vhost->client_state.upper_bound(marks + cursor_.name);
      at != vhost->client_state.end() && at->first.starts_with(marks))
    offer(std::string_view(at->first).substr(marks.size()));
  cursor_.name = next;
  return !next.empty();
}

void SessionSync::visit() {
  const auto* queue = context_.env.catalogue().find_queue(cursor_.vhost, cursor_.name);
  if (queue != nullptr && is_session_queue(*queue) && needs_stand_in(cursor_.name, *old_->estate)) {
    round_.has_stand_ins = true;
    if (context_.record.phase == Phase::returning)
      round_.left_behind.add(
          describe("queue", cursor_) +
          " stays here with its messages, because the old broker cannot keep such subscriptions");
  }
  if (const auto changed = changed_at_.find(cursor_);
      changed != changed_at_.end() && changed->second >= old_->estate->asked_at)
    return;
  Job job{cursor_, merge_session(context_, *old_, cursor_)};
  if (job.changes.empty()) return;
  ++jobs_;
  if (!job.changes.vanished.empty()) return delete_if_empty(job);
  if (job.changes.on_old.empty()) return change_here(job);
  calling_.push_back(std::move(job));
}

/// The change fails if the entry has changed meanwhile, and the next round then looks again.
void SessionSync::keep_alive() {
  const auto* queue = context_.env.catalogue().find_queue(cursor_.vhost, cursor_.name);
  auto change = queue == nullptr ? std::nullopt : postpone_expiry(context_, *queue);
  if (!change) return;
  ++jobs_;
  commit_all(context_.env, {std::move(*change)},
             lifetime_.guard([this](const Result<void>&) { --jobs_; }));
}

void SessionSync::end_round() {
  constexpr Millis kPauseMinMs = 100, kPauseMaxMs = 3000, kFailurePauseMs = 1000;
  const Millis now = context_.env.steady_ms();
  round_at_ = now + std::clamp(2 * (now - std::exchange(round_began_, 0)),
                               round_.errors.empty() ? kPauseMinMs : kFailurePauseMs, kPauseMaxMs);
  last_ = std::move(round_);
  std::erase_if(changed_at_,
                [this](const auto& changed) { return changed.second < old_->estate->asked_at; });
}

template <class Ok, class Method>
void SessionSync::send(const Method& method) {
  link_->client().call<Ok>(
      method,
      [this]([[maybe_unused]] const Ok& answer) {
        Job& job = calling_.front();
        bool is_used = false;
        if constexpr (std::is_same_v<Ok, amqp::QueueDeclareOk>)
          is_used = answer.consumer_count != 0;
        if (is_used && job.changes.if_used) job.changes.here = {*job.changes.if_used};
        if (is_used && !job.changes.if_used)
          end_calls(make_error(Errc::conflict, "it has a consumer"));
        else if (is_used || ++job.calls_done == job.changes.on_old.size())
          end_calls({});
        call_old();
      },
      [this](std::uint16_t, const std::string& text) {
        end_calls(make_error(Errc::unavailable, text));
        call_old();
      });
  link_->flush();
}

void SessionSync::call_old() {
  if (calling_.empty() || !link_ || !link_->can_call() ||
      link_vhost_ != calling_.front().queue.vhost)
    return;
  const SessionCall& call = calling_.front().changes.on_old[calling_.front().calls_done];
  const std::string arguments = call.binding.arguments.encode();
  const auto for_queue = [&](auto method) {
    method.queue = call.binding.destination;
    return method;
  };
  const auto for_binding = [&](auto method) {
    method.exchange = call.binding.source;
    method.routing_key = call.binding.routing_key;
    method.arguments.pairs = arguments;
    return for_queue(method);
  };
  using Kind = SessionCall::Kind;
  switch (call.kind) {
    case Kind::purge: return send<amqp::QueuePurgeOk>(for_queue(amqp::QueuePurge{}));
    case Kind::remove: return send<amqp::QueueDeleteOk>(for_queue(amqp::QueueDelete{}));
    case Kind::bind: return send<amqp::QueueBindOk>(for_binding(amqp::QueueBind{}));
    case Kind::unbind: return send<amqp::QueueUnbindOk>(for_binding(amqp::QueueUnbind{}));
    case Kind::require_unused:
    case Kind::declare: break;
  }
  amqp::QueueDeclare declare = for_queue(amqp::QueueDeclare{});
  declare.passive = call.kind == Kind::require_unused;
  declare.durable = true;
  declare.arguments.pairs = arguments;
  send<amqp::QueueDeclareOk>(declare);
}

void SessionSync::end_calls(const Result<void>& result) {
  const Job job = std::move(calling_.front());
  calling_.pop_front();
  if (result || job.calls_done != 0) changed_at_[job.queue] = context_.env.steady_ms();
  result ? change_here(job) : end_job(job.queue, result);
}

void SessionSync::delete_if_empty(const Job& job) {
  round_.since = last_.since;  // a session that stays is paired in the next round
  std::vector<SliceLoad> questions;
  questions.reserve(job.changes.vanished.size());
  for (const metadata::QueueUid uid : job.changes.vanished)
    questions.push_back({uid, 1, {}, false});
  const Reply on_deleted = lifetime_.guard([this, job](const Result<Body>& answer) {
    if (!answer && answer.error().code == Errc::unavailable)
      return end_job(job.queue, answer.error());
    change_here(job);
  });
  load_slices(context_.env, std::move(questions),
              lifetime_.guard([this, job, on_deleted](const std::vector<Result<Loaded>>& answers) {
                for (const Result<Loaded>& answer : answers) {
                  if (!answer && answer.error().code != Errc::not_found)
                    return end_job(job.queue, answer.error());
                  if (answer && answer->messages != 0) return change_here(job);
                }
                context_.env.call("delete_queue",
                                  {{{"vhost", job.queue.vhost},
                                    {"name", job.queue.name},
                                    {"if_unused", true},
                                    {"if_empty", true}}},
                                  on_deleted);
              }));
}

void SessionSync::change_here(const Job& job) {
  const Reply on_answer = lifetime_.guard([this, name = job.queue](const Result<Body>& answer) {
    // The other queue of the session may have registered it at the same time.
    if (!answer && answer.error().code == Errc::unavailable) round_.since = last_.since;
    end_job(name,
            answer || answer.error().code == Errc::unavailable ? Result<void>() : answer.error());
  });
  if (!job.changes.queue.empty())
    round_.since = last_.since;  // its bindings follow in the next round
  commit_all(context_.env, job.changes.here,
             lifetime_.guard([this, on_answer, name = job.queue, queue = job.changes.queue,
                              session = job.changes.session](const Result<void>& result) {
               if (!result || (queue.empty() && session.empty())) return end_job(name, result);
               Body request;
               if (queue.empty())
                 request.fields["entries"] = json::array(1, session);
               else
                 request.fields["definitions"] =
                     fmt::format(R"({{"queues":[{}]}})", json::serialize(queue));
               context_.env.call(queue.empty() ? "load_mqtt_state" : "import_definitions",
                                 std::move(request), on_answer);
             }));
}

void SessionSync::end_job(const ObjectName& queue, const Result<void>& result) {
  --jobs_;
  if (!result)
    round_.errors.add(fmt::format("the MQTT session of {} cannot be copied: {}",
                                  describe("queue", queue), result.error().text));
}

void SessionSync::report(Report& report) const {
  if (last_.since < report.since) ++report.unchecked;
  if (jobs_ != 0 || (last_.has_stand_ins && !last_.stops)) ++report.busy;
  for (std::string& text : last_.errors.all()) report.obstacles.add(std::move(text));
  for (std::string& text : last_.left_behind.all()) report.left_behind.add(std::move(text));
}

}  // namespace warren::migration
