#pragma once
// Compares the settings that a queue obeys before and after a change, and names the risks. Every
// alteration and every change of policy is judged here. Pure.

#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/argument_row.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {

/// A queue with the policies that apply to it.
struct QueueWithPolicies {
  const metadata::QueueDef& def;
  AppliedPolicies policies;
};

struct PresentConsumers {
  bool any{false};
  bool any_auto_ack{false};  ///< one of them acknowledges automatically, and is not exclusive
};

struct RiskContext {
  const metadata::Catalogue& catalogue;
  Millis default_consumer_timeout{0};  ///< the node's setting; 0 = no limit
  PresentConsumers consumers{};
};

struct QueueRisk {
  metadata::Risks kinds;
  std::string text;  ///< a full sentence
};

/// An inert queue and the queue of a standby are judged as they will behave once they are active.
std::vector<QueueRisk> find_risks(const QueueWithPolicies& before, const QueueWithPolicies& after,
                                  const RiskContext& context);

metadata::Risks kinds_of_risks(const std::vector<QueueRisk>& risks);

/// Completes "The change could ...", for example with "drop messages and end an order".
std::string risk_kinds_text(metadata::Risks kinds);

/// Whether the change lowers the number of copies that the queue is to have.
bool removes_copies(const QueueWithPolicies& before, const QueueWithPolicies& after);

}  // namespace warren::broker
