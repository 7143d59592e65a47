#include "cluster/metadata/witness.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "cluster/metadata/zones.h"
#include "cluster/raft/mutant.h"

namespace warren::metadata {

bool has_witness(const Members& members) {
  return std::ranges::any_of(members, [](const auto& member) { return member.second.witness; });
}

std::vector<std::uint64_t> witnessed_nodes(const Members& members) {
  std::vector<std::uint64_t> nodes;
  if (!has_witness(members)) return nodes;
  for (const auto& [id, member] : members)
    if (member.holds_copies()) nodes.push_back(id);
  return nodes;
}

bool is_witnessed_pair_of_zones(const Members& members) {
  std::set<std::string_view> zones;
  for (const std::uint64_t id : witnessed_nodes(members)) zones.insert(zone_of(members.at(id)));
  return zones.size() == 2 && !zones.contains("");
}

Result<MemberDef> marked(const Members& members, const MarkMember& command) {
  const auto found = members.find(command.member), by = members.find(command.by);
  if (found == members.end() || by == members.end() || found == by ||
      command.token <= kUncheckedToken)
    return make_error(Errc::conflict, "the mark does not name two members and a token");
  MemberDef member = found->second;
  const auto mark = member.out_marks.find(command.by);
  if (!command.out) {
    if (mark == member.out_marks.end() || mark->second != command.token)
      return make_error(Errc::conflict, "that node was marked again in the meantime");
    member.out_marks.erase(mark);
    return member;
  }
  if (mark == member.out_marks.end()) {
    if (!has_witness(members) || !member.holds_copies() || !by->second.holds_copies())
      return make_error(Errc::conflict, "these are not two data nodes of a witness");
    if (by->second.out_for(member.id) && !WARREN_MUTANT(101))
      return make_error(Errc::conflict, "this node is out of sync itself");
  }
  member.out_marks[command.by] = command.token;
  return member;
}

std::vector<MemberDef> marks_after_change(const Members& members,
                                          const std::vector<std::uint64_t>& before) {
  const std::vector<std::uint64_t> nodes = witnessed_nodes(members);
  const bool some_went = !std::ranges::includes(nodes, before);
  const auto is_new = [&](std::uint64_t id) { return !std::ranges::binary_search(before, id); };
  std::vector<MemberDef> changed;
  for (const auto& [id, member] : members) {
    auto marks = member.out_marks;
    // A node that has left the cluster can never remove its mark.
    std::erase_if(marks, [&](const auto& mark) { return !members.contains(mark.first); });
    for (const std::uint64_t other : nodes)
      if (member.holds_copies() && other != id && (some_went || is_new(id) || is_new(other)))
        marks[other] = kUncheckedToken;
    if (marks != member.out_marks) changed.emplace_back(member).out_marks = std::move(marks);
  }
  return changed;
}

}  // namespace warren::metadata
