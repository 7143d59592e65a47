#include "node/control/leader/metadata_leader.h"

#include <utility>
#include <vector>

namespace warren::server {

namespace json = boost::json;

constexpr Millis kLeaderElectionMs = 5000, kLeaderLookMs = 100;

const metadata::MemberDef* other_metadata_leader(const AdminCall& call) {
  const MetadataGroup& group = *call.app->group();
  if (group.leader() == group.self() ||
      !group.standings().can(group.leader(), membership::Ability::run))
    return nullptr;
  return call.broker().catalogue().find_member(group.leader().value);
}

void ask_metadata_leader(const AdminCall& call, const std::string& leader,
                         const std::string& method, Millis limit,
                         std::function<void(const Result<transport::CallAnswer>&)> then) {
  json::object args = call.args;
  args["forwarded"] = true;
  call.node.cluster().ask_members(
      {leader}, method, args, limit,
      [then = std::move(then)](const std::vector<transport::NodeAnswer>& answers) {
        then(answers.at(0).answer);
      });
}

void run_on_metadata_leader(const AdminCall& call, const std::string& method, LeaderCommand run,
                            Millis waited) {
  if (!call.goes_on()) return;
  if (call.app->group()->leads()) return run(call);
  if (const auto* leader = other_metadata_leader(call);
      leader != nullptr && !call.flag("forwarded"))
    return ask_metadata_leader(call, leader->name, method, call.within(kLeaderCommandMs),
                               [sink = call.sink](const Result<transport::CallAnswer>& answer) {
                                 answer ? sink->done(answer->result) : sink->fail(answer.error());
                               });
  if (waited >= kLeaderElectionMs)
    return call.sink->fail(
        Errc::unavailable,
        "this cluster has no leader; start a majority of its disc nodes, and see "
        "'rabbitmqctl cluster_status'");
  later(call.node, call.sink, kLeaderLookMs,
        [=] { run_on_metadata_leader(call, method, run, waited + kLeaderLookMs); });
}

}  // namespace warren::server
