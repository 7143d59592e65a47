#pragma once
// The table that says for each kind of request what makes a repetition harmless. Pure.

#include <cstdint>

namespace warren::broker {

enum class RequestKind : std::uint8_t {
  unlisted,
  question,     ///< for a depth, figures, consumers, settlements or the facts of a stream
  get,          ///< basic.get
  declaration,  ///< of a queue, an exchange or a binding
  purge,
  queue_deletion,
  deletion_by_name,  ///< of an exchange or a binding, which have no id
};

enum class Safeguard : std::uint8_t {
  none,            ///< the request is never repeated once it may have acted
  same_outcome,    ///< a second run leaves the same state as the first
  holder,          ///< a message that has not reached its client returns to the queue
  logged_id,       ///< the queue remembers the request's id, and repeats its first answer
  object_id,       ///< the request names one incarnation of its object
  watched_object,  ///< the node catches up, and checks that the object was not removed meanwhile
};

constexpr Safeguard safeguard_of(RequestKind kind) {
  switch (kind) {
    case RequestKind::question:
    case RequestKind::declaration: return Safeguard::same_outcome;
    case RequestKind::get: return Safeguard::holder;
    case RequestKind::purge: return Safeguard::logged_id;
    case RequestKind::queue_deletion: return Safeguard::object_id;
    case RequestKind::deletion_by_name: return Safeguard::watched_object;
    case RequestKind::unlisted: break;
  }
  return Safeguard::none;
}

}  // namespace warren::broker
