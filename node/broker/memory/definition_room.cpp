#include "node/broker/memory/definition_room.h"

#include <fmt/format.h>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

constexpr std::uint64_t kDefinitionCost = 700;  // of a queue or an exchange
constexpr std::uint64_t kBindingCost = 900;
constexpr std::uint64_t kQueueStateCost = 6'000;  // of a replicated queue that has been used

Error no_memory_for(const Broker& broker, std::string_view kind, std::string_view reason) {
  return make_error(Errc::exhausted, fmt::format("node '{}' has no memory for another {}: {}",
                                                 broker.options().node_name, kind, reason));
}

/// The next measurement of the account leaves the arguments out, so large ones stop at the
/// watermark.
Result<void> reserve_with_arguments(const Broker& broker, std::string_view kind, std::uint64_t cost,
                                    const FieldTable& arguments) {
  constexpr std::uint64_t kLargeBytes = 512, kCopies = 8;  // in indexes, the log and the store
  const std::uint64_t bytes = arguments.encode().size();
  if (bytes > kLargeBytes && broker.memory().excess() != 0)
    return no_memory_for(broker, kind,
                         "its arguments are large, and the node is above its watermark");
  return reserve_definition(broker, kind, cost + kCopies * bytes);
}

}  // namespace

std::uint64_t metadata_bytes(const metadata::Vhost& vhost) {
  return kDefinitionCost * (vhost.queues.size() + vhost.exchanges.size()) +
         kBindingCost * vhost.bindings.size() + vhost.client_state.bytes(metadata::kRetainedEntry) +
         vhost.client_state.bytes(metadata::kSessionEntry);
}

std::uint64_t definition_bytes(const metadata::Catalogue& catalogue) {
  std::uint64_t bytes = kQueueStateCost * catalogue.queue_count();
  for (const auto& [name, vhost] : catalogue.vhosts()) bytes += metadata_bytes(vhost);
  return bytes;
}

/// The estimates leave out names and arguments, so the size of the process is the last bound.
Result<void> reserve_definition(const Broker& broker, std::string_view kind, std::uint64_t bytes) {
  MemoryAccount& account = broker.memory().account(MemoryUse::definitions);
  if (broker.memory().is_near_limit())
    return no_memory_for(broker, kind, "the process is close to its memory limit");
  if (bytes > account.room())
    return no_memory_for(
        broker, kind,
        fmt::format("its queues, exchanges, bindings and MQTT state take about {} MiB",
                    account.used() >> 20));
  account.set_used(account.used() + bytes);
  return {};
}

Result<void> reserve_definition(const Broker& broker, const metadata::Command& command) {
  const metadata::Catalogue& catalogue = broker.catalogue();
  if (const auto* queue = std::get_if<metadata::DeclareQueue>(&command);
      queue != nullptr && catalogue.find_queue(queue->def.vhost, queue->def.name) == nullptr)
    return reserve_with_arguments(broker, "queue", kDefinitionCost + kQueueStateCost,
                                  queue->def.arguments);
  if (const auto* exchange = std::get_if<metadata::DeclareExchange>(&command);
      exchange != nullptr &&
      catalogue.find_exchange(exchange->def.vhost, exchange->def.name) == nullptr)
    return reserve_with_arguments(broker, "exchange", kDefinitionCost, exchange->def.arguments);
  if (const auto* bind = std::get_if<metadata::Bind>(&command);
      bind != nullptr && !binding_exists(catalogue, bind->def))
    return reserve_with_arguments(broker, "binding", kBindingCost, bind->def.arguments);
  return {};
}

}  // namespace warren::broker
