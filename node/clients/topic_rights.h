#pragma once
// Checks topic permissions against the keys that are really matched. These can differ from the keys
// that a client has written, because MQTT subscriptions match by MQTT's rules, and because
// bindings, alternate exchanges and dead letters pass messages on to further exchanges.

#include <optional>
#include <span>
#include <string_view>

#include "node/clients/rights.h"

namespace warren::broker {

/// No sample name can show that a regular expression excludes nothing, so only the usual forms
/// count.
bool matches_everything(std::string_view pattern);

// Errors of all: permission_denied, or pending (access::is_pending).

/// Checks the read permission for the binding key, and for the MQTT filter that the binding has.
Result<void> may_read_topics(Broker& broker, const Asker& asker,
                             const metadata::ExchangeDef& source,
                             const metadata::BindingDef& binding);
/// Checks that no topic permission keeps the user from reading some keys of the exchange.
Result<void> may_read_all_topics(const Broker& broker, const access::Identity& who,
                                 std::string_view vhost, std::string_view exchange);
/// Checks the write permission for each key, and for the MQTT topic under which it is delivered.
Result<void> may_write_topics(Broker& broker, const Asker& asker,
                              const metadata::ExchangeDef& exchange,
                              std::span<const std::string_view> keys);
/// Checks that the client may have the broker pass messages on to an exchange, which need not exist
/// yet. Without a `key` the messages keep their own, so the client must be allowed all keys.
Result<void> may_forward_topics(Broker& broker, const Asker& asker, std::string_view vhost,
                                std::string_view exchange, std::optional<std::string_view> key);

/// Whether the user is restricted to some topics in the vhost, as far as the node can know.
bool has_topic_permissions(const Broker& broker, const access::Identity& who,
                           std::string_view vhost);

}  // namespace warren::broker
