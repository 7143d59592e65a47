#pragma once
// What a change of policies does to the existing queues and exchanges, in a bounded size. Pure.

#include <boost/json/object.hpp>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/risks/queue_risks.h"

namespace warren::broker {

/// The effect on one queue or exchange.
struct PolicyEffect {
  std::string vhost;
  bool is_exchange{false};
  std::string cause;  ///< full sentences that name the policies
  std::vector<std::string> lost_keys, new_values, risks;
  /// The caller may not expect it: a key is lost, or one policy keeps another from applying.
  bool is_warning{false};
  bool operator==(const PolicyEffect&) const = default;
};

/// The policies of one queue or exchange on both sides of a change.
struct PolicyShift {
  AppliedPolicies before, after;
  /// The policy that is being set, if it matches the object but another one applies.
  const metadata::PolicyDef* outranked{nullptr};

  bool is_empty() const;
};

PolicyEffect effect_on_queue(const metadata::QueueDef& queue, const PolicyShift& shift,
                             const RiskContext& context);
PolicyEffect effect_on_exchange(const metadata::ExchangeDef& exchange, const PolicyShift& shift);

/// Groups the objects with the same effect.
class PolicyReport {
 public:
  static constexpr std::size_t kNamesMax = 10;
  /// Warnings have this many groups of their own, so that other effects cannot displace them.
  static constexpr std::size_t kGroupsMax = 20;

  void add(const PolicyEffect& effect, std::string_view name);
  /// Shape: `policy_effects` in docs/operate/policies.md.
  boost::json::object to_json(bool is_complete) const;

 private:
  struct Group {
    PolicyEffect effect;
    std::size_t count{0};
    std::vector<std::string> names{};
  };
  struct Section {
    std::vector<Group> groups;
    std::size_t unlisted{0};
  };
  Section warnings_, others_;
};

}  // namespace warren::broker
