#pragma once
// The encryption settings of this process, which hold for every connection that it makes to an
// inter-node port or accepts on its own. Owner: any thread.

#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cluster/transport/auth/encryption_policy.h"

namespace warren::transport {

/// Reads RABBITMQ_CLUSTER_ENCRYPTION and RABBITMQ_CLUSTER_TLS_*. `value_of` returns "" for a
/// variable that is not set. Requires: no connection has been made yet.
/// Errors: invalid_argument, naming the variable or the file. No other host is then called in
/// clear text, or without the verification that the settings ask for.
Result<> configure_encryption(const std::function<std::string(const std::string&)>& value_of);

/// Sets EncryptionPolicy::expects_earlier_nodes.
void expect_earlier_nodes(bool are_expected);

EncryptionPolicy encryption_policy();

/// Whether a connection that failed for the reason `why` may have been accepted by a process.
bool may_have_connected(std::string_view why);
/// The advice to append to such a reason, or "" if TLS has nothing to do with it.
std::string tls_remedy(std::string_view why);

}  // namespace warren::transport
