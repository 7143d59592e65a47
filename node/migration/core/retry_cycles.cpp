#include "node/migration/core/retry_cycles.h"

#include <optional>
#include <utility>

namespace warren::migration {

namespace {

/// A queue if the flag is set, and otherwise an exchange.
using RouteStop = std::pair<bool, ObjectName>;
using RouteSteps = std::multimap<RouteStop, RouteStop>;

std::optional<std::string> text_setting_of(const OldQueue& queue, const std::string& key) {
  const json::value* value = queue.setting(key);
  if (value == nullptr || !value->is_string()) return std::nullopt;
  return std::string(value->get_string());
}

RouteSteps dead_letter_routes(const Estate& estate) {
  RouteSteps steps;
  for (const auto& [name, queue] : estate.queues) {
    const auto exchange = text_setting_of(queue, "dead-letter-exchange");
    if (!exchange) continue;
    const std::string target = exchange->empty()
                                   ? text_setting_of(queue, "dead-letter-routing-key").value_or("")
                                   : *exchange;
    steps.emplace(RouteStop{true, name}, RouteStop{exchange->empty(), {name.vhost, target}});
  }
  if (steps.empty()) return steps;
  for (const json::value& item : array_in(estate.definitions, "bindings")) {
    const json::object& row = object_of(item);
    const std::string vhost = text_in(row, "vhost");
    steps.emplace(RouteStop{false, {vhost, text_in(row, "source")}},
                  RouteStop{text_in(row, "destination_type") == "queue",
                            {vhost, text_in(row, "destination")}});
  }
  return steps;
}

std::set<RouteStop> stops_reached(const RouteSteps& steps, std::vector<RouteStop> open) {
  std::set<RouteStop> reached;
  while (!open.empty()) {
    const auto [first, last] = steps.equal_range(open.back());
    open.pop_back();
    for (auto step = first; step != last; ++step)
      if (reached.insert(step->second).second) open.push_back(step->second);
  }
  return reached;
}

}  // namespace

void mark_retry_queues(Estate& estate) {
  std::vector<RouteStop> consumed, rejecting;
  for (const auto& [name, queue] : estate.queues) {
    if (!queue.consumers.empty()) consumed.emplace_back(true, name);
    if (queue.setting("dead-letter-exchange") != nullptr) rejecting.emplace_back(true, name);
  }
  const RouteSteps forward = dead_letter_routes(estate);
  RouteSteps backward;
  for (const auto& [from, to] : forward) backward.emplace(to, from);
  const auto stops_between = [&](const std::vector<RouteStop>& queues) {
    std::set<RouteStop> stops = stops_reached(forward, queues);
    const std::set<RouteStop> before = stops_reached(backward, queues);
    std::erase_if(stops, [&before](const RouteStop& stop) { return !before.contains(stop); });
    return stops;
  };
  const std::set<RouteStop> used = stops_between(consumed), possible = stops_between(rejecting);
  for (auto& [name, queue] : estate.queues) {
    queue.holds_retries = queue.consumers.empty() && used.contains({true, name});
    queue.delays_retries =
        queue.setting("message-ttl") != nullptr && possible.contains({true, name});
  }
}

}  // namespace warren::migration
