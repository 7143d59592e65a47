#pragma once
// A request to change the arguments or the type of a queue in place, and the plan for it.

#include <optional>
#include <string>
#include <vector>

#include "base/field_table.h"
#include "cluster/metadata/catalogue.h"
#include "node/broker/risks/queue_risks.h"

namespace warren::broker {

/// What the nodes know of the consumers that need the former arguments, in full sentences.
struct FormerUsers {
  std::vector<std::string> risks{}, notes{};
};

struct Alteration {
  FieldTable set{};  ///< `x-queue-type` changes the type
  std::vector<std::string> remove{};
  /// Declarations with former arguments fail from now on, including those that this change
  /// replaces.
  bool ends_former{false};
  bool force{false};
  bool dry_run{false};
  FormerUsers former_users{};  ///< looked for only if the former arguments end
};

struct ArgumentChange {
  std::string name;
  std::optional<FieldValue> before, after;  ///< no value = the argument is absent
};

/// All texts are full sentences.
struct AlterationPlan {
  enum class Verdict : std::uint8_t {
    unchanged,    ///< the queue is already as requested
    allowed,      ///< it has no risks, or was forced
    needs_force,  ///< see `risks`
    refused,
  };
  Verdict verdict{Verdict::unchanged};
  std::vector<ArgumentChange> changes;  ///< a change of type is listed as `x-queue-type`
  std::size_t ended_former{0};          ///< the sets of former arguments that end
  std::vector<QueueRisk> risks;
  std::vector<std::string> notes;  ///< other consequences
  std::string reason, other_way;   ///< set with needs_force and refused
  /// The arguments that were refused for having no effect, and that no declaration has to match.
  std::vector<std::string> dispensable;
  metadata::QueueDef result;  ///< the queue as it would be
};

}  // namespace warren::broker
