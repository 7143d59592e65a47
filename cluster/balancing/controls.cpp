#include "cluster/balancing/controls.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "cluster/balancing/json_row.h"
#include "cluster/metadata/balancing_record.h"

namespace warren::balancing {

namespace {

std::string parameter_name(std::string_view key) {
  return std::string(metadata::kBalancingRecordPrefix).append(key);
}

std::string emptying_key(MemberId member) { return "emptying_" + std::to_string(member); }

boost::json::value stored_value(const metadata::Catalogue& catalogue, std::string_view key) {
  const auto* parameter = find_global_parameter(catalogue, parameter_name(key));
  return parameter == nullptr ? boost::json::value() : parsed_json(parameter->value);
}

metadata::Command store_value(std::string_view key, const boost::json::value& value) {
  return metadata::PutParameter{{"", "", parameter_name(key), boost::json::serialize(value)}};
}

}  // namespace

void Holds::merge(const Holds& other) {
  constexpr std::size_t kMostQueues = 256;
  for (const auto& [uid, end] : other.queues) queues[uid] = std::max(queues[uid], end);
  for (const auto& [id, end] : other.nodes) nodes[id] = std::max(nodes[id], end);
  if (queues.size() > kMostQueues) {
    Millis last = 0;
    for (const auto& [uid, end] : queues) last = std::max(last, end);
    queues[kAllQueues] = last;
  }
  if (const auto all = queues.find(kAllQueues); all != queues.end())
    std::erase_if(queues, [end = all->second](const auto& hold) {
      return hold.first != kAllQueues && hold.second <= end;
    });
}

void Holds::expire(Millis wall_ms, Millis hold_ms) {
  const auto is_over = [=](const auto& hold) {
    return hold.second <= wall_ms || hold.second > wall_ms + 2 * hold_ms;
  };
  std::erase_if(queues, is_over);
  std::erase_if(nodes, is_over);
}

Holds read_holds(const metadata::Catalogue& catalogue) {
  Holds holds;
  const boost::json::value stored = stored_value(catalogue, "holds");
  JsonRow lists(&stored);
  for (auto* ends : {&holds.queues, &holds.nodes})
    for (JsonRow pairs = lists.row(); pairs.has_more();) {
      const std::uint64_t id = pairs.number();
      (*ends)[id] = static_cast<Millis>(pairs.amount());
    }
  return holds;
}

Controls read_controls(const metadata::Catalogue& catalogue) {
  Controls controls{
      stored_value(catalogue, "paused") == boost::json::value(true), {}, read_holds(catalogue)};
  for (const auto& [id, member] : catalogue.members())
    if (is_being_emptied(catalogue, id)) controls.emptied.insert(id);
  return controls;
}

std::optional<std::uint64_t> read_rate(const metadata::Catalogue& catalogue) {
  const boost::json::value stored = stored_value(catalogue, "rate");
  const std::uint64_t rate = natural_of(stored);
  return rate < kLeastRate || rate > kMostRate ? std::nullopt : std::optional(rate);
}

bool is_being_emptied(const metadata::Catalogue& catalogue, MemberId member) {
  return find_global_parameter(catalogue, parameter_name(emptying_key(member))) != nullptr;
}

metadata::Command record_pause(bool is_paused) { return store_value("paused", is_paused); }

metadata::Command record_rate(std::optional<std::uint64_t> bytes_per_second) {
  return store_value("rate", bytes_per_second.value_or(0));
}

metadata::Command record_emptying(MemberId member, bool is_wanted) {
  if (is_wanted) return store_value(emptying_key(member), true);
  return metadata::DeleteParameter{"", "", parameter_name(emptying_key(member))};
}

metadata::Command record_holds(const Holds& holds) {
  boost::json::array lists;
  for (const auto* ends : {&holds.queues, &holds.nodes}) {
    boost::json::array& pairs = lists.emplace_back(nullptr).emplace_array();
    for (const auto& [id, end] : *ends) {
      pairs.emplace_back(id);
      pairs.emplace_back(end);
    }
  }
  return store_value("holds", lists);
}

}  // namespace warren::balancing
