#pragma once
// Refuses new queues, exchanges, bindings and MQTT state while the node has no memory for them. An
// alarm cannot do that, because it only blocks publishers.

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// Estimates the memory of the definitions and the MQTT state of a virtual host.
std::uint64_t metadata_bytes(const metadata::Vhost& vhost);
/// The same for all virtual hosts, together with what each queue needs beside its messages.
std::uint64_t definition_bytes(const metadata::Catalogue& catalogue);

/// Counts a new object, which `kind` names, until the account is next measured. Errors: exhausted.
Result<void> reserve_definition(const Broker& broker, std::string_view kind, std::uint64_t bytes);
/// Does the same if the command creates a queue, an exchange or a binding.
Result<void> reserve_definition(const Broker& broker, const metadata::Command& command);

}  // namespace warren::broker
