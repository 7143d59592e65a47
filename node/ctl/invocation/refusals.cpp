// RabbitMQ's wording for refused commands, which scripts search for. It is printed above the node's
// own reason.
#include <fmt/format.h>

#include "base/error_cause.h"
#include "node/ctl/invocation/context.h"

namespace warren::ctl {

std::string usual_words(const Invocation& invocation, const Error& error) {
  const std::string_view command = invocation.command->name;
  const bool missing = error.code == Errc::not_found && error.cause != Cause::no_such_vhost;
  if (command == "authenticate_user" && error.code == Errc::unauthenticated)
    return fmt::format("Error:\nError: failed to authenticate user \"{}\"",
                       invocation.text("username"));
  if (command == "delete_queue") {
    if (missing) return "Error:\nQueue not found";
    if (error.cause == Cause::in_use) return "Error:\nQueue is in use";
    if (error.cause == Cause::not_empty) return "Error:\nQueue is not empty";
  }
  if (command == "purge_queue" && missing) return "Error:\nnot_found";
  const bool kept_by_name = command.ends_with("_policy") || command.ends_with("_parameter");
  if (kept_by_name && command.starts_with("clear_") && missing)
    return "Error:\nParameter does not exist";
  if (kept_by_name && command.starts_with("set_") && error.code == Errc::invalid_argument &&
      error.cause != Cause::invalid_json && error.cause != Cause::validation_failed)
    return "Error:\nValidation failed\n";
  return "Error:";
}

}  // namespace warren::ctl
