#include "cluster/membership/duties.h"

#include "cluster/raft/mutant.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace warren::membership {

namespace {

/// Does anybody on the list vote, `member` aside?
bool another_votes(const metadata::Catalogue& catalogue, const Counted& counted, std::uint64_t member) {
  const std::vector<raft::NodeId>& voters = counted.config.voters;
  return std::any_of(voters.begin(), voters.end(), [&](raft::NodeId voter) {
    return voter.value != member && catalogue.find_member(voter.value) != nullptr;
  });
}

}  // namespace

std::vector<metadata::MemberDef> listed(const metadata::Catalogue& catalogue) {
  std::vector<metadata::MemberDef> out;
  for (const auto& [id, member] : catalogue.members()) out.push_back(member);
  return out;
}

std::vector<metadata::Command> introduction(const LocalState& self, const std::string& self_name,
                                            const std::string& wanted_name, std::vector<std::string> flags,
                                            const metadata::Catalogue& catalogue, const Counted& counted) {
  std::vector<metadata::Command> out;
  if (catalogue.cluster().id.empty())
    out.emplace_back(metadata::PutCluster{{self.cluster_id, wanted_name.empty() ? self_name : wanted_name, std::move(flags)}});
  const std::uint64_t number = member_number(self.node_id);
  const auto* entry = catalogue.find_member(number);
  const bool founder = entry == nullptr && catalogue.members().empty();
  const bool needed = entry == nullptr && !WARREN_MUTANT(45) && counted.config.is_voter(raft::NodeId(number)) &&
                      !another_votes(catalogue, counted, number);
  if (founder || needed || (entry != nullptr && entry->name != self_name)) {
    metadata::PutMember put{{number, self.node_id, self_name, self.ram, self.witness}};
    // This node was to come back as that one, and did not.
    const auto* unborn = needed ? catalogue.find_member(std::string_view(self_name)) : nullptr;
    if (unborn != nullptr) put.replaces = unborn->id;
    out.emplace_back(std::move(put));
  }
  return out;
}

std::vector<metadata::MemberDef> kept_in_touch(const std::vector<metadata::MemberDef>& knew,
                                               const metadata::Catalogue& catalogue, const Counted& counted) {
  std::vector<metadata::MemberDef> out = listed(catalogue);
  for (const auto& member : knew) {
    if (catalogue.find_member(member.id) != nullptr || WARREN_MUTANT(44)) continue;
    if (counted.changing || counted.config.is_member(raft::NodeId(member.id))) out.push_back(member);
  }
  return out;
}

std::vector<metadata::MemberDef> known_at_start(const std::vector<metadata::MemberDef>& knew,
                                                const metadata::Catalogue& catalogue) {
  std::vector<metadata::MemberDef> out = knew;
  for (const auto& entry : catalogue.members()) {
    const metadata::MemberDef& member = entry.second;  // older clangs let no lambda use a structured binding
    const bool there = std::any_of(knew.begin(), knew.end(), [&](const auto& other) { return other.id == member.id; });
    if (!there) out.push_back(member);
  }
  return out;
}

std::optional<LocalState> remembered(const LocalState& self, const metadata::Catalogue& catalogue,
                                     const Counted& counted) {
  if (catalogue.find_member(member_number(self.node_id)) == nullptr) return std::nullopt;
  LocalState now = self;
  now.members = kept_in_touch(self.members, catalogue, counted);
  for (metadata::MemberDef& member : now.members) member.out_marks.clear();  // only the catalogue has these
  now.synced = !now.ram;
  now.flags = catalogue.cluster().flags;
  if (!catalogue.cluster().name.empty()) now.cluster_name = catalogue.cluster().name;
  if (now == self) return std::nullopt;
  return now;
}

bool caught_up(const raft::Core& leader, raft::NodeId learner) {
  // It will have them within a moment.
  constexpr raft::Index kMayLack = 64;
  constexpr std::uint64_t kMayLackBytes = 1ULL << 20;
  const raft::Progress* progress = leader.progress(learner);
  if (progress == nullptr || progress->match() == 0 || progress->match() < leader.log().base_index())
    return false;
  // A member that has lost entries may keep its identity. It counts again once it has all of them.
  if (progress->match() < progress->lost()) return false;
  const raft::Index has = progress->match(), wanted = leader.commit_index();
  if (has + 1 >= wanted) return true;
  if (has + kMayLack < wanted) return false;
  std::uint64_t bytes = 0;
  for (raft::Index lacks = has + 1; lacks <= wanted && bytes <= kMayLackBytes; ++lacks) {
    const std::uint64_t size = leader.size_of(lacks);
    // The size of an entry on disc is known only if the entry has been sent.
    if (size == 0) return progress->next() > wanted && progress->inflight_bytes() <= kMayLackBytes + leader.uncommitted_bytes();
    bytes += size;
  }
  return bytes <= kMayLackBytes;
}

Result<void> may_dismiss(const metadata::Catalogue& catalogue, const Counted& counted, std::uint64_t member) {
  if (!counted.config.is_voter(raft::NodeId(member)) || catalogue.members().size() <= 1 || WARREN_MUTANT(45)) return {};
  if (another_votes(catalogue, counted, member)) return {};
  return make_error(Errc::conflict, "resetting_only_disc_node: no other disc node has the cluster's metadata yet; wait "
                                    "until one that joined has started, or convert another node to a disc node first");
}

namespace {

/// With a witness, the other of two copies may be out of sync. It may then lack confirmed messages.
bool has_only_current_copy(const metadata::Catalogue& catalogue, const metadata::QueueDef& queue, std::uint64_t member) {
  if (queue.replicas.size() + queue.leaving.size() != 2) return false;
  std::vector<std::uint64_t> others = queue.replicas;
  others.insert(others.end(), queue.leaving.begin(), queue.leaving.end());
  if (std::erase(others, member) != 1) return false;
  const auto* other = catalogue.find_member(others.front());
  return other != nullptr && other->out_for(member);
}

}  // namespace

Result<void> may_replace_lost(const metadata::Catalogue& catalogue, std::uint64_t member) {
  constexpr std::size_t kNamed = 3;
  std::string names;
  std::size_t count = 0;
  for (const auto& [vhost_name, vhost] : catalogue.vhosts())
    vhost.each_queue([&](const metadata::QueueDef& queue) {
      const bool about_to_go = std::ranges::any_of(queue.leaving, [member](std::uint64_t id) { return id != member; });
      const bool elsewhere = queue.moves() && (queue.replicas != std::vector{member} || about_to_go);
      const bool only_there = (queue.home == member && !elsewhere) || has_only_current_copy(catalogue, queue, member);
      if (!only_there || !queue.durable || queue.exclusive) return;
      if (++count <= kNamed)
        names += fmt::format("{}'{}' in vhost '{}'", names.empty() ? "" : ", ", queue.name, queue.vhost);
    });
  if (count == 0) return {};
  return make_error(Errc::conflict, fmt::format("durable queues live only on that node ({}): {}{}", count, names,
                                                count > kNamed ? " ..." : ""));
}

std::vector<metadata::Command> keep_other_copies(const metadata::Catalogue& catalogue,
                                                 const std::vector<std::uint64_t>& members) {
  std::vector<metadata::Command> out;
  const auto goes = [&](std::uint64_t member) { return std::ranges::count(members, member) != 0; };
  for (const auto& [vhost_name, vhost] : catalogue.vhosts())
    vhost.each_queue([&](const metadata::QueueDef& queue) {
      if (!queue.moves() || !std::ranges::all_of(queue.replicas, goes)) return;
      using metadata::ChangeReplica;
      const std::size_t wanted = std::max<std::size_t>(1, queue.copies);
      std::size_t kept = 0, gone = 0;
      for (const std::uint64_t member : queue.leaving) {
        if (goes(member) || kept == wanted) continue;
        out.emplace_back(ChangeReplica{queue.uid, member, ChangeReplica::What::add});
        // Else the queue would want one copy more from here on.
        if (queue.replicas.size() + ++kept > wanted + gone)
          out.emplace_back(ChangeReplica{queue.uid, queue.replicas[gone++], ChangeReplica::What::remove});
      }
    });
  return out;
}

metadata::PutMember entry_of(const JoinRequest& request) {
  metadata::PutMember put;
  put.def = {member_number(request.node_id), request.node_id, request.name, request.ram, request.witness};
  if (!request.replaces.empty()) put.replaces = member_number(request.replaces);
  return put;
}

std::vector<raft::NodeId> other_disc_nodes(const LocalState& self) {
  std::vector<raft::NodeId> nodes;
  for (const auto& member : self.members)
    if (!member.ram && member.node_id != self.node_id) nodes.emplace_back(member.id);
  return nodes;
}

}  // namespace warren::membership
