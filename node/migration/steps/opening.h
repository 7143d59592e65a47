#pragma once
// The commands that begin with a look at the old broker: plan, rehearse, start and back. Pure.

#include <memory>
#include <string>

#include "node/migration/core/amqp_link.h"
#include "node/migration/steps/command.h"
#include "node/migration/steps/plan.h"

namespace warren::migration {

/// Nothing is changed on either broker before all checks have passed. Each later step may be
/// repeated, so the same command completes one that was interrupted.
class Opening final : public Command {
 public:
  /// `goal` is Phase::none for a plan. `args` has no address if the stored one is to be used.
  Opening(Env& env, Record stored, Phase goal, json::object args, Answer answer);
  void tick() override;

 private:
  void on_surveyed();
  Result<void> check_identity() const;
  void probe();
  void compare();
  void plan_return();
  void check_shared_queues();
  void assess();
  void decide();
  void create_user();
  void use_user(const Source& login);
  void store_record();
  void import_definitions();
  void complete(std::vector<metadata::Command> commands);
  bool goes_back() const { return goal_ == Phase::returning || flag_in(args_, "back"); }
  bool knows_broker() const;
  bool takes_level() const;

  Env& env_;
  const Record stored_;
  const Phase goal_;
  const json::object args_;
  Record record_;
  OldBroker old_{env_, record_.source};
  EstateRef estate_;
  std::unique_ptr<AmqpLink> probe_;
  std::size_t probes_{0};
  Findings findings_;
  Target target_;
  json::object plan_;
};

}  // namespace warren::migration
