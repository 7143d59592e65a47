#pragma once
// Checks whether a user may cancel or release the messages of a delayed exchange.

#include "node/clients/rights.h"

namespace warren::broker {

/// Every subscriber may read the exchange, so that permission is not enough. The user must also be
/// allowed to configure the exchange, to publish to it with any key, or to purge every queue that
/// it leads to. Errors: permission_denied, or pending (access::is_pending).
Result<void> may_change_delayed_messages(Broker& broker, const Asker& asker,
                                         const metadata::ExchangeDef& exchange);

}  // namespace warren::broker
