#pragma once
// The steps that bring the catalogue to the state that documents of definitions describe, each with
// its risks. Pure.

#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/broker/alteration/planner.h"
#include "node/broker/definitions/documents.h"

namespace warren::broker {

struct FieldChange {
  std::string name;
  boost::json::value before{}, after{};  ///< null = absent; both are null for a secret
};

struct PlanStep {
  enum class Action : std::uint8_t { create, change, remove };
  Action action{Action::create};
  std::string_view kind{};
  std::string vhost{}, name{};
  std::size_t command{0};  ///< an index into DefinitionsPlan::commands
  std::vector<FieldChange> fields{};
  std::vector<std::string> risks{};  ///< full sentences; the step then needs force
  std::string refusal{};             ///< if it is set, no force carries the step out
};

struct DefinitionsPlan {
  std::vector<PlanStep> steps;  ///< in the order in which they are carried out
  std::vector<metadata::Command> commands;
  std::map<metadata::QueueUid, Alteration> alterations;  ///< of the AlterQueue commands
  /// The objects that differ from the documents, and that an import leaves as they are.
  std::vector<std::string> kept;
  std::vector<std::string> warnings;
  /// The queues on whose unknown occupancy a step depends.
  std::vector<metadata::QueueUid> unknown_queues;
  bool defines_nothing{false};

  /// Adds the step together with its command.
  PlanStep& add(PlanStep step, metadata::Command command);
  /// Keeps only the first few warnings.
  void warn(std::string text);
};

/// The facts that the rows of the catalogue do not have.
struct ClientUse {
  std::map<metadata::QueueUid, QueueOccupancy> queues;
  /// The virtual hosts with node-local queues, and the exchanges that these are bound to.
  std::set<std::string> vhosts;
  std::set<std::pair<std::string, std::string>> exchanges;
};

struct PlanRequest {
  /// An import creates and replaces, but alters no queue and removes nothing.
  bool is_import{false};
  bool prunes{false};
  /// If there are any, only their objects change. A prune needs either these or `all_vhosts`.
  std::set<std::string> vhosts{};
  bool all_vhosts{false};
  ImportOptions options{};
  /// The node's settings create these with each virtual host, so they are never pruned.
  std::set<std::string> default_users{}, default_operator_policies{};
  std::map<std::string, std::string> static_shovels{};  ///< the settings of the node, as JSON
  std::int64_t now_ms{0};
  Millis default_consumer_timeout{0};
};

/// The most text that a node with this memory budget takes in for a plan. It is held several times.
constexpr std::size_t documents_bytes_max(std::uint64_t budget) { return budget / 8; }

/// A caller that finds `unknown_queues` in the plan asks their leaders, and plans again.
/// Errors: those of read_documents(); invalid_argument for a prune without a scope and, unless it
/// is an import, for documents that define nothing or contradict each other.
Result<DefinitionsPlan> plan_definitions(std::span<const DefinitionsDocument> documents,
                                         const metadata::Catalogue& catalogue,
                                         const PlanRequest& request, const ClientUse& use = {});

}  // namespace warren::broker
