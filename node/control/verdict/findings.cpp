#include "node/control/verdict/findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "base/plumbing/json_reader.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr auto kWarningLevel = Finding::Level::warning, kOutageLevel = Finding::Level::outage;
/// More objects of one kind than this share a finding, so that they do not hide the other kinds.
constexpr std::size_t kNamedInVerdict = 3;

std::vector<std::string> names_in_array(const json::array& names) {
  std::vector<std::string> out;
  for (const json::value& name : names)
    if (name.is_string()) out.emplace_back(name.get_string());
  return out;
}

std::string object_title(std::string_view name, std::string_view vhost) {
  return vhost.empty() ? std::string(name) : fmt::format("{} ({})", name, vhost);
}

void judge_absence(const json::object& status, bool shows_details, Verdict& verdict) {
  const json::object& can_lose = object_in(status, "can_lose");
  const std::vector<std::string> absent = absent_members(status);
  const std::string names = fmt::format("{}", fmt::join(absent, ", "));
  const std::string tolerance = text_in(can_lose, "summary");
  const bool has_majority = !can_lose.contains("last_resort");
  if (!has_majority) {
    Finding lost{kOutageLevel, "no_majority", "node", "The cluster has " + tolerance};
    lost.advice = fmt::format(
        "{}. The cluster then resumes by itself, with all confirmed messages.",
        absent.empty() ? "Repair the discs of the other nodes, or the network between them"
                       : "Start " + names + ", or repair the network");
    if (shows_details) lost.last_resort = text_in(can_lose, "last_resort");
    verdict.add(std::move(lost));
  }
  if (absent.empty()) return;
  verdict.add({kWarningLevel, "node_absent", "node",
               fmt::format("{} {} not answer{}", names, absent.size() == 1 ? "does" : "do",
                           has_majority ? ". Fault tolerance: " + tolerance : "")});
  for (const std::string& name : absent) verdict.add_gap("the queues and alarms of " + name);
}

struct ProblemWords {
  std::string_view kind, about;
  std::string_view one;  ///< % is the object; if it is empty, the reason is the whole sentence
  std::string_view several;
  Finding::Level level{kWarningLevel};
};

/// Order: the most urgent first.
constexpr auto kProblemWords = std::to_array<ProblemWords>({
    {"queue_out_of_service", "queue", "% is out of service", "queues are out of service",
     kOutageLevel},
    {"node_not_counted", "node", "", "nodes do not count for fault tolerance"},
    {"node_vanished", "node", "", "nodes have vanished"},
    {"discovery_failed", "node", "", ""},
    {"certificate_expired", "node", "", "certificates have expired on nodes"},
    {"revocation_list_missing", "node", "", "revocation lists are missing or outdated on nodes"},
    {"inodes_low", "node", "", "nodes have few inodes left"},
    {"descriptors_low", "node", "", "nodes have few file descriptors left"},
    {"certificate_expiring", "node", "", "certificates expire within 30 days on nodes"},
    {"revocation_list_unused", "node", "", "revocation lists cannot be used on nodes"},
    {"revocation_list_expiring", "node", "", "revocation lists expire soon on nodes"},
    {"setting_differs", "node", "", "settings differ between nodes"},
    {"store_kept", "node", "", "former stores wait for an operator on nodes"},
    {"flags_disabled", "node", "", ""},
    {"no_room", "balancing", "", ""},
    {"node_slow", "node", "", "nodes are slow"},
    {"link_slow", "node", "", "links are slow"},
    {"too_few_discs", "queue", "% has too few copies", "queues refuse messages for lack of copies"},
    {"dead_letters_dropped", "queue", "% loses its dead letters", "queues lose their dead letters"},
    {"messages_given_up", "queue", "% drops messages at its delivery limit",
     "queues drop messages at their delivery limits"},
    {"dead_letters_kept", "queue", "% cannot deliver its dead letters",
     "queues cannot deliver their dead letters"},
    {"copy_out_of_service", "queue", "% has a failed copy", "copies of queues have failed"},
    {"queue_stuck", "queue", "% is stuck", "queues are stuck"},
    {"shovel_terminated", "shovel", "Shovel % is terminated", "shovels are terminated"},
    {"federation_link_error", "federation", "The federation link of % has failed",
     "federation links have failed"},
    {"queue_full", "queue", "% is full and refuses messages",
     "queues are full and refuse messages"},
    {"limit_reached", "limit", "The limit % is reached", "limits are reached"},
    {"shovel_blocked", "shovel", "Shovel % is blocked by its destination", "shovels are blocked"},
    {"shovel_starting", "shovel", "Shovel % is not connected yet", "shovels are not connected yet"},
    {"federation_link_starting", "federation", "The federation link of % is not connected yet",
     "federation links are not connected yet"},
    {"queue_unconsumed", "queue", "% has no consumer",
     "queues have waiting messages and no consumer"},
    {"one_disc", "queue", "% confirms on one disc only", "queues confirm on one disc only"},
    {"groups_unordered", "queue", "% has a consumer without order",
     "queues have consumers without order"},
    {"group_key_missing", "queue", "% gets messages without a key",
     "queues get messages without a key"},
    {"policies_tie", "queue", "% matches policies that tie", "queues match policies that tie"},
    {"exchange_policies_tie", "policy", "Exchange % matches policies that tie",
     "exchanges match policies that tie"},
    {"queue_paused", "queue", "% is paused", "queues are paused"},
    {"queue_growing", "queue", "% grows", "queues grow, and their consumers do not keep up"},
});

void judge_problem_kind(const json::object& row, const ProblemWords& words, Verdict& verdict) {
  const json::array& examples = array_in(row, "examples");
  const auto count = static_cast<std::size_t>(integer_in(row, "count"));
  const std::string kind = text_in(row, "kind"), about(words.about);
  const bool shares_finding = count > kNamedInVerdict && !words.several.empty();
  std::vector<std::string> titles;
  for (std::size_t at = 0; at < std::min(examples.size(), kNamedInVerdict); ++at) {
    const json::object& example = examples[at].as_object();
    const std::string vhost = text_in(example, "vhost"), name = text_in(example, "name");
    titles.push_back(object_title(name, vhost));
    if (shares_finding) continue;
    std::string text(words.one);
    const std::string reason = text_in(example, "reason");
    if (!text.empty()) text.replace(text.find('%'), 1, titles.back());
    text += (text.empty() || reason.empty() ? "" : ": ") + reason;
    verdict.add({words.level, kind, about, std::move(text), vhost, name});
  }
  if (shares_finding)
    verdict.add({words.level, kind, about,
                 fmt::format("{} {}, such as {}", count, words.several, fmt::join(titles, ", "))});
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

}  // namespace

std::vector<std::string> absent_members(const json::object& status) {
  const auto running = texts_in(status, "running_nodes");
  std::vector<std::string> absent;
  for (const char* key : {"disk_nodes", "ram_nodes", "witness_nodes"})
    for (std::string& name : texts_in(status, key))
      if (std::ranges::count(running, name) == 0) absent.push_back(std::move(name));
  return absent;
}

void judge_members(const json::object& status, bool shows_details, Verdict& verdict) {
  const json::object& can_lose = object_in(status, "can_lose");
  verdict.set_fault_tolerance(
      std::min(integer_in(can_lose, "metadata"), integer_in(can_lose, "queues")),
      text_in(can_lose, "summary"));
  judge_absence(status, shows_details, verdict);
  const auto add = [&verdict](const char* kind, std::string_view node, std::string_view text) {
    verdict.add(
        {kWarningLevel, kind, "node", fmt::format("{} {}", node, text), "", std::string(node)});
  };
  for (const json::value& alarm : array_in(status, "alarms")) {
    const bool is_memory = text_in(alarm.as_object(), "resource") == "memory";
    add("alarm", text_in(alarm.as_object(), "node"),
        is_memory ? "is short of memory: its alarm makes publishers wait"
                  : "is short of disc space: its alarm makes publishers wait");
  }
  for (const auto& [node, others] : object_in(status, "partitions"))
    add("partition", node,
        fmt::format("does not reach {}", fmt::join(names_in_array(others.as_array()), ", ")));
  for (const auto& [node, state] : object_in(status, "maintenance_status"))
    if (state == "marked for maintenance")
      add("maintenance", node, "is in maintenance: it takes no clients");
  if (shows_details) return;
  for (const json::value& one : array_in(status, "impaired"))
    add("node_impaired", text_in(one.as_object(), "node"), "or one of its links is impaired");
}

void judge_unavailable(const UnavailableQueues& queues, const json::object& status,
                       Verdict& verdict) {
  if (queues.count == 0) return;
  const json::object& recovery = object_in(status, "recovery");
  // Queues without copies are also unavailable while their node is down, and no election helps.
  const auto electing = static_cast<std::uint64_t>(integer_in(recovery, "queues_without_leader"));
  if (flag_in(recovery, "elections_under_way") && 2 * electing >= queues.count)
    return verdict.add({kWarningLevel, "recovering", "queue",
                        "The cluster is recovering: " + text_in(recovery, "text")});
  if (queues.count > std::min(kNamedInVerdict, queues.examples.size()))
    return verdict.add({kOutageLevel, "queue_unavailable", "queue",
                        fmt::format("{} {} nobody", queues.count,
                                    queues.count == 1 ? "queue serves" : "queues serve")});
  for (const auto& [vhost, name] : queues.examples)
    verdict.add({kOutageLevel, "queue_unavailable", "queue",
                 object_title(name, vhost) + " serves nobody", vhost, name});
}

void judge_problems(const json::array& problems, Verdict& verdict) {
  const auto kind_of = [](const json::value& row) { return text_in(row.as_object(), "kind"); };
  for (const ProblemWords& words : kProblemWords)
    for (const json::value& row : problems)
      if (kind_of(row) == words.kind) judge_problem_kind(row.as_object(), words, verdict);
  for (const json::value& row : problems) {
    const std::string kind = kind_of(row);
    if (kind == "not_examined") {
      for (const json::value& example : array_in(row.as_object(), "examples"))
        verdict.add_gap(text_in(example.as_object(), "reason"));
    } else if (std::ranges::count(kProblemWords, kind, &ProblemWords::kind) == 0) {
      // A member of a later release may know further kinds.
      const std::string one = "% has the problem " + kind, several = "times " + kind;
      judge_problem_kind(row.as_object(), {kind, "queue", one, several}, verdict);
    }
  }
}

void judge_standby(const json::object& site, bool shows_details, Verdict& verdict) {
  const std::string role = text_in(site, "role");
  const auto add = [&verdict](std::string text, Finding::Level level = kWarningLevel) {
    verdict.add({level, "standby", "node", std::move(text)});
  };
  if (role == "fenced")
    return add(fmt::format("This cluster refuses clients, because {} replaced it",
                           shows_details ? text_in(site, "primary") : "its standby"),
               kOutageLevel);
  if (role == "handing_over") return add("This cluster refuses clients during a switchover");
  if (role == "standby")
    verdict.set_good_text("This cluster is a standby. It refuses clients until it is promoted.");
  if (!shows_details) return;
  if (role == "standby") {
    if (const std::string trouble = standby_trouble(site); !trouble.empty())
      add("This standby " + trouble);
    return;
  }
  bool is_any_connected = false;
  for (const json::value& value : array_in(site, "standbys")) {
    const json::object& standby = value.as_object();
    if (!flag_in(standby, "connected")) continue;
    is_any_connected = true;
    if (const std::string lag = far_behind_text(standby); !lag.empty())
      add(text_in(standby, "name") + " is " + lag);
  }
  if (flag_in(site, "has_credential") && !is_any_connected) add("No standby cluster is connected");
}

void judge_migration(const json::object& migration, Verdict& verdict) {
  const std::string phase = text_in(migration, "phase"), error = text_in(migration, "error");
  if (phase == "none" || phase == "finished" || phase == "returned") return;
  const auto add = [&verdict](std::string text) {
    verdict.add({kWarningLevel, "migration", "migration", std::move(text)});
  };
  if (!error.empty()) return add("The migration is interrupted: " + error);
  std::vector<const json::object*> failed;
  for (const json::value& queue : array_in(migration, "queues"))
    if (!text_in(queue.as_object(), "error").empty()) failed.push_back(&queue.as_object());
  if (failed.empty()) return;
  add(fmt::format("The migration cannot move {}{}: {}", text_in(*failed.front(), "name"),
                  failed.size() == 1 ? "" : fmt::format(" and {} more", failed.size() - 1),
                  text_in(*failed.front(), "error")));
}

/// The threshold is that of the alert BackupTooOld.
void judge_backup_age(Millis age_ms, Verdict& verdict) {
  constexpr Millis kOldBackupMs = Millis{26} * 3'600'000;
  if (age_ms > kOldBackupMs)
    verdict.add({kWarningLevel, "backup_old", "node",
                 fmt::format("The last backup is {} old", span_text(age_ms))});
}

}  // namespace warren::server
