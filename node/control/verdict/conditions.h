#pragma once
// The table of everything that can be wrong. `explain`, the problems, the verdict, the health
// checks, the metrics, the alerts and the manual's reference derive from it. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/transport/calls/warning_board.h"

namespace warren::server {

struct ClusterFacts;
struct ExchangeHealth;
struct NodeFacts;
struct QueueFacts;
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

/// A check returns nothing unless its condition holds.
template <class Facts>
using CheckOf = std::vector<std::string> (*)(const Facts&);
using QueueCheck = CheckOf<QueueHealth>;
using ExchangeCheck = CheckOf<ExchangeHealth>;
using NodeCheck = CheckOf<NodeFacts>;
/// Finds why messages wait at this moment. That is no fault, so only `explain queue` says it.
using WaitCheck = CheckOf<QueueFacts>;
using ClusterCheck = std::vector<Evidence> (*)(const ClusterFacts&);
/// The condition is a trend of a metric. Only its alert judges it, because Prometheus has the past.
struct Trend {};

/// conditions.yaml has the columns that a node does not need: the meaning and the alerts.
struct Condition {
  std::string_view name;
  Severity severity{Severity::warning};
  /// The kind of object at which an operator should look, such as "queue" or "node".
  std::string_view about;
  std::variant<ClusterCheck, NodeCheck, QueueCheck, ExchangeCheck, WaitCheck, Trend> check;
  /// The sentence of the verdict, in which % is the object. Without it, the reason is the sentence.
  std::string_view one{};
  /// Follows the number of many cases. Without it, each case has its own finding.
  std::string_view several{};
  /// The line of `explain queue` for each line of the reason. It may use {reason} and {remedy}.
  std::string_view explained{"{reason}"};
  /// If it is set, the condition holds no message up, and this clause ends the explanation's first
  /// line.
  std::string_view summary{};
  /// The condition that this cause of a wait becomes if it lasts. `explain` then names only that.
  std::string_view becomes{};
  std::string_view remedy{};

  /// The verdict, the problems, the health check and the metric have this condition.
  bool is_surveyed() const {
    return !std::holds_alternative<WaitCheck>(check) && !std::holds_alternative<Trend>(check);
  }
};

/// Order: the most urgent first.
std::span<const Condition> conditions();
/// Null if this release does not know the name.
const Condition* find_condition(std::string_view name);

struct FoundCondition {
  const Condition* row;
  std::vector<std::string> lines;
};

/// Runs the checks that take facts of this type.
template <class Facts>
std::vector<FoundCondition> conditions_of(const Facts& facts) {
  std::vector<FoundCondition> found;
  for (const Condition& row : conditions())
    if (const auto* check = std::get_if<CheckOf<Facts>>(&row.check))
      if (auto lines = (*check)(facts); !lines.empty()) found.push_back({&row, std::move(lines)});
  return found;
}

transport::NodeWarnings warnings_of_node(const NodeFacts& node);

/// What `explain queue` says of the conditions that hold.
struct ExplainedConditions {
  std::vector<std::string> obstacles, notes;
  std::string summary;
};
ExplainedConditions explain_conditions(const QueueHealth& queue, const QueueFacts& flow);

}  // namespace warren::server
