#pragma once
// Whether a client may declare, bind, delete or publish, and why not. AMQP and HTTP ask the same
// functions, so that neither allows what the other refuses. They read the broker and change
// nothing.

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "node/broker/broker.h"

namespace warren::broker {

/// Who asks.
struct Asker {
  const access::Identity& who;
  std::uint64_t connection{0};  ///< whose exclusive queues it may use; 0 (HTTP) = nobody's
};

// Errors of all: permission_denied (403), not_found (404), already_exists (405: exclusive to
// another connection), conflict and invalid_argument (406), each with the text for the client.

/// True when an equal exchange exists, false when it is to be made.
/// Errors: also unsupported: no such exchange type.
Result<bool> may_declare_exchange(Broker& broker, const Asker& asker,
                                  const metadata::ExchangeDef& def);
/// Fills in the type that the declare means. Gives the equal queue that exists, or null when it is
/// to be made. `generated`: the server chose the name.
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
/// `keys`: the routing key, or those of the CC and BCC headers, which reach as many queues.
Result<void> may_publish(Broker& broker, const Asker& asker, std::string_view vhost,
                         std::string_view exchange, std::span<const std::string_view> keys);

/// A shovel that somebody sets reads and writes in vhosts of this cluster, where it has a URI
/// without a host: they must be allowed in. Errors: invalid_argument.
Result<void> may_set_shovel(Broker& broker, const Asker& asker, const metadata::ParameterDef& def);

/// Whether a queue is open to this client: not exclusive, or its own.
/// Errors: already_exists.
Result<void> may_use_queue(const Broker& broker, const Asker& asker, const metadata::QueueDef& def);

}  // namespace warren::broker
