#include "cluster/balancing/status.h"

#include <fmt/format.h>

#include <utility>

namespace warren::balancing {

std::string member_name(const metadata::Catalogue& catalogue, MemberId member) {
  const metadata::MemberDef* found = catalogue.find_member(member);
  return found == nullptr ? "a former node" : found->name;
}

std::string obstacle_to_emptying(const placement::NodeFigures& node,
                                 const metadata::Catalogue& catalogue) {
  if (node.remaining.without_node != 0)
    return fmt::format(
        "Node {} cannot be emptied: too few disc nodes would remain for {} of its copies. Add a "
        "disc node first.",
        member_name(catalogue, node.id), node.remaining.without_node);
  if (node.remaining.without_room != 0)
    return fmt::format(
        "Node {} cannot be emptied: the other nodes have no room for {} of its copies.",
        member_name(catalogue, node.id), node.remaining.without_room);
  return "";
}

std::vector<std::string> problems_of(const placement::Plan& plan,
                                     const metadata::Catalogue& catalogue) {
  std::vector<std::string> problems;
  if (const std::size_t count = plan.copies_without_room; count != 0)
    problems.push_back(fmt::format("No node has room for a new copy of {} {}.", count,
                                   count == 1 ? "queue" : "queues"));
  for (const placement::NodeFigures& node : plan.nodes) {
    if (node.stays_short)
      problems.push_back(fmt::format(
          "The disc of node {} is near its limit, and no other node has room for enough of the "
          "copies that may move.",
          member_name(catalogue, node.id)));
    if (std::string text = obstacle_to_emptying(node, catalogue); !text.empty())
      problems.push_back(std::move(text));
  }
  return problems;
}

}  // namespace warren::balancing
