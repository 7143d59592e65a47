// RabbitMQ's wording for refused commands, which scripts search for. It is printed above the node's
// own reason.
#include <fmt/format.h>

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

std::string usual_words(const Invocation& invocation, const Error& error) {
  const std::string_view command = invocation.command->name;
  const bool missing = error.code == Errc::not_found && !error.text.starts_with("Virtual host ");
  if (command == "authenticate_user" && error.code == Errc::unauthenticated)
    return fmt::format("Error:\nError: failed to authenticate user \"{}\"",
                       invocation.text("username"));
  if (command == "delete_queue") {
    if (missing) return "Error:\nQueue not found";
    if (error.text.ends_with(" in use")) return "Error:\nQueue is in use";
    if (error.text.ends_with(" not empty")) return "Error:\nQueue is not empty";
  }
  if (command == "purge_queue" && missing) return "Error:\nnot_found";
  const bool kept_by_name = command.ends_with("_policy") || command.ends_with("_parameter");
  if (kept_by_name && command.starts_with("clear_") && missing)
    return "Error:\nParameter does not exist";
  if (kept_by_name && command.starts_with("set_") && error.code == Errc::invalid_argument &&
      !error.text.starts_with("JSON ") && !error.text.starts_with("Validation failed"))
    return "Error:\nValidation failed\n";
  return "Error:";
}

}  // namespace warren::ctl
