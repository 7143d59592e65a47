#pragma once
// Starts a command that an operator has configured. Owner: any thread.

#include <sys/types.h>

#include <map>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"

namespace warren::server {

struct ShellCommand {
  std::string line;                              ///< for `sh -c`
  std::map<std::string, std::string> variables;  ///< They are added to those of this process.
  /// Chooses the variables of this process that the command does not get. It is given `NAME=value`.
  bool (*is_withheld)(std::string_view variable);
};

/// Whether the name of a variable suggests a secret, as RABBITMQ_DEFAULT_PASS does.
bool is_secret_variable(std::string_view variable);

/// Starts the shell in a process group of its own. A descriptor of -1 stands for /dev/null.
/// Returns 0, or the error number of posix_spawn.
int spawn_shell(const ShellCommand& command, pid_t& child, int output = -1, int errors = -1);

/// Blocks until the command has ended, and returns its standard output. The processes that it has
/// started end with it. Errors: it has failed, outlasted `limit_ms`, or printed more than 256 KiB.
Result<std::string> output_of_shell(const ShellCommand& command, Millis limit_ms);

}  // namespace warren::server
