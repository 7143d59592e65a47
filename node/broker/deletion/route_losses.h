#pragma once
// Decides whether dead letters that have no route yet would be lost by the removal of an exchange
// or a binding, or by a change of policies.

#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "cluster/metadata/catalogue.h"
#include "node/broker/policies/policy_index.h"

namespace warren::broker {

class Broker;

/// Owner: one inquiry.
class RouteLosses {
 public:
  RouteLosses(const Broker& broker, metadata::Command change)
      : broker_(broker), change_(std::move(change)) {}

  /// Requires: the source's dead letters can pass the exchange or binding that is removed, if any.
  bool affect(const metadata::QueueDef& source, const QueueSettings& settings);

 private:
  bool policies_affect(const metadata::QueueDef& source, const QueueSettings& settings);
  const metadata::Vhost& changed_policies(const std::string& vhost);

  const Broker& broker_;
  const metadata::Command change_;
  std::optional<metadata::Catalogue> changed_;  ///< has only the policies of one virtual host
  NullLogger log_;
  PolicyIndex index_{log_};  ///< of changed_
};

}  // namespace warren::broker
