#include "cluster/membership/queue_losses.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace warren::membership {

namespace json = boost::json;

void QueueLosses::count(std::size_t nodes, std::size_t queues) {
  if (queues_.size() <= nodes) queues_.resize(nodes + 1);
  queues_[nodes] += queues;
}

void QueueLosses::add(const raft::Config& config, std::size_t queues,
                      const std::function<bool(raft::NodeId)>& is_up) {
  const auto spare = [&](const std::vector<raft::NodeId>& voters) {
    const auto up = static_cast<std::size_t>(std::ranges::count_if(voters, is_up));
    return up - std::min(up, voters.size() / 2 + 1);
  };
  const std::size_t nodes = spare(config.voters);
  if (queues != 0) count(config.joint() ? std::min(nodes, spare(config.outgoing)) : nodes, queues);
}

json::value QueueLosses::to_json() const { return json::array(queues_.begin(), queues_.end()); }

void QueueLosses::add(const json::value& said) {
  const json::array* counts = said.if_array();
  if (counts == nullptr || counts->size() > raft::kMaxMembers) return;
  for (std::size_t nodes = 0; nodes < counts->size(); ++nodes) {
    boost::system::error_code wrong;
    const auto queues = (*counts)[nodes].to_number<std::uint32_t>(wrong);
    if (!wrong) count(nodes, queues);
  }
}

QueueLosses::Least QueueLosses::least(std::size_t durable, std::size_t metadata) const {
  QueueLosses all = *this;
  const std::size_t counted = std::reduce(queues_.begin(), queues_.end());
  all.count(0, durable - std::min(durable, counted));
  const auto first = std::ranges::find_if(all.queues_, [](std::size_t n) { return n != 0; });
  if (first == all.queues_.end()) return {metadata, {}};
  const auto nodes = static_cast<std::size_t>(first - all.queues_.begin());
  if (nodes >= metadata) return {nodes, {}};
  return {nodes, fmt::format("; {} queue{} can lose {}", *first, *first == 1 ? "" : "s",
                             nodes == 0 ? "none" : fmt::format("only {}", nodes))};
}

}  // namespace warren::membership
