#include "node/standby/link/fitness.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace warren::standby {
namespace {

/// Adds the names that any node has under `key`, and those that all nodes have.
void add_names(const json::array& nodes, const std::string& key, json::object& profile) {
  std::map<std::string, std::size_t> counts;
  std::size_t answers = 0;
  for (const json::value& node : nodes) {
    if (!node.as_object().contains(key)) continue;
    ++answers;
    for (const std::string& name : texts_in(node.as_object(), key)) ++counts[name];
  }
  json::array anywhere, everywhere;
  for (const auto& [name, count] : counts) {
    anywhere.emplace_back(name);
    if (count >= answers) everywhere.emplace_back(name);
  }
  profile[key] = std::move(anywhere);
  profile[key + "_on_all_nodes"] = std::move(everywhere);
}

void compare_names(const Comparison& both, const std::string& key, const char* noun,
                   json::array& problems) {
  const auto has = [](const json::object& profile, const std::string& list, const auto& name) {
    return std::ranges::count(texts_in(profile, list), name) != 0;
  };
  const std::string on_all = key + "_on_all_nodes";
  for (const std::string& name : texts_in(both.primary, key)) {
    if (!has(both.own, key, name))
      problems.emplace_back(
          fmt::format("the primary has the {} {}, and this cluster does not", noun, name));
    else if (has(both.primary, on_all, name) && !has(both.own, on_all, name))
      problems.emplace_back(fmt::format(
          "every node of the primary has the {} {}, and some nodes of this cluster do not", noun,
          name));
  }
}

/// The estimate assumes the default number of copies on both sides.
std::uint64_t bytes_needed_on_each_node(const Comparison& both) {
  constexpr std::uint64_t kCopies = 3;
  const std::uint64_t there = std::max<std::uint64_t>(1, number_in(both.primary, "disc_nodes"));
  const std::uint64_t here = std::max<std::uint64_t>(1, number_in(both.own, "disc_nodes"));
  return number_in(both.primary, "stored_bytes") / std::min(kCopies, there) *
         std::min(kCopies, here) / here;
}

void compare_room(const Comparison& both, json::array& problems) {
  constexpr int kMiB = 20;
  const std::uint64_t needed = bytes_needed_on_each_node(both);
  if (const std::uint64_t room = number_in(both.own, "capacity_bytes"); room < needed)
    problems.emplace_back(fmt::format(
        "the primary's data needs about {} MiB on each disc node, and one has room for {} MiB",
        needed >> kMiB, room >> kMiB));
}

json::object shown_side(const json::object& profile, std::optional<metadata::CompatLevel> level) {
  json::object shown;
  if (level) shown["level"] = compat_level_name(*level);
  for (const char* key : {"plugins", "listeners", "disc_nodes", "stored_bytes", "free_bytes"})
    if (const json::value* value = profile.if_contains(key)) shown[key] = *value;
  return shown;
}

}  // namespace

json::object cluster_profile(const json::array& nodes) {
  json::object profile;
  add_names(nodes, "plugins", profile);
  add_names(nodes, "listeners", profile);
  json::array alarms, silent;
  std::uint64_t discs = 0, stored = 0, free = 0, capacity = 0;
  for (const json::value& row : nodes) {
    const json::object& node = row.as_object();
    if (!node.contains("plugins")) silent.emplace_back(text_in(node, "name"));
    for (const std::string& resource : texts_in(node, "alarms"))
      alarms.emplace_back(fmt::format("node {} has a {} alarm", text_in(node, "name"), resource));
    if (!node.contains("free_bytes")) continue;
    const std::uint64_t used = number_in(node, "stored_bytes"),
                        left = number_in(node, "free_bytes");
    const bool is_first = discs++ == 0;
    stored += used;
    free = is_first ? left : std::min(free, left);
    capacity = is_first ? used + left : std::min(capacity, used + left);
  }
  profile["alarms"] = std::move(alarms);
  profile["silent"] = std::move(silent);
  profile["disc_nodes"] = discs;
  profile["stored_bytes"] = stored;
  profile["free_bytes"] = free;
  profile["capacity_bytes"] = capacity;
  return profile;
}

json::object fitness_report(const Comparison& comparison) {
  json::array problems = array_in(comparison.own, "alarms");
  json::array unknown;
  if (!comparison.has_complete_copy) problems.emplace_back("this cluster has no complete copy");
  if (const auto level = comparison.primary_level; level && *level != comparison.level)
    problems.emplace_back(
        fmt::format("the primary has the compatibility level {0}, and this cluster {1}; run "
                    "'rabbitmqctl set_compat_level {0}'",
                    compat_level_name(*level), compat_level_name(comparison.level)));
  if (!comparison.primary_level || comparison.primary.empty())
    unknown.emplace_back(
        "the primary has not reported its compatibility level, plugins, listeners and room");
  if (!comparison.knows_lag)
    unknown.emplace_back(
        "the lag is unknown, because the primary or one of its queues does not answer");
  if (!comparison.knows_members)
    unknown.emplace_back(
        "the primary has not reported its members; run 'standby follow' again when its hosts "
        "change");
  if (comparison.own.empty()) unknown.emplace_back("this cluster's nodes have not answered yet");
  for (const std::string& name : texts_in(comparison.own, "silent"))
    unknown.emplace_back(fmt::format("node {} does not answer", name));
  for (const std::string& name : texts_in(comparison.primary, "silent"))
    unknown.emplace_back(fmt::format("node {} of the primary has not been compared", name));
  if (!comparison.own.empty() && !comparison.primary.empty()) {
    compare_names(comparison, "plugins", "plugin", problems);
    compare_names(comparison, "listeners", "listener", problems);
    compare_room(comparison, problems);
  }
  json::object report{{"fit", nullptr}};
  if (!problems.empty() || unknown.empty()) report["fit"] = problems.empty();
  report["problems"] = std::move(problems);
  report["unknown"] = std::move(unknown);
  report["standby"] = shown_side(comparison.own, comparison.level);
  report["primary"] = shown_side(comparison.primary, comparison.primary_level);
  return report;
}

}  // namespace warren::standby
