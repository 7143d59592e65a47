#pragma once
// The policies that apply to the queues and exchanges of a catalogue. The choice for a queue is
// made once after each change of policies. Pure. Owner: the broker.

#include <map>
#include <utility>
#include <vector>

#include "node/broker/policies/policy_index.h"

namespace warren::broker {

class PolicyChoices {
 public:
  struct Choice {
    AppliedPolicies chosen;
    bool may_tie{true};
  };
  using ByQueue = std::map<metadata::QueueUid, Choice>;

  /// The catalogue must outlive this object.
  PolicyChoices(const metadata::Catalogue& catalogue, Logger& log)
      : catalogue_(catalogue), index_(log) {}

  AppliedPolicies of(const metadata::QueueDef& def);
  AppliedPolicies of(const metadata::ExchangeDef& def);
  /// The policies that would apply instead, but for their names.
  std::vector<PolicyTie> ties_of(const metadata::QueueDef& def);
  std::vector<PolicyTie> ties_of(const metadata::ExchangeDef& def);

  /// Call after each command that has changed the catalogue.
  void note(const metadata::Command& command) { index_.note(command, catalogue_); }
  void forget(metadata::QueueUid uid) { by_queue_.erase(uid); }
  /// Forgets the choices for all queues. The caller may free them in slices.
  ByQueue forget_all() { return std::exchange(by_queue_, {}); }
  /// Call after the catalogue has been replaced as a whole.
  void reset();

 private:
  const metadata::Catalogue& catalogue_;
  PolicyIndex index_;
  ByQueue by_queue_;
};

}  // namespace warren::broker
