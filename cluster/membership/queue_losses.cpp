#include "cluster/membership/queue_losses.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "cluster/membership/majority.h"

namespace warren::membership {

namespace json = boost::json;

void QueueLosses::count(std::size_t nodes, std::size_t queues) {
  if (queues_.size() <= nodes) queues_.resize(nodes + 1);
  queues_[nodes] += queues;
}

void QueueLosses::add(const raft::Config& config, std::size_t queues, const Standings& standings) {
  if (queues != 0) count(survival(config, standings, Ability::secure_queues).spare(), queues);
}

json::value QueueLosses::to_json() const {
  json::array out(queues_.begin(), queues_.end());
  if (on_one_disc_ != 0) out.emplace_back(json::object{{"on_one_disc", on_one_disc_}});
  return out;
}

void QueueLosses::add(const json::value& said) {
  const json::array* counts = said.if_array();
  if (counts == nullptr || counts->size() > raft::kMaxMembers) return;
  for (std::size_t nodes = 0; nodes < counts->size(); ++nodes) {
    boost::system::error_code wrong;
    const auto queues = (*counts)[nodes].to_number<std::uint32_t>(wrong);
    if (!wrong) count(nodes, queues);
    const json::object* more = (*counts)[nodes].if_object();
    if (more == nullptr || !more->contains("on_one_disc")) continue;
    const auto on_one_disc = more->at("on_one_disc").to_number<std::uint32_t>(wrong);
    if (!wrong) add_on_one_disc(on_one_disc);
  }
}

QueueLosses::Least QueueLosses::least(std::size_t durable, std::size_t metadata) const {
  QueueLosses all = *this;
  const std::size_t counted = std::reduce(queues_.begin(), queues_.end());
  all.count(0, durable - std::min(durable, counted));
  const auto first = std::ranges::find_if(all.queues_, [](std::size_t n) { return n != 0; });
  if (first == all.queues_.end()) return {metadata, {}};
  const auto nodes = static_cast<std::size_t>(first - all.queues_.begin());
  Least out{nodes, {}};
  if (nodes < metadata)
    out.text = fmt::format("; {} queue{} can lose {}", *first, *first == 1 ? "" : "s",
                           nodes == 0 ? "none" : fmt::format("only {}", nodes));
  if (on_one_disc_ == 1) out.text += "; 1 queue with several copies confirms on one disc";
  if (on_one_disc_ > 1)
    out.text += fmt::format("; {} queues with several copies confirm on one disc", on_one_disc_);
  return out;
}

}  // namespace warren::membership
