#pragma once
// Describes what `back` would return to the old broker. Pure, and safe on any thread.

#include "node/migration/definitions/comparison.h"

namespace warren::migration {

/// The answer of `migrate plan --back`. `contents` has the queues of the method list_contents.
json::object make_return_plan(const Estate& estate, const Record& record,
                              const Comparison& comparison, const json::array& contents);

}  // namespace warren::migration
