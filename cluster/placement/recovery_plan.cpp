#include "cluster/placement/recovery_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/crc32c.h"

namespace warren::server {

std::optional<Choice> choose_copy(const std::vector<CopyReport>& copies,
                                  const std::vector<std::string>& holders,
                                  const std::set<std::string>& answered) {
  Choice choice;
  for (const CopyReport& copy : copies)
    if (copy.voters != 0 && (choice.copy == nullptr || copy.end > choice.copy->end))
      choice.copy = &copy;
  // A copy that cannot be opened reports no voters, and that it is lost.
  const CopyReport* damaged = nullptr;
  for (const CopyReport& copy : copies)
    if (copy.voters == 0 && copy.lost && (damaged == nullptr || copy.end > damaged->end))
      damaged = &copy;
  std::string silent;
  std::size_t count = 0;
  for (const std::string& node : holders) {
    if (std::any_of(copies.begin(), copies.end(),
                    [&](const CopyReport& copy) { return copy.node == node; }))
      continue;
    if (answered.contains(node)) return std::nullopt;  // that node's replica has a leader
    silent += (count++ == 0 ? "" : ", ") + node;
  }
  if (count > 1)
    choice.obstacle = fmt::format(
        "{} have copies and do not answer: start those nodes, or, if they are lost for good, "
        "remove "
        "them with forget_cluster_node first",
        silent);
  else if (count == 1)
    choice.obstacle = fmt::format(
        "{} has a copy and does not answer: start that node, or, if it is lost for good, remove it "
        "with forget_cluster_node first",
        silent);
  else if (damaged != nullptr &&
           (choice.copy == nullptr || !choice.copy->lost || damaged->end > choice.copy->end))
    choice.obstacle = fmt::format(
        "the copy on {} is damaged, and the queue needs its vote or its messages: 'rabbitmqctl "
        "repair_queue --dry-run' shows the damage, and how the queue can go on",
        damaged->node);
  else if (choice.copy == nullptr)
    choice.obstacle = "no remaining copy has received any data: delete the queue";
  else if (!choice.copy->lost)
    return std::nullopt;
  return choice;
}

std::string describe_recovery(const CopyReport& copy) {
  return fmt::format(
      "with {} messages; messages that only the {} lost copies had after index {} are lost",
      copy.messages ? std::to_string(*copy.messages) : "an unknown number of", copy.gone,
      copy.end.index);
}

std::string plan_token(std::span<const std::pair<metadata::QueueUid, Choice>> plan) {
  std::string all;
  for (const auto& [uid, choice] : plan)
    if (choice.obstacle.empty())
      all += fmt::format("{} {} {} {}\n", uid, choice.copy->node, choice.copy->end.term,
                         choice.copy->end.index);
  return all.empty() ? all : fmt::format("{:08x}", crc32c(0, all));
}

}  // namespace warren::server
