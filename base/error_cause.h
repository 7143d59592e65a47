#pragma once
// The particular failures that callers branch on. No caller recognises an error by its text.
// Include this header only from .cpp files, so that a new cause recompiles little.

#include <string>
#include <string_view>

#include "base/result.h"

namespace warren {

/// The numbers are neither stored nor sent. A cause travels as its wire_name().
enum class Cause : int {
  unspecified = 0,

  // Nodes and their connections
  port_closed,          ///< the host, or a firewall before it, has refused the connection
  other_node_answered,  ///< the address belongs to another node
  put_back_in_time,     ///< this process was resumed from a snapshot of its machine
  app_not_running,
  app_running,
  node_not_offline,  ///< the command needs a node whose broker is stopped
  join_to_itself,
  join_target_unreachable,
  bad_certificate,  ///< a certificate or its key is missing, unusable or not trusted

  // Rights
  backend_pending,  ///< a remote login backend has not answered yet
  backend_failed,   ///< access is refused only because that backend is unavailable
  topic_refused,

  // Objects and their definitions
  no_such_user,
  no_such_vhost,
  in_use,
  not_empty,
  queue_unreachable,
  invalid_queue_property,  ///< the queue's type does not allow the property
  validation_failed,       ///< the text has RabbitMQ's heading already
  invalid_json,
  several_lines,  ///< the text is a list; its author has escaped the values in it

  // Resources
  no_memory,
  load_refused_by_alarm,  ///< the load has ended, and adds no message later
  being_read,             ///< the entry is on its way from the disc
};

/// The value of the field that carries a cause to another process. It is never empty. A cause that
/// concerns only this process, such as port_closed, is sent as unspecified.
std::string wire_name(Cause cause);
/// Rebuilds the error of another process. An unknown or empty `cause` is unspecified.
Error received_error(Errc code, std::string text, std::string_view cause);

/// The node that `join_cluster` could not reach, and the reason.
struct UnreachableTarget {
  std::string node;
  Error why;
};
Error to_error(const UnreachableTarget& target);
/// Requires: the cause is join_target_unreachable.
UnreachableTarget unreachable_target_of(const Error& error);

/// Whether the column `result` in a row of a control call reports a failure.
bool is_failed_row_result(std::string_view result);

}  // namespace warren
