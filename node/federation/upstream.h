#pragma once
// The settings of an upstream: the value of a runtime parameter of component `federation-upstream`,
// with the overrides of an entry in a `federation-upstream-set`. Pure.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/shovel/uri.h"

namespace warren::federation {

inline constexpr std::string_view kUpstreamComponent = "federation-upstream";
inline constexpr std::string_view kUpstreamSetComponent = "federation-upstream-set";

enum class AckMode : std::uint8_t {
  on_confirm,  ///< acknowledge upstream after the downstream has confirmed
  on_publish,  ///< acknowledge after publishing
  no_ack,      ///< consume without acknowledgements
};

struct Upstream {
  std::string name;
  std::vector<shovel::Uri> uris;  ///< not empty; tried in this order
  AckMode ack_mode{AckMode::on_confirm};
  std::uint16_t prefetch{1000};
  std::uint32_t reconnect_delay_s{5};
  bool trust_user_id{false};

  // These settings apply to exchange links.
  std::optional<std::string> exchange;  ///< the default is the name of the federated exchange
  std::int64_t max_hops{1};
  std::optional<std::int64_t> expires_ms, message_ttl_ms;
  std::optional<std::string> queue_type, ha_policy;
  bool keeps_resources{false};  ///< resource-cleanup-mode is `never`

  // These settings apply to queue links.
  std::optional<std::string> queue;  ///< the default is the name of the federated queue
  std::string consumer_tag;
};

/// Returns one line for each fault in the value of a `federation-upstream` parameter. No line
/// quotes a URI.
std::vector<std::string> upstream_faults(std::string_view name, const boost::json::value& value);
/// Returns one line for each fault in the value of a `federation-upstream-set` parameter.
std::vector<std::string> upstream_set_faults(std::string_view name,
                                             const boost::json::value& value);

/// Where an upstream is used.
struct UpstreamContext {
  std::string_view vhost;  ///< of the parameter; a URI without a vhost leads to one of this name
  const boost::json::value* set_entry{nullptr};                    ///< its keys take precedence
  const std::map<std::string, std::string>* tls_options{nullptr};  ///< defaults for amqps URIs
};

/// Errors: invalid_argument with the faults of the value and of the set's entry.
Result<Upstream> read_upstream(std::string_view name, const boost::json::value& value,
                               const UpstreamContext& context);

}  // namespace warren::federation
