#pragma once
// Checks whether a client may declare, bind, delete or publish. AMQP and HTTP call the same
// functions, so neither allows what the other refuses. The functions read the broker and change
// nothing.

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "node/broker/broker.h"

namespace warren::broker {

/// The client that makes a request.
struct Asker {
  const access::Identity& who;
  std::uint64_t connection{0};   ///< owns the exclusive queues that may be used; 0 for HTTP
  std::string_view client_id{};  ///< the MQTT client id, for topic permissions
  /// False for the HTTP API, and for the shovels, links and migrations inside this node.
  bool is_application{false};
};

/// The error for a queue that exists but has no leader, or whose node is down. An application gets
/// `unavailable`, which closes its connection, because libraries do not recover a closed channel.
/// Other clients get not_found.
Error unreachable_error(const Broker& broker, const Asker& asker, const metadata::QueueDef& def);
/// Whether the client may declare, bind and subscribe to the queue while it is unreachable.
inline bool may_await_leader(const Asker& asker, const metadata::QueueDef& def) {
  return asker.is_application && def.moves();
}

// Errors of all: permission_denied (403), not_found (404), already_exists (405: exclusive to
// another connection), conflict and invalid_argument (406), each with the text for the client.
// An application may also get unavailable (541).

/// Returns true if an equivalent exchange exists, and false if it must be created.
/// Errors: also unsupported: no such exchange type.
Result<bool> may_declare_exchange(Broker& broker, const Asker& asker,
                                  const metadata::ExchangeDef& def);
/// Fills in the queue type that the declaration implies. Returns the equivalent existing queue, or
/// null if it must be created. `generated` says that the server chose the name.
Result<std::shared_ptr<QueueEndpoint>> may_declare_queue(Broker& broker, const Asker& asker,
                                                         metadata::QueueDef& def,
                                                         bool generated = false);
Result<void> may_bind(Broker& broker, const Asker& asker, const metadata::BindingDef& def);
Result<void> may_unbind(Broker& broker, const Asker& asker, const metadata::BindingDef& def);
Result<void> may_delete_exchange(Broker& broker, const Asker& asker, std::string_view vhost,
                                 std::string_view name);
/// Gives the queue, or null when there is none.
Result<std::shared_ptr<QueueEndpoint>> may_delete_queue(Broker& broker, const Asker& asker,
                                                        std::string_view vhost,
                                                        std::string_view name);
/// Checks the rights to delete the queue, and to declare it again as `altered`.
Result<void> may_alter_queue(Broker& broker, const Asker& asker, const metadata::QueueDef& altered);
/// `keys`: the routing key, or those of the CC and BCC headers, which reach as many queues.
Result<void> may_publish(Broker& broker, const Asker& asker, std::string_view vhost,
                         std::string_view exchange, std::span<const std::string_view> keys);

/// Checks that the queue is not exclusive to another connection.
/// Errors: already_exists.
Result<void> may_use_queue(const Broker& broker, const Asker& asker, const metadata::QueueDef& def);

}  // namespace warren::broker
