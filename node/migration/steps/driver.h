#pragma once
// The work of the metadata's leader: it runs the stored migration, and takes the commands. Pure.

#include <memory>
#include <string>

#include "node/migration/steps/command.h"
#include "node/migration/steps/migration.h"

namespace warren::migration {

/// It exists only while its node leads.
class Driver {
 public:
  explicit Driver(Env& env);

  /// Call about 20 times a second while is_busy().
  void tick();
  bool is_busy() const { return command_ || migration_; }
  /// `name` is plan, plan_back, rehearse, discard, start, move, finish or back. The options
  /// `gradual` and `vhost` append "_gradual" and "_vhost", so that a version which would ignore
  /// them refuses the step.
  void command(const std::string& name, json::object args, const Answer& answer);
  json::object status();

 private:
  Result<void> check(const std::string& step) const;
  Result<void> check_vhost(const std::string& step, const std::string& vhost) const;
  void reload(bool retry);

  Env& env_;
  Record record_;
  std::unique_ptr<Migration> migration_;
  std::unique_ptr<Command> command_;  ///< may refer to `migration_`
  bool command_retries_{false};  ///< its success lets the parts try again what they have given up
  Millis reload_at_{0};
};

}  // namespace warren::migration
