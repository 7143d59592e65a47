#pragma once
// Describes what a migration would move, and what it would not. Pure, and safe on any thread.

#include "node/migration/definitions/import_choice.h"

namespace warren::migration {

/// The facts about this cluster that a plan needs.
struct Target {
  Capacity capacity;
  metadata::CompatLevel level{};  ///< that it has once the definitions are imported
  json::object dry_run;           ///< the result of the import's dry run
  ComparisonRef comparison;
  std::shared_ptr<const ImportChoice> choice{std::make_shared<ImportChoice>()};
};

/// Names the data that stays on the old broker.
void find_left_behind(const Estate& estate, Findings& findings);

/// The answer of `migrate plan`, which includes `findings`.
json::object make_plan(const Estate& estate, const Record& record, const Target& target,
                       Findings findings);

}  // namespace warren::migration
