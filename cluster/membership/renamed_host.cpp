#include "cluster/membership/renamed_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace warren::membership {

namespace {

std::string_view part_before(char separator, std::string_view text) {
  return text.substr(0, text.find(separator));
}

bool is_named_after(std::string_view node_name, std::string_view host_name) {
  return part_before('.', node_name.substr(node_name.find('@') + 1)) == part_before('.', host_name);
}

/// Docker and Podman name a container after its id, unless they are given a host name.
bool is_generated_by_container(std::string_view host_name) {
  constexpr std::size_t kIdDigits = 12;
  return host_name.size() == kIdDigits &&
         host_name.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// A host may return to a name under which it once ran alone, such as that of its image. The
/// incarnations follow the clock, and so tell which directory was used last.
bool may_be_former(const NodeDirectory& own, const NodeDirectory& other) {
  const LocalState& state = other.state;
  // An operator has set a directory aside if its name, such as rabbit@a.old, is not its node's.
  const auto owner = std::ranges::find(state.members, state.node_id, &metadata::MemberDef::node_id);
  if (owner == state.members.end() || owner->name != other.node_name) return false;
  if (std::ranges::count(state.members, own.node_name, &metadata::MemberDef::name) != 0)
    return false;
  return state.incarnation > own.state.incarnation && (!own.state.founded() || !state.alone());
}

}  // namespace

bool differ_only_in_host(std::string_view first, std::string_view second) {
  return first != second && part_before('@', first) == part_before('@', second);
}

std::optional<FormerName> find_former_name(
    const NodeDirectory& own, std::string_view host_name, const std::vector<NodeDirectory>& others,
    const std::function<bool(const NodeDirectory&)>& must_be_kept) {
  if (!own.state.alone() || !is_named_after(own.node_name, host_name)) return std::nullopt;
  const auto rank = [](const NodeDirectory& directory) {
    return std::pair(!directory.state.alone(), directory.state.incarnation);
  };
  const NodeDirectory* former = nullptr;
  for (const NodeDirectory& other : others) {
    if (other.is_in_use || !differ_only_in_host(own.node_name, other.node_name)) continue;
    if (may_be_former(own, other) && (former == nullptr || rank(other) > rank(*former)))
      former = &other;
  }
  if (former == nullptr) return std::nullopt;
  const bool is_single = former->state.alone();
  if (is_single &&
      (is_generated_by_container(host_name) || is_named_after(former->node_name, "localhost") ||
       !must_be_kept || !must_be_kept(*former)))
    return FormerName{
        false, fmt::format("this node starts without data, although {0} holds the data of {1}. If "
                           "this host was renamed, stop the node, and replace {2} with {0}",
                           former->path, former->node_name, own.path)};
  return FormerName{
      true, fmt::format(
                "this host seems to have been renamed: {0} holds the {5} {1}, and {3} would start "
                "{6}. Give the host its former name back. To keep the new name instead, {4}type "
                "'{7}'. If {3} is meant to be another node, set RABBITMQ_MNESIA_DIR={2}",
                former->path, former->node_name, own.path, own.node_name,
                own.state.node_id.empty() ? "" : "move " + own.path + " away, and ",
                is_single ? "durable queues of" : "data of the cluster member",
                is_single ? "without them" : "outside that cluster",
                printed_command("mv -T", {}, {former->path, own.path}))};
}

}  // namespace warren::membership
