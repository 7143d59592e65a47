#pragma once
// A remainder is a deleted queue that still owes messages to other queues. It keeps its uid and its
// copies under a reserved name. Its mark is one of its arguments, so the mark is copied wherever
// the definitions go. Pure.

#include <string_view>

#include "cluster/metadata/types.h"

namespace warren::metadata {

/// No client may declare a name that begins with "amq.".
inline constexpr std::string_view kRemainderPrefix = "amq.deleted-";
/// Its value is the name of the deleted queue.
inline constexpr std::string_view kRemainderArgument = "x-warren-remainder-of";

inline bool is_remainder(const QueueDef& queue) {
  return queue.name.starts_with(kRemainderPrefix) &&
         queue.arguments.find(kRemainderArgument) != nullptr;
}

/// The name under which clients have known the queue.
inline std::string_view declared_name(const QueueDef& queue) {
  if (!is_remainder(queue)) return queue.name;
  return queue.arguments.find(kRemainderArgument)->as_string().value_or(queue.name);
}

}  // namespace warren::metadata
