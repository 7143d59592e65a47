#pragma once
// `--dry-run` for the commands that do not have that option themselves. A command that can destroy
// something has a Planner, which fills a DryRun. All others only check their line.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

/// Collects what a command would do. After the first question that fails, all further ones answer
/// with nothing and no effect is added, so a planner needs no checks of its own.
class DryRun {
 public:
  DryRun(Context& context, const Invocation& invocation);

  const Invocation& line() const { return invocation_; }
  const std::string& vhost() const { return invocation_.globals.vhost; }
  /// The node for which the command is meant.
  const std::string& node() const { return node_; }
  /// The full name of the node that an argument names.
  std::string node_in(std::string_view key) const;

  /// Requires: the method only reads.
  json::value ask(const std::string& method, const json::object& args = {},
                  json::array* rows = nullptr);
  json::array list(const std::string& method, const json::object& args = {});
  /// Puts the further questions to another node. Returns false if its broker does not run.
  bool turn_to(const std::string& node);

  /// Adds a sentence about an effect.
  void say(std::string effect);
  /// Adds to the number of affected things of a kind. Nothing means unknown.
  void count(const std::string& kind, std::optional<std::uint64_t> more);
  /// Adds the plan of the request of the HTTP API that does the same as the command.
  void add_plan_of(std::string_view verb, const json::array& path, const json::object& body = {},
                   const json::object& query = {});
  /// The command would fail for this reason.
  void refuse(std::string reason);

  /// Returns the exit code, which depends only on the command line.
  int print() const;

 private:
  bool would_fail() const;
  json::object as_json() const;

  Context& context_;
  const Invocation& invocation_;
  const std::string node_;
  std::vector<std::string> effects_;
  std::map<std::string, std::optional<std::uint64_t>> counts_;
  std::optional<Error> failure_;
};

int run_dry(Context& context, const Invocation& invocation);
/// Ends a dry run that has no plan. Returns the exit code.
int print_line_checked(Context& context, const Invocation& invocation);

}  // namespace warren::ctl
