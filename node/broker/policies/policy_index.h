#pragma once
// Finds the policies of a queue or exchange without trying every pattern. Owner: the thread of the
// catalogue that it follows.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "cluster/metadata/catalogue.h"
#include "node/access/patterns.h"
#include "node/broker/policies/policy.h"
#include "node/broker/policies/policy_tie.h"

namespace warren::broker {

/// Policies are filed under a text that their pattern requires, and a name is compared only with
/// those whose text it contains. A virtual host is indexed when it is first asked about.
/// Requires: note() after every command that the catalogue applied, and clear() when the catalogue
/// is replaced.
class PolicyIndex {
 public:
  /// The log is told when a policy is not applied because of a queue's type, once for each version
  /// of the policy and each type.
  explicit PolicyIndex(Logger& log);
  ~PolicyIndex();
  PolicyIndex(const PolicyIndex&) = delete;
  PolicyIndex& operator=(const PolicyIndex&) = delete;

  /// At most one policy of each kind applies. It has the highest priority among those whose pattern
  /// occurs in the name, whose apply-to fits and whose keys the queue's type supports; among equals
  /// it is the first by name.
  AppliedPolicies choose(const metadata::Vhost& vhost, const metadata::QueueDef& queue);
  AppliedPolicies choose(const metadata::Vhost& vhost, const metadata::ExchangeDef& exchange);

  /// The policies that would apply in place of those `chosen`, but for their names. The result has
  /// at most one tie of policies and one of operator policies.
  std::vector<PolicyTie> find_ties(const metadata::Vhost& vhost, const metadata::QueueDef& queue,
                                   const AppliedPolicies& chosen);
  std::vector<PolicyTie> find_ties(const metadata::Vhost& vhost,
                                   const metadata::ExchangeDef& exchange,
                                   const AppliedPolicies& chosen);

  void note(const metadata::Command& command, const metadata::Catalogue& catalogue);
  void clear();

  /// How often a pattern was compared with a name.
  std::uint64_t comparisons() const { return comparisons_; }

 private:
  struct Table;
  struct Tables;
  Tables& tables_of(const metadata::Vhost& vhost);
  AppliedPolicies choose(const metadata::Vhost& vhost, std::string_view name, unsigned kind);
  const metadata::PolicyDef* best(Table& table, std::string_view name, unsigned kind);
  std::vector<PolicyTie> find_ties(const metadata::Vhost& vhost, std::string_view name,
                                   unsigned kind, const AppliedPolicies& chosen);
  PolicyTie tie_of(const metadata::PolicyDef& winner, Table& table, std::string_view name,
                   unsigned kind);
  void renew(const metadata::Catalogue& catalogue, const std::string& vhost,
             const std::string& name, bool is_operator);
  void make_room_for_patterns();

  Logger& log_;
  std::map<std::string, std::unique_ptr<Tables>, std::less<>> vhosts_;
  std::size_t policies_{0};  ///< in all tables
  std::size_t patterns_max_{access::kPatternsMax};
  std::unique_ptr<access::Patterns> patterns_;
  std::uint64_t comparisons_{0};
};

}  // namespace warren::broker
