#include "node/control/repair/faulty_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <set>

#include "base/text.h"
#include "node/app/app.h"
#include "node/broker/oversight/auto_delete.h"

namespace warren::server {

namespace {

constexpr Millis kFaultPollMs = 20;
constexpr Millis kLongestRetryWaitMs = 3'600'000;  // A long log may have to be read again.
constexpr Millis kFaultSettleMs = 30'000;

broker::QueueFaults& queue_faults(const AdminCall& call) { return call.broker().queues().faults(); }

std::string node_of_fault(const AdminCall& call, std::uint64_t member) {
  const auto* known = call.broker().catalogue().find_member(member);
  return known != nullptr ? known->name : call.node.settings().node_name;
}

/// The queue that the call names. If there is none, the call has failed.
const metadata::QueueDef* named_faulty_queue(const AdminCall& call) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  const std::string name = call.text("name");
  const bool is_exchange = call.flag("exchange");
  const auto* def = is_exchange ? catalogue.find_delay(call.vhost(), name)
                                : catalogue.find_queue(call.vhost(), name);
  if (def == nullptr)
    call.sink->fail(Errc::not_found, fmt::format("no {} '{}' in vhost '{}'",
                                                 is_exchange ? "exchange with messages" : "queue",
                                                 name, call.vhost()));
  return def;
}

using OnCopyDone = std::function<void(const Result<void>&)>;
using CopyAction = void (*)(const AdminCall&, const metadata::QueueDef&, const OnCopyDone&);

/// Applies `action` to the copies of the members, and continues if all succeed. The other members
/// get the same call with `local`.
void act_on_copies(AdminCall call, const metadata::QueueDef& def, const char* method,
                   CopyAction action, std::set<std::uint64_t> members,
                   const std::function<void()>& then) {
  const bool includes_self = members.erase(call.app->group()->self().value) + members.erase(0) != 0;
  std::vector<std::string> nodes;
  nodes.reserve(members.size());
  for (const std::uint64_t member : members) nodes.push_back(node_of_fault(call, member));
  struct Parts {
    int open{2};
    Result<void> result{};
  };
  const OnCopyDone end_part = [sink = call.sink, then,
                               parts = std::make_shared<Parts>()](const Result<void>& result) {
    if (!result) parts->result = result;
    if (--parts->open == 0) parts->result ? then() : sink->fail(parts->result.error());
  };
  includes_self ? action(call, def, end_part) : end_part({});
  if (nodes.empty()) return end_part({});
  call.args["local"] = true;
  call.node.cluster().ask_members(
      nodes, method, call.args, call.within(kLongestRetryWaitMs),
      [end_part](const std::vector<transport::NodeAnswer>& answers) {
        for (const auto& [node, answer] : answers)
          if (!answer)
            return end_part(
                make_error(answer.error().code, fmt::format("{}: {}", node, answer.error().text)));
        end_part({});
      });
}

OnCopyDone answer_for_copy(const AdminCall& call, const char* message) {
  return [sink = call.sink, message](const Result<void>& result) {
    result ? sink->done({{"message", message}}) : sink->fail(result.error());
  };
}

/// Answers with `message` as soon as `is_settled` holds, and fails if that takes too long.
void answer_when(const AdminCall& call, metadata::QueueUid uid,
                 const std::function<bool(const metadata::QueueDef&)>& is_settled,
                 const std::string& message, Millis until = 0) {
  if (!call.goes_on()) return;
  const auto* def = call.broker().catalogue().find_queue(uid);
  if (def == nullptr) return call.sink->fail(Errc::not_found, "the queue has been deleted");
  if (is_settled(*def)) return call.sink->done({{"message", message}});
  const Millis now = call.node.loop().steady_ms();
  if (until == 0) until = now + call.within(kFaultSettleMs) * 2 / 3;
  if (now >= until)
    return call.sink->fail(Errc::unavailable,
                           "the queue has no leader, or has failed again; see 'rabbitmqctl explain "
                           "queue'");
  later(call.node, call.sink, kFaultPollMs,
        [=] { answer_when(call, uid, is_settled, message, until); });
}

// ---- retry_queue --------------------------------------------------------------------------------

void await_own_retry(const AdminCall& call, metadata::QueueUid uid, const OnCopyDone& done) {
  if (!call.app_runs()) return done(make_error(Errc::unavailable, "the broker has stopped"));
  const auto& own = queue_faults(call).own();
  const auto fault = own.find(uid);
  if (fault == own.end()) return done({});
  if (!fault->second.is_retrying)
    return done(
        make_error(Errc::unavailable, "the copy has failed again: " + fault->second.notice.cause));
  later(call.node, call.sink, kFaultPollMs, [=] { await_own_retry(call, uid, done); });
}

void retry_own_copy(const AdminCall& call, const metadata::QueueDef& def, const OnCopyDone& done) {
  broker::review_halted_auto_delete_queues(call.broker());
  const auto begun = queue_faults(call).retry(def.uid);
  begun ? await_own_retry(call, def.uid, done) : done(begun);
}

void retry_queue(AdminCall& call) {
  const metadata::QueueDef* const def = named_faulty_queue(call);
  if (def == nullptr) return;
  const metadata::QueueUid uid = def->uid;
  if (call.flag("local"))
    return retry_own_copy(call, *def, answer_for_copy(call, "This node's copy is in service"));
  std::set<std::uint64_t> members;
  for (const auto& [member, notice] : queue_faults(call).of(uid)) members.insert(member);
  if (members.empty())
    return call.sink->done({{"message", "No reachable copy of the queue is out of service"}});
  const auto is_back = [call](const metadata::QueueDef& now) {
    return queue_faults(call).of(now.uid).empty() &&
           (!now.moves() || call.broker().queues().leader_of(now.uid) != 0);
  };
  const std::string message =
      def->moves() ? "The queue is back in service" : "The queue is back in service, and is empty";
  act_on_copies(call, *def, "retry_queue", retry_own_copy, members,
                [=] { answer_when(call, uid, is_back, message); });
}

// ---- fail_queue ---------------------------------------------------------------------------------

void fail_own_copy(const AdminCall& call, const metadata::QueueDef& def, const OnCopyDone& done) {
  if (def.moves() ? !def.has_copy(call.app->group()->self().value)
                  : !call.broker().queues().served(def.uid))
    return done(make_error(Errc::not_found, "this node has no copy of the queue"));
  if (!queue_faults(call).own().contains(def.uid))
    queue_faults(call).report(def.uid, "an operator has run fail_queue");
  done({});
}

void fail_queue(AdminCall& call) {
  const metadata::QueueDef* const def = named_faulty_queue(call);
  if (def == nullptr) return;
  const metadata::QueueUid uid = def->uid;
  if (!call.flag("force"))
    return call.sink->fail(Errc::conflict,
                           "the queue would stop serving its clients, and would lose the messages "
                           "that are only in memory; repeat the command with --force");
  if (call.flag("local"))
    return fail_own_copy(call, *def, answer_for_copy(call, "This node's copy is out of service"));
  std::set<std::uint64_t> members(def->replicas.begin(), def->replicas.end());
  if (!def->moves()) members = {def->home};
  const auto is_out = [call](const metadata::QueueDef& now) {
    return queue_faults(call).is_out_of_service(now.uid);
  };
  act_on_copies(call, *def, "fail_queue", fail_own_copy, members,
                [=] { answer_when(call, uid, is_out, "The queue is out of service"); });
}

}  // namespace

std::vector<std::string> fault_reasons(const AdminCall& call, const metadata::QueueDef& def) {
  std::vector<std::string> reasons;
  const Millis now = call.node.loop().wall_ms();
  for (const auto& [member, notice] : queue_faults(call).of(def.uid))
    reasons.push_back(fmt::format("the copy on {} went out of service {} s ago: {}",
                                  node_of_fault(call, member),
                                  std::max<Millis>(0, now - notice.wall_ms) / 1000, notice.cause));
  if (reasons.empty()) return reasons;
  const std::string retry =
      printed_command("rabbitmqctl retry_queue", {"-p", def.vhost}, {def.name},
                      std::vector<std::string>(def.delays ? 1 : 0, "--exchange"));
  if (!queue_faults(call).is_out_of_service(def.uid))
    reasons.push_back("this command brings the copy back: " + retry);
  else if (def.moves())
    reasons.push_back(
        "its stored messages are untouched: 'rabbitmqctl backup create' saves them, 'rabbitmqctl "
        "delete_queue' gives them up, and this command tries it again: " +
        retry);
  else if (def.durable && !def.exclusive)
    reasons.emplace_back("its stored messages are untouched: a restart of its node tries it again");
  else
    reasons.push_back("its messages were only in memory; this command starts it empty: " + retry);
  return reasons;
}

void add_fault_methods(AdminTable& table) {
  table["retry_queue"] = {Needs::app_and_vhost, retry_queue};
  table["fail_queue"] = {Needs::app_and_vhost, fail_queue};
}

}  // namespace warren::server
