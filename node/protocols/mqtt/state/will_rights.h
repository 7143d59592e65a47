#pragma once
// Checks whether a will may still be published. Its user may have been deleted, or may have lost a
// permission, since CONNECT was accepted.

#include <functional>
#include <memory>
#include <string>

#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

/// Checks a will that is due against the internal backend, and logs a refusal. A will that names no
/// user is allowed.
bool may_publish_will(Broker& broker, const Entry& session, const Will& will);

/// Asks a remote backend again about the will of a session, and logs a refusal. `done` is called
/// synchronously or later, unless `life` has expired.
void ask_backend_about_will(Broker& broker, std::weak_ptr<char> life,
                            const std::shared_ptr<access::RemoteLogin>& login, const Entry& session,
                            std::function<void(bool)> done);

}  // namespace warren::broker::mqtt_state
