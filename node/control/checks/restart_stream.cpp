#include "node/control/checks/restart_stream.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "node/control/copies/admin_copies.h"
#include "node/control/listings/await_leaders.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

namespace {

constexpr Millis kRestartLimit = 15'000;

void fail_without_stream(const AdminCall& call) {
  call.sink->fail(Errc::not_found,
                  fmt::format("no stream '{}' in vhost '{}'", call.text("name"), call.vhost()));
}

void fail_without_stream_leader(const AdminCall& call) {
  call.sink->fail(Errc::unavailable,
                  "the stream has no leader; `rabbitmqctl explain queue` tells why");
}

/// Answers when a leader serves the stream in a term after `before`.
void await_stream_election(const AdminCall& call, metadata::QueueUid uid, raft::Term before,
                           Millis until) {
  if (!call.goes_on()) return;
  const raft::Core* core = call.app->group()->replica().core(uid);
  if (core == nullptr) return fail_without_stream(call);
  const std::uint64_t leader = call.broker().queues().leader_of(uid);
  if (core->term() > before && leader != 0 && raft::NodeId(leader) == core->leader())
    return call.sink->done(boost::json::object{
        {"message", fmt::format("The stream has held a new election. Node {} leads it in term {}.",
                                call.app->member_name(leader), core->term())}});
  if (call.node.loop().steady_ms() >= until) return fail_without_stream_leader(call);
  constexpr Millis kLookEvery = 10;
  later(call.node, call.sink, kLookEvery,
        [call, uid, before, until] { await_stream_election(call, uid, before, until); });
}

/// Requires: this node leads the stream.
void begin_stream_election(const AdminCall& call, metadata::QueueUid uid) {
  auto& replica = call.app->group()->replica();
  const raft::Core* core = replica.core(uid);
  if (core == nullptr) return fail_without_stream_leader(call);
  const raft::Term before = core->term();
  call.app->queue_groups().flush();  // Records that nobody waits for belong to the old term.
  replica.nominate(uid);
  call.node.loop().want_turn();
  await_stream_election(call, uid, before,
                        call.node.loop().steady_ms() + call.within(kRestartLimit) * 2 / 3);
}

void restart_led_stream(AdminCall& call, const metadata::QueueDef& def) {
  const std::uint64_t leader = call.broker().queues().leader_of(def.uid);
  if (leader == 0) return fail_without_stream_leader(call);
  const std::string leader_name = call.app->member_name(leader);
  if (const std::string preferred = call.text("preferred_leader_node");
      !preferred.empty() && preferred != leader_name) {
    call.args["node"] = preferred;
    return hand_over_lead(
        call, def, preferred,
        {{"message", fmt::format("The stream's leader has moved from node {} to node {}.",
                                 leader_name, preferred)}});
  }
  if (raft::NodeId(leader) == call.app->group()->self())
    return begin_stream_election(call, def.uid);
  if (call.flag("local_only"))
    return call.sink->fail(Errc::unavailable, "the stream's leader has just changed; try again");
  call.node.cluster().ask_members(
      {leader_name}, "restart_stream",
      {{"vhost", def.vhost}, {"name", def.name}, {"local_only", true}}, call.within(kRestartLimit),
      [call](const std::vector<transport::NodeAnswer>& answers) {
        const auto& answer = answers.front().answer;
        answer ? call.sink->done(answer->result) : call.sink->fail(answer.error());
      });
}

}  // namespace

void restart_stream(AdminCall& call) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr || def->type != metadata::QueueType::stream) return fail_without_stream(call);
  if (!def->moves())
    return call.sink->fail(Errc::unsupported,
                           "the stream is not replicated, so it has no leader to elect");
  await_leaders(call.node, {def->uid}, [call, uid = def->uid]() mutable {
    if (!call.goes_on()) return;
    const auto* now = call.broker().catalogue().find_queue(uid);
    now != nullptr ? restart_led_stream(call, *now) : fail_without_stream(call);
  });
}

}  // namespace warren::server
