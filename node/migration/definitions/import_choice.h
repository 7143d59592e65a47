#pragma once
// Chooses the definitions that `start` imports, by comparing each broker with what was last copied.
// Pure, and safe on any thread.

#include <set>
#include <string>
#include <vector>

#include "node/migration/definitions/comparison.h"

namespace warren::migration {

struct ImportChoice {
  /// The virtual hosts whose definitions are imported whole. The empty name stands for users and
  /// global parameters.
  std::set<std::string> new_vhosts;
  std::vector<Definition> imports;  ///< without shovels and upstreams
  Findings findings;
  Sentences conflicts;  ///< changes on the old broker that the operator has to decide about
};

/// `stored` is the record before the command. No change that was made in this cluster since the
/// last copy is undone, and nothing is deleted.
ImportChoice choose_imports(const Estate& estate, const Comparison& comparison,
                            const Record& stored);

}  // namespace warren::migration
