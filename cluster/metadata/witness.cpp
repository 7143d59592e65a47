#include "cluster/metadata/witness.h"

#include "cluster/raft/mutant.h"

namespace warren::metadata {

std::optional<DataPair> witnessed_pair(const Members& members) {
  DataPair pair;
  std::size_t data_nodes = 0;
  bool witness = false;
  for (const auto& [id, member] : members) {
    witness = witness || member.witness;
    if (member.holds_copies()) (data_nodes++ == 0 ? pair.first : pair.second) = id;
  }
  return witness && data_nodes == 2 ? std::optional(pair) : std::nullopt;
}

Result<MemberDef> marked(const Members& members, const MarkMember& command) {
  const auto found = members.find(command.member), by = members.find(command.by);
  if (found == members.end() || by == members.end() || found == by ||
      command.token <= kUncheckedToken)
    return make_error(Errc::conflict, "the mark does not name two members and a token");
  MemberDef member = found->second;
  if (member.out() && member.out_by != command.by)
    return make_error(Errc::conflict, "another node has marked that node as out of sync");
  if (!command.out) {
    if (member.out_token != command.token)
      return make_error(Errc::conflict, "that node was marked again in the meantime");
    member.out_by = member.out_token = 0;
    return member;
  }
  if (!member.out()) {
    if (!witnessed_pair(members) || !member.holds_copies() || !by->second.holds_copies())
      return make_error(Errc::conflict, "these are not the two data nodes of a witness");
    if (by->second.out() && !WARREN_MUTANT(101))
      return make_error(Errc::conflict, "this node is out of sync itself");
  }
  member.out_by = command.by;
  member.out_token = command.token;
  return member;
}

std::vector<MemberDef> marks_after_change(const Members& members,
                                          const std::optional<DataPair>& before) {
  std::vector<MemberDef> changed;
  const auto set = [&changed](MemberDef member, std::uint64_t by, std::uint64_t token) {
    member.out_by = by;
    member.out_token = token;
    changed.push_back(std::move(member));
  };
  if (const auto pair = witnessed_pair(members); pair && pair != before) {
    set(members.at(pair->first), pair->second, kUncheckedToken);
    set(members.at(pair->second), pair->first, kUncheckedToken);
    return changed;
  }
  // A node that has left the cluster can never remove its mark.
  for (const auto& [id, member] : members)
    if (member.out() && !members.contains(member.out_by)) set(member, 0, 0);
  return changed;
}

}  // namespace warren::metadata
