#include "node/broker/deletion/unseen_copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "base/bound.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/attribution.h"
#include "node/broker/broker.h"
#include "node/broker/object_limits.h"
#include "node/broker/owners/local_owners.h"
#include "node/queues/pipe/pipes.h"

namespace warren::broker {
namespace {

using Members = std::set<std::uint64_t>;

constexpr Bound<std::size_t> kCheckedQueuesPerSlice{"queues checked for unseen copies", 256, 1};
constexpr Bound<Millis> kNoticeLifeMs{"life of a deletion's notice", 60'000, 30'000};
/// Moves wait for this time after a deletion that has failed. Only time with a lease counts.
constexpr Bound<Millis> kCountLifeMs{"life of a count's notice", 10'000, 4'000};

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

/// Returns the deletions among the commands, in the form that DeletionNotices::note() takes.
std::vector<metadata::Command> notices_of(const Broker& broker,
                                          const std::vector<metadata::Command>& commands) {
  std::vector<metadata::Command> notices;
  metadata::DeleteQueues queues;
  for (const metadata::Command& command : commands) {
    if (deletes_vhost(command)) notices.push_back(command);
    for (const auto* queue : queues_at_risk(broker, command)) queues.uids.push_back(queue->uid);
  }
  if (!queues.uids.empty()) notices.emplace_back(std::move(queues));
  return notices;
}

/// The other members whose silence could stop the deletions.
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

/// A node that has ended counts for neither side, because it may have handed its vote over. The
/// catalogue does not say which copies vote, so a silent copy also needs a leader that answers.
Result<void> check_copies(Broker& broker, const metadata::QueueDef& queue, const Members& unseen) {
  std::string nodes;
  int lead_of_unseen = 0;
  for (const auto holder : holders_of(queue)) {
    if (has_ended(broker, holder)) continue;
    lead_of_unseen += unseen.contains(holder) ? 1 : -1;
    if (unseen.contains(holder))
      nodes += fmt::format("{}'{}'", nodes.empty() ? "" : ", ", broker.env().member_name(holder));
  }
  const std::uint64_t leader = queue.moves() ? broker.queues().leader_of(queue.uid) : queue.home;
  const bool is_leader_seen =
      broker.queues().served(queue.uid) ||
      (leader != 0 && !unseen.contains(leader) && !has_ended(broker, leader));
  if (nodes.empty() || (lead_of_unseen <= 0 && is_leader_seen)) return {};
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

  Result<void> verdict{};
  std::size_t scanned{0};               ///< the commands whose virtual hosts have been checked
  std::optional<std::string> behind{};  ///< the last checked queue of the next one

  /// Returns true if the queues of a virtual host have yet to be checked.
  bool count_answer() {
    const bool has_vhost = std::ranges::any_of(commands, deletes_vhost);
    if (!done || (--awaited != 0 && has_vhost)) return false;
    std::erase_if(unseen, [this](std::uint64_t member) { return has_ended(broker, member); });
    verdict = {};
    for (const metadata::Command& command : commands)
      for (const metadata::QueueDef* queue : queues_at_risk(broker, command))
        if (verdict) verdict = check_copies(broker, *queue, unseen);
    if (has_vhost && !unseen.empty()) return true;
    if (verdict || awaited == 0) decide();
    return false;
  }

  /// Checks one slice. Returns true if there are more.
  bool check_vhosts() {
    for (; verdict && scanned < commands.size(); ++scanned, behind.reset()) {
      const auto* deletion = std::get_if<metadata::DeleteVhost>(&commands[scanned]);
      const auto* vhost = deletion ? broker.catalogue().find_vhost(deletion->name) : nullptr;
      if (vhost == nullptr) continue;
      auto at = behind ? vhost->queues.upper_bound(*behind) : vhost->queues.begin();
      for (std::size_t n = 0; verdict && at != vhost->queues.end(); ++n, ++at) {
        if (n == kCheckedQueuesPerSlice) return true;
        broker.work().budget().pay(kMicrosecondOfWork);
        behind = at->first;
        if (can_confirm_in_minority(broker, *at->second))
          verdict = check_copies(broker, *at->second, unseen);
      }
    }
    decide();
    return false;
  }

  void decide() {
    if (verdict && has_gone_after_delay(requester, broker.steady_ms() - since))
      verdict = make_error(Errc::timeout, "the caller has left before the change was proposed");
    if (verdict)
      return broker.env().propose(std::move(commands), std::exchange(done, {}), requester);
    std::exchange(done, {})(std::vector<Result<void>>(commands.size(), verdict));
  }
};

}  // namespace

/// The notice is a DeleteQueue without a name, because one with a name is an inquiry.
void DeletionNotices::announce_count(const metadata::QueueDef& queue) {
  const metadata::Command notice = metadata::DeleteQueue{"", "", queue.uid};
  note(notice);
  pipe::DebtQuestions peers(broker_.pipes());
  for (const auto holder : holders_of(queue))
    if (holder != 0 && holder != broker_.options().self)
      peers.ask(holder, metadata::encode_command(notice), [](auto) {});
}

bool DeletionNotices::is_count_recent(metadata::QueueUid uid) const {
  const auto notice = counted_.find(uid);
  return notice != counted_.end() && broker_.steady_ms() - notice->second < kCountLifeMs / 2;
}

bool DeletionNotices::note(const metadata::Command& deletion) {
  if (const auto* one = std::get_if<metadata::DeleteQueue>(&deletion); one && one->name.empty()) {
    counted_[one->uid] = broker_.steady_ms();
    return true;
  }
  const auto* vhost = std::get_if<metadata::DeleteVhost>(&deletion);
  const auto* queues = std::get_if<metadata::DeleteQueues>(&deletion);
  if (vhost != nullptr) vhosts_[vhost->name] = broker_.steady_ms();
  if (queues != nullptr)
    for (const auto uid : queues->uids) queues_[uid] = broker_.steady_ms();
  return vhost != nullptr || queues != nullptr;
}

/// A node that is only applying a change will know the outcome in a moment.
bool DeletionNotices::is_cut_off() const {
  const metadata::Freshness freshness = broker_.env().freshness();
  return !freshness.is_current && (!freshness.knows_newer || broker_.env().lacks_majority());
}

void DeletionNotices::tick() {
  const Millis now = broker_.steady_ms();
  if (!broker_.env().freshness().is_current) {
    for (auto& [uid, since] : counted_) since = now;
    return;
  }
  std::erase_if(counted_, [now](const auto& notice) { return now - notice.second > kCountLifeMs; });
  const Millis oldest = now - kNoticeLifeMs;
  std::erase_if(queues_, [oldest](const auto& notice) { return notice.second < oldest; });
  std::erase_if(vhosts_, [&](const auto& notice) {
    return notice.second < oldest || broker_.catalogue().find_vhost(notice.first) == nullptr;
  });
}

void propose_unless_copies_are_unseen(Broker& broker, std::vector<metadata::Command> commands,
                                      std::function<void(std::vector<Result<void>>)> done,
                                      const Requester& requester) {
  const auto notices = broker.env().lacks_majority() ? std::vector<metadata::Command>()
                                                     : notices_of(broker, commands);
  if (has_lasting_transfers(broker))
    for (const metadata::Command& notice : notices) broker.queue_deleter().notices().note(notice);
  const Members concerned = members_concerned(broker, notices);
  if (concerned.empty())
    return broker.env().propose(std::move(commands), std::move(done), requester);
  const auto proposal = std::make_shared<Proposal>(
      Proposal{broker, std::move(commands), std::move(done), requester, concerned});
  const auto count_answer = [proposal] {
    if (proposal->count_answer())
      proposal->broker.work().add([proposal] { return proposal->check_vhosts(); });
  };
  for (const auto member : concerned) {
    if (!answers(broker, member)) continue;
    // An earlier release knows no ping, so only the failure detector can tell.
    if (!has_lasting_transfers(broker)) {
      proposal->unseen.erase(member);
      continue;
    }
    ++proposal->awaited;
    pipe::DebtQuestions peers(broker.pipes());
    // The answer to the ping proves that the member has the notices.
    for (const metadata::Command& notice : notices)
      peers.ask(member, metadata::encode_command(notice), [](auto) {});
    peers.ask(member, "", [proposal, member, count_answer](std::optional<std::uint64_t> reply) {
      if (reply) proposal->unseen.erase(member);
      count_answer();
    });
  }
  count_answer();
}

bool has_unseen_copies(Broker& broker, const metadata::QueueDef& queue) {
  Members unseen;
  for (const auto holder : holders_of(queue))
    if (!answers(broker, holder)) unseen.insert(holder);
  return can_confirm_in_minority(broker, queue) && !check_copies(broker, queue, unseen);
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
