#include "node/broker/deletion/unseen_copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "cluster/metadata/remainder.h"
#include "node/broker/attribution.h"
#include "node/broker/broker.h"
#include "node/broker/object_limits.h"
#include "node/broker/owners/local_owners.h"
#include "node/queues/pipe/pipes.h"

namespace warren::broker {
namespace {

using Members = std::set<std::uint64_t>;

std::vector<std::uint64_t> holders_of(const metadata::QueueDef& queue) {
  if (!queue.moves()) return {queue.home};
  std::vector<std::uint64_t> holders = queue.replicas;
  holders.insert(holders.end(), queue.leaving.begin(), queue.leaving.end());
  return holders;
}

bool has_ended(Broker& broker, std::uint64_t member) {
  // Without any silence, only the proven end of the process makes a reaction due.
  return broker.catalogue().find_member(member) == nullptr ||
         broker.clients().owners().silent_members.is_due(membership::Reaction::delete_queues,
                                                         member, 0);
}

bool answers(Broker& broker, std::uint64_t member) {
  return member == 0 || member == broker.options().self ||
         (broker.pipes().answers(member) && !broker.env().suspects(member));
}

/// If each member has a copy, the majority that commits the deletion includes a deciding one.
bool can_confirm_in_minority(const Broker& broker, const metadata::QueueDef& queue) {
  return queue.outlasts_clients() && !metadata::is_remainder(queue) &&
         queue.replicas.size() < broker.catalogue().members().size();
}

/// The queues that a command deletes, apart from those of a virtual host. The queue of a holding
/// exchange is left out, because a publish to an exchange needs a lease.
std::vector<const metadata::QueueDef*> queues_at_risk(const Broker& broker,
                                                      const metadata::Command& command) {
  std::vector<const metadata::QueueDef*> queues;
  if (const auto* one = std::get_if<metadata::DeleteQueue>(&command))
    queues.push_back(broker.catalogue().find_queue(one->vhost, one->name));
  if (const auto* several = std::get_if<metadata::DeleteQueues>(&command))
    for (const auto uid : several->uids) queues.push_back(broker.catalogue().find_queue(uid));
  std::erase_if(queues, [&broker](const metadata::QueueDef* queue) {
    return queue == nullptr || !can_confirm_in_minority(broker, *queue);
  });
  return queues;
}

bool deletes_vhost(const metadata::Command& command) {
  return std::holds_alternative<metadata::DeleteVhost>(command);
}

/// The other members whose silence could stop the commands.
Members members_concerned(const Broker& broker, const std::vector<metadata::Command>& commands) {
  Members members;
  for (const metadata::Command& command : commands) {
    if (deletes_vhost(command))
      for (const auto& [id, member] : broker.catalogue().members())
        if (member.holds_copies()) members.insert(id);
    for (const metadata::QueueDef* queue : queues_at_risk(broker, command))
      for (const auto holder : holders_of(*queue)) members.insert(holder);
  }
  members.erase(0);
  members.erase(broker.options().self);
  return members;
}

/// A node that has ended counts for neither side, because it may have handed its vote over.
Result<void> check_copies(Broker& broker, const metadata::QueueDef& queue, const Members& unseen) {
  std::string nodes;
  int lead_of_unseen = 0;
  for (const auto holder : holders_of(queue)) {
    if (has_ended(broker, holder)) continue;
    lead_of_unseen += unseen.contains(holder) ? 1 : -1;
    if (unseen.contains(holder))
      nodes += fmt::format("{}'{}'", nodes.empty() ? "" : ", ", broker.env().member_name(holder));
  }
  if (lead_of_unseen <= 0) return {};
  return make_error(Errc::unavailable,
                    fmt::format("no answer from {}, which may still confirm messages for queue "
                                "'{}' in vhost '{}'; wait, delete with the tool's --force, or use "
                                "forget_cluster_node",
                                nodes, queue.name, queue.vhost));
}

/// A proposal that waits for the answers to its pings.
struct Proposal {
  Broker& broker;
  std::vector<metadata::Command> commands;
  std::function<void(std::vector<Result<void>>)> done;  ///< empty once the decision is made
  Requester requester;
  Members unseen;
  std::size_t awaited{1};
  Millis since{broker.steady_ms()};

  Result<void> check(const metadata::Command& command) const {
    for (const metadata::QueueDef* queue : queues_at_risk(broker, command))
      if (auto seen = check_copies(broker, *queue, unseen); !seen) return seen;
    const auto* deletion = std::get_if<metadata::DeleteVhost>(&command);
    if (const auto* vhost = deletion ? broker.catalogue().find_vhost(deletion->name) : nullptr)
      for (const auto& [name, queue] : vhost->queues)
        if (can_confirm_in_minority(broker, *queue))
          if (auto seen = check_copies(broker, *queue, unseen); !seen) return seen;
    return {};
  }

  /// The queues of a virtual host are visited at most once, and only if a member is silent.
  void count_answer() {
    if (!done || (--awaited != 0 && std::ranges::any_of(commands, deletes_vhost))) return;
    std::erase_if(unseen, [this](std::uint64_t member) { return has_ended(broker, member); });
    Result<void> verdict;
    for (const metadata::Command& command : commands)
      if (verdict && !unseen.empty()) verdict = check(command);
    if (!verdict && awaited != 0) return;
    if (verdict && has_gone_after_delay(requester, broker.steady_ms() - since))
      verdict = make_error(Errc::timeout, "the caller has left before the change was proposed");
    if (verdict)
      return broker.env().propose(std::move(commands), std::exchange(done, {}), requester);
    std::exchange(done, {})(std::vector<Result<void>>(commands.size(), verdict));
  }
};

}  // namespace

void propose_unless_copies_are_unseen(Broker& broker, std::vector<metadata::Command> commands,
                                      std::function<void(std::vector<Result<void>>)> done,
                                      const Requester& requester) {
  const Members concerned = members_concerned(broker, commands);
  if (concerned.empty() || broker.env().lacks_majority())
    return broker.env().propose(std::move(commands), std::move(done), requester);
  const auto proposal = std::make_shared<Proposal>(
      Proposal{broker, std::move(commands), std::move(done), requester, concerned});
  for (const auto member : concerned) {
    if (!answers(broker, member)) continue;
    // An earlier release knows no ping, so only the failure detector can tell.
    if (!has_lasting_transfers(broker)) {
      proposal->unseen.erase(member);
      continue;
    }
    ++proposal->awaited;
    pipe::DebtQuestions(broker.pipes())
        .ask(member, "", [proposal, member](std::optional<std::uint64_t> reply) {
          if (reply) proposal->unseen.erase(member);
          proposal->count_answer();
        });
  }
  proposal->count_answer();
}

bool has_lost_most_copies(Broker& broker, const metadata::QueueDef& queue) {
  const auto holders = holders_of(queue);
  const auto is_lost = [&broker](std::uint64_t member) { return !answers(broker, member); };
  return queue.outlasts_clients() &&
         2 * std::ranges::count_if(holders, is_lost) > std::ssize(holders);
}

void force_deletions(Broker& broker, const Actor& actor, std::vector<metadata::Command> commands,
                     std::function<void(Result<void>)> done) {
  if (auto allowed = check_limits(broker, commands); !allowed) return done(std::move(allowed));
  auto answer = [attribution = Attribution::begin(broker, actor, commands),
                 done = std::move(done)](const std::vector<Result<void>>& results) {
    const auto failed = std::ranges::find_if(results, [](const auto& result) { return !result; });
    const Result<void> outcome = failed == results.end() ? Result<void>() : *failed;
    if (attribution) attribution->end(outcome);
    done(outcome);
  };
  broker.env().propose(std::move(commands), std::move(answer), actor.requester);
}

}  // namespace warren::broker
