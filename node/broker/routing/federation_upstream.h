#pragma once
// The exchange type x-federation-upstream, which a downstream broker declares for its link. It
// routes like a fanout exchange, but not the messages that have made too many hops or that have
// already been in that downstream.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/routing/fanout.h"

namespace warren::broker::routing {

inline constexpr std::string_view kFederationUpstreamType = "x-federation-upstream";

/// The exchanges of `vhost` that may be fed from this queue, if it is the queue of an exchange link
/// within the cluster. Each part of the queue's name may contain colons, so there can be several.
std::vector<std::string> exchanges_federated_from(std::string_view queue_vhost,
                                                  std::string_view queue, const std::string& vhost);

class FederationUpstreamMatcher final : public Matcher {
 public:
  explicit FederationUpstreamMatcher(const metadata::ExchangeDef& def);

  bool add(const BindingRef& binding) override { return fanout_.add(binding); }
  bool remove(const BindingRef& binding) override { return fanout_.remove(binding); }
  void route(const RouteInput& input, Matches& out) override;
  void each(const UseBinding& use) const override { fanout_.each(use); }
  bool beyond_key() const override { return true; }

 private:
  bool forwards(std::string_view headers) const;

  FanoutMatcher fanout_;
  std::int64_t max_hops_{1};
  std::optional<std::string> downstream_name_, downstream_vhost_;
};

}  // namespace warren::broker::routing
