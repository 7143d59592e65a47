#pragma once
// The table of everything that can be wrong. `explain queue`, the problems, the verdict, the health
// check, the metric, the alerts and the manual's reference derive from it. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace warren::server {

struct ClusterFacts;
struct QueueHealth;

enum class Severity : std::uint8_t {
  warning,
  outage,  ///< some clients are not served
};

/// One case of a condition.
struct Evidence {
  std::string reason{};
  std::string vhost{}, name{};  ///< empty unless the case concerns one object
  std::string last_resort{};    ///< commands that may lose messages
  // If they are set, these replace the fields of the row.
  std::string remedy{};
  std::optional<Severity> severity{};
  std::string_view about{};
};

/// A check returns nothing unless its condition holds. That of a queue returns the lines of one
/// reason, and that of the cluster returns each case.
using QueueCheck = std::vector<std::string> (*)(const QueueHealth&);
using ClusterCheck = std::vector<Evidence> (*)(const ClusterFacts&);
/// The condition has a watch of its own, which reports its cases by the row's name.
struct Watched {};

struct Condition {
  std::string_view name;
  Severity severity{Severity::warning};
  /// The kind of object at which an operator should look, such as "queue" or "node".
  std::string_view about;
  std::variant<Watched, QueueCheck, ClusterCheck> check{};
  /// The sentence of the verdict, in which % is the object. Without it, the reason is the sentence.
  std::string_view one{};
  /// Follows the number of many cases. Without it, each case has its own finding.
  std::string_view several{};
  /// The line of `explain queue` for each line of the reason. It may use {reason} and {remedy}.
  std::string_view explained{"{reason}"};
  /// If it is set, the condition holds no message up, and this clause ends the explanation's first
  /// line.
  std::string_view summary{};
  std::string_view meaning{};  ///< for the manual, in Markdown
  std::string_view remedy{};
  /// The alerts on more detailed metrics. A row without any gets one on `warren_conditions`.
  std::string_view alerts{};
};

/// Order: the most urgent first.
std::span<const Condition> conditions();
/// Null if this release does not know the name.
const Condition* find_condition(std::string_view name);

struct QueueCondition {
  const Condition* row;
  std::vector<std::string> lines;
};
std::vector<QueueCondition> conditions_of(const QueueHealth& queue);

/// What `explain queue` says of the conditions that hold.
struct ExplainedConditions {
  std::vector<std::string> obstacles, notes;
  std::string summary;
};
ExplainedConditions explain_conditions(const QueueHealth& queue);

}  // namespace warren::server
