#include "node/runtime/recovery_progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "cluster/metadata/witness.h"
#include "cluster/raft/quorum.h"
#include "cluster/replica/pacer.h"
#include "node/app/app.h"
#include "node/queues/logs/group_members.h"

namespace warren::server {

namespace {

bool expects_leader(broker::Broker& broker, metadata::QueueUid uid) {
  const metadata::QueueDef* def = broker.catalogue().find_queue(uid);
  const auto queue = broker.queues().endpoint(uid);
  if (def == nullptr || !queue || !queue->reachable()) return false;
  const auto running = std::ranges::count_if(def->replicas, [&broker](std::uint64_t member) {
    return member == broker.options().self || !broker.env().suspects(member);
  });
  // One of two copies is enough if it has the only vote, or with a witness.
  const bool half_is_enough = queue_logs::has_one_vote(*def, broker.catalogue()) ||
                              metadata::has_witness(broker.catalogue().members());
  const std::size_t copies = def->replicas.size();
  return half_is_enough ? !raft::is_majority(std::ssize(def->replicas) - running, copies)
                        : raft::is_majority(running, copies);
}

}  // namespace

PendingElections pending_elections(broker::Broker& broker) {
  constexpr std::size_t kFromEachEnd = 128;
  const auto& leaderless = broker.queues().leaderless();
  const std::size_t pairs = std::min(kFromEachEnd, leaderless.size());
  std::size_t expecting = 0;
  // Elections proceed in the order of the uids, so the queues that are stuck gather at the front.
  auto front = leaderless.begin();
  auto back = leaderless.rbegin();
  for (std::size_t n = 0; n < pairs; ++n)
    for (const metadata::QueueUid uid : {*front++, *back++})
      if (expects_leader(broker, uid)) ++expecting;
  return {leaderless.size(), broker.queues().replicated_count(), pairs != 0 && expecting >= pairs};
}

std::size_t copies_catching_up(App& app) {
  const replica::Pacer& pacer = app.group()->replica().pacer();
  return pacer.backlog(replica::Work::catch_up) + pacer.backlog(replica::Work::refill);
}

boost::json::object recovery_json(const PendingElections& elections, std::size_t catching_up) {
  if (elections.queues == 0 && catching_up == 0) return {};
  std::string text;
  if (elections.queues != 0)
    text = fmt::format("{} of {} replicated queues {}", elections.queues, elections.replicated,
                       elections.are_under_way
                           ? "are waiting for a leader, and queues in use come first"
                           : "have no leader and are not recovering");
  if (catching_up != 0)
    text += fmt::format("{}{} {} catching up", text.empty() ? "" : "; ", catching_up,
                        catching_up == 1 ? "copy is" : "copies are");
  return {{"queues_without_leader", elections.queues},
          {"replicated_queues", elections.replicated},
          {"elections_under_way", elections.are_under_way},
          {"copies_catching_up", catching_up},
          {"text", text}};
}

}  // namespace warren::server
