#pragma once
// The arguments for message groups. Releases before 0.6.0 kept and ignored them, with any value.
// A queue that such a release has stored still ignores them: see QueueDef::ignores_grouping. Pure.

#include <string_view>

#include "cluster/metadata/types.h"

namespace warren::metadata {

inline constexpr std::string_view kGroupByArgument = "x-group-by";
inline constexpr std::string_view kGroupWindowArgument = "x-group-window";
/// In definitions, this field of a queue says whether the queue obeys these arguments.
inline constexpr const char* kObeysGroupingField = "message_groups";

inline bool has_group_arguments(const QueueDef& queue) {
  return queue.arguments.find(kGroupByArgument) != nullptr ||
         queue.arguments.find(kGroupWindowArgument) != nullptr;
}

inline bool obeys_group_arguments(const QueueDef& queue) {
  return !queue.ignores_grouping && has_group_arguments(queue);
}

/// Whether the queue treats this row of the argument table as an unknown argument.
inline bool ignores_argument(const QueueDef& queue, std::string_view name) {
  return queue.ignores_grouping && (name == kGroupByArgument || name == kGroupWindowArgument);
}

}  // namespace warren::metadata
