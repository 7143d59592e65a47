#include "node/control/verdict/cluster_checks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {

namespace json = boost::json;

std::vector<std::string> absent_members(const json::object& status) {
  const auto running = texts_in(status, "running_nodes");
  std::vector<std::string> absent;
  for (const char* key : {"disk_nodes", "ram_nodes", "witness_nodes"})
    for (std::string& name : texts_in(status, key))
      if (std::ranges::count(running, name) == 0) absent.push_back(std::move(name));
  return absent;
}

namespace cluster_checks {

namespace {

Cases one_case(std::string reason) { return {Evidence{std::move(reason)}}; }

Evidence case_of_node(std::string_view node, std::string_view text) {
  return {fmt::format("{} {}", node, text), "", std::string(node)};
}

bool has_majority(const ClusterFacts& facts) {
  return !object_in(facts.status, "can_lose").contains("last_resort");
}

std::string tolerance_text(const ClusterFacts& facts) {
  return text_in(object_in(facts.status, "can_lose"), "summary");
}

/// Queues without copies are also unavailable while their node is down, and no election helps.
bool only_awaits_elections(const ClusterFacts& facts) {
  const json::object& recovery = object_in(facts.status, "recovery");
  return facts.unavailable_queues != 0 && flag_in(recovery, "elections_under_way") &&
         2 * number_in(recovery, "queues_without_leader") >= facts.unavailable_queues;
}

Cases impairments_of_kind(const ClusterFacts& facts, bool is_slow, bool is_link) {
  if (!facts.shows_details) return {};
  Cases found;
  for (const json::value& one : array_in(facts.status, "impaired"))
    if ((text_view_in(one, "reason") == "slow") == is_slow &&
        (!is_slow || one.as_object().contains("peer") == is_link))
      found.push_back({text_in(one, "text"), "", text_in(one, "node")});
  return found;
}

Cases shovels_in_state(const ClusterFacts& facts, std::string_view state) {
  Cases found;
  for (const json::value& row : facts.shovels)
    if (text_view_in(row, "state") == state)
      found.push_back(
          {text_in(row, "termination_reason"), text_in(row, "vhost"), text_in(row, "name")});
  return found;
}

Cases links_with_status(const ClusterFacts& facts, std::string_view status) {
  Cases found;
  for (const json::value& row : facts.links) {
    if (text_view_in(row, "status") != status) continue;
    const std::string error = text_in(row, "error");
    found.push_back({fmt::format("upstream '{}'{}{}", text_in(row, "upstream"),
                                 error.empty() ? "" : ": ", error),
                     text_in(row, "vhost"), text_in(row, text_in(row, "type"))});
  }
  return found;
}

/// Returns an empty text if the lag is harmless. The threshold is that of the alert StandbyBehind.
std::string far_behind_text(const json::object& standby) {
  constexpr double kFarBehindSeconds = 60;
  const json::value* lag = standby.if_contains("lag_seconds");
  const double seconds = lag != nullptr && lag->is_number() ? lag->to_number<double>() : 0;
  if (seconds <= kFarBehindSeconds) return "";
  const std::int64_t messages = integer_in(standby, "lag_messages", -1);
  return fmt::format("{} and {} {} behind", span_text(static_cast<Millis>(seconds * 1000)),
                     messages < 0 ? "an unknown number of" : std::to_string(messages),
                     messages == 1 ? "message" : "messages");
}

std::string standby_trouble(const json::object& site) {
  const std::string primary = text_in(site, "primary"), error = text_in(site, "error");
  const std::string why = error.empty() ? "" : ": " + error;
  if (text_in(site, "link") == "connecting") return "is not connected to " + primary + why;
  if (!error.empty()) return "cannot copy everything from " + primary + why;
  const std::string lag = far_behind_text(site);
  return lag.empty() ? "" : "is " + lag;
}

Cases troubles_of_standbys(const json::object& primary) {
  Cases found;
  bool is_any_connected = false;
  for (const json::value& one : array_in(primary, "standbys")) {
    if (!flag_in(one, "connected")) continue;
    is_any_connected = true;
    if (const std::string lag = far_behind_text(one.as_object()); !lag.empty())
      found.push_back({text_in(one, "name") + " is " + lag});
  }
  if (flag_in(primary, "has_credential") && !is_any_connected)
    return one_case("No standby cluster is connected");
  return found;
}

}  // namespace

Cases stopped_node(const ClusterFacts& facts) {
  const std::string& node = facts.stopped_node;
  if (node.empty()) return {};
  return {Evidence{fmt::format("The broker on {} is stopped, or has not finished its start", node),
                   "", node}};
}

Cases lost_majority(const ClusterFacts& facts) {
  if (has_majority(facts)) return {};
  const std::vector<std::string> absent = absent_members(facts.status);
  Evidence lost{"The cluster has " + tolerance_text(facts)};
  lost.remedy = fmt::format(
      "{}. The cluster then resumes by itself, with all confirmed messages.",
      absent.empty() ? "Repair the discs of the other nodes, or the network between them"
                     : fmt::format("Start {}, or repair the network", fmt::join(absent, ", ")));
  if (facts.shows_details)
    lost.last_resort = text_in(object_in(facts.status, "can_lose"), "last_resort");
  return {lost};
}

Cases absent_nodes(const ClusterFacts& facts) {
  const std::vector<std::string> absent = absent_members(facts.status);
  if (absent.empty()) return {};
  return one_case(
      fmt::format("{} {} not answer{}", fmt::join(absent, ", "), absent.size() == 1 ? "does" : "do",
                  has_majority(facts) ? ". Fault tolerance: " + tolerance_text(facts) : ""));
}

Cases alarms(const ClusterFacts& facts) {
  Cases found;
  for (const json::value& alarm : facts.alarms)
    found.push_back(case_of_node(
        text_in(alarm, "node"),
        fmt::format("is short of {}: its alarm makes publishers wait",
                    text_in(alarm, "resource") == "memory" ? "memory" : "disc space")));
  return found;
}

Cases broken_links(const ClusterFacts& facts) {
  Cases found;
  const json::object& partitions = object_in(facts.status, "partitions");
  for (const auto& one : partitions)
    found.push_back(case_of_node(
        one.key(),
        fmt::format("does not reach {}", fmt::join(texts_in(partitions, one.key()), ", "))));
  return found;
}

Cases drained_nodes(const ClusterFacts& facts) {
  Cases found;
  for (const auto& [node, state] : object_in(facts.status, "maintenance_status"))
    if (state == "marked for maintenance")
      found.push_back(case_of_node(node, "is in maintenance: it takes no clients"));
  return found;
}

Cases impaired_nodes(const ClusterFacts& facts) {
  if (facts.shows_details) return {};
  Cases found;
  for (const json::value& one : array_in(facts.status, "impaired"))
    found.push_back(case_of_node(text_in(one, "node"), "or one of its links is impaired"));
  return found;
}

Cases uncounted_nodes(const ClusterFacts& facts) {
  return impairments_of_kind(facts, false, false);
}
Cases slow_nodes(const ClusterFacts& facts) { return impairments_of_kind(facts, true, false); }
Cases slow_links(const ClusterFacts& facts) { return impairments_of_kind(facts, true, true); }
Cases vanished_nodes(const ClusterFacts& facts) { return facts.vanished_members; }
Cases failed_discovery(const ClusterFacts& facts) { return facts.discovery_failures; }

Cases disabled_flags(const ClusterFacts& facts) {
  if (facts.flags_to_enable.empty()) return {};
  return one_case(
      fmt::format("All nodes are upgraded, but these feature flags are still disabled: {}. "
                  "Run 'rabbitmqctl enable_feature_flag all', after which no node can go "
                  "back to the earlier release",
                  fmt::join(facts.flags_to_enable, ", ")));
}

Cases lack_of_room(const ClusterFacts& facts) {
  Cases found;
  for (const std::string& problem : facts.copies_without_room) found.push_back({problem});
  return found;
}

Cases held_queues(const ClusterFacts& facts) {
  constexpr std::size_t kPublishersNamed = 2;
  Cases found;
  for (const HeldQueueFacts& held : facts.holds) {
    std::vector<std::string> named = held.named_publishers;
    named.resize(facts.shows_details ? std::min(named.size(), kPublishersNamed) : 0);
    found.push_back(
        {.reason = fmt::format("Publishers are held back ({} waiting{}{}): {}", held.publishers,
                               named.empty() ? "" : ": ", fmt::join(named, ", "), held.reason),
         .vhost = held.vhost,
         .name = held.name,
         .about = held.is_delayed_exchange ? "exchange" : "queue"});
  }
  return found;
}

Cases elections(const ClusterFacts& facts) {
  if (!only_awaits_elections(facts)) return {};
  return one_case("The cluster is recovering: " +
                  text_in(object_in(facts.status, "recovery"), "text"));
}

Cases unavailable_queues(const ClusterFacts& facts) {
  return only_awaits_elections(facts) ? Cases{} : facts.unavailable_examples;
}

Cases terminated_shovels(const ClusterFacts& facts) {
  return shovels_in_state(facts, "terminated");
}
Cases blocked_shovels(const ClusterFacts& facts) { return shovels_in_state(facts, "blocked"); }
Cases starting_shovels(const ClusterFacts& facts) { return shovels_in_state(facts, "starting"); }
Cases failed_links(const ClusterFacts& facts) { return links_with_status(facts, "error"); }
Cases starting_links(const ClusterFacts& facts) { return links_with_status(facts, "starting"); }

/// A rate limit only slows its publishers, and a limit of 0 is a deliberate ban.
Cases reached_limits(const ClusterFacts& facts) {
  Cases found;
  for (const json::value& row : facts.quotas) {
    const std::int64_t most = integer_in(row, "value");
    const std::string limit = text_in(row, "limit");
    if (text_in(row, "scope") == "vhost" && !limit.ends_with("-rate") && most > 0 &&
        integer_in(row, "used") >= most)
      found.push_back({fmt::format("it is {}", most), text_in(row, "name"), limit});
  }
  return found;
}

Cases standby(const ClusterFacts& facts) {
  const std::string role = text_in(facts.standby, "role");
  if (role == "fenced")
    return {Evidence{.reason = fmt::format(
                         "This cluster refuses clients, because {} replaced it",
                         facts.shows_details ? text_in(facts.standby, "primary") : "its standby"),
                     .severity = Severity::outage}};
  if (role == "handing_over") return one_case("This cluster refuses clients during a switchover");
  if (!facts.shows_details) return {};
  if (role != "standby") return troubles_of_standbys(facts.standby);
  const std::string trouble = standby_trouble(facts.standby);
  return trouble.empty() ? Cases{} : one_case("This standby " + trouble);
}

Cases migration(const ClusterFacts& facts) {
  const std::string phase = text_in(facts.migration, "phase"),
                    error = text_in(facts.migration, "error");
  if (phase == "none" || phase == "finished" || phase == "returned") return {};
  if (!error.empty()) return one_case("The migration is interrupted: " + error);
  std::vector<const json::object*> failed;
  for (const json::value& queue : array_in(facts.migration, "queues"))
    if (!text_in(queue, "error").empty()) failed.push_back(&queue.as_object());
  if (failed.empty()) return {};
  return one_case(
      fmt::format("The migration cannot move {}{}: {}", text_in(*failed.front(), "name"),
                  failed.size() == 1 ? "" : fmt::format(" and {} more", failed.size() - 1),
                  text_in(*failed.front(), "error")));
}

/// The threshold is that of the alert BackupTooOld.
Cases old_backup(const ClusterFacts& facts) {
  constexpr Millis kOldBackupMs = Millis{26} * 3'600'000;
  if (facts.backup_age_ms <= kOldBackupMs) return {};
  return one_case(fmt::format("The last backup is {} old", span_text(facts.backup_age_ms)));
}

Cases dropped_messages(const ClusterFacts& facts) {
  if (facts.dropped <= 0) return {};
  return one_case(fmt::format("{:.1f} messages/s reach no queue and are dropped", facts.dropped));
}

}  // namespace cluster_checks

}  // namespace warren::server
