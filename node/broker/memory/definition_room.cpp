#include "node/broker/memory/definition_room.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/error_cause.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

constexpr std::uint64_t kDefinitionCost = 700;  // of a queue or an exchange
constexpr std::uint64_t kBindingCost = 900;
constexpr std::uint64_t kQueueStateCost = 6'000;  // of a replicated queue that has been used

Error no_memory_for(const Broker& broker, std::string_view kind, std::string_view reason) {
  return make_error(Errc::exhausted,
                    fmt::format("node '{}' has no memory for another {}: {}",
                                broker.options().node_name, kind, reason),
                    Cause::no_memory);
}

/// `margin` may be taken beyond the share. The estimates leave out names and arguments, so the size
/// of the process is the last bound, unless the definitions are too few to be its cause.
Result<void> reserve_bytes(const Broker& broker, std::string_view kind, std::uint64_t bytes,
                           std::uint64_t margin) {
  const NodeMemory& memory = broker.memory();
  MemoryAccount& account = memory.account(MemoryUse::definitions);
  const std::uint64_t wanted = account.used() + bytes;
  if (wanted > account.share() + margin || (memory.is_near_limit() && wanted > memory.budget() / 8))
    return no_memory_for(
        broker, kind,
        fmt::format("its queues, exchanges, bindings and MQTT state take about {} MiB",
                    account.used() >> 20));
  account.set_used(wanted);
  return {};
}

/// A watermark that blocks all publishers on purpose leaves the share large.
bool has_filled_watermark(const NodeMemory& memory) {
  const MemoryAccount& account = memory.account(MemoryUse::definitions);
  return memory.excess() != 0 && account.share() <= std::max(account.used(), memory.budget() / 2);
}

/// The next measurement of the account leaves the arguments out, so large ones stop at the
/// watermark. Temporary objects get a margin, because consumers often need one to begin.
Result<void> reserve_object(const Broker& broker, std::string_view kind, std::uint64_t cost,
                            const FieldTable& arguments, bool is_temporary) {
  constexpr std::uint64_t kLargeBytes = 512, kCopies = 8;  // in indexes, the log and the store
  const std::uint64_t bytes = arguments.encode().size();
  if (bytes > kLargeBytes && has_filled_watermark(broker.memory()))
    return no_memory_for(broker, kind,
                         "its arguments are large, and the node is above its watermark");
  return reserve_bytes(broker, kind, cost + kCopies * bytes,
                       is_temporary ? broker.memory().budget() / 16 : 0);
}

bool is_temporary_queue(const metadata::QueueDef* queue) {
  return queue != nullptr && (queue->exclusive || queue->auto_delete);
}

}  // namespace

std::uint64_t metadata_bytes(const metadata::Vhost& vhost) {
  std::uint64_t bytes = kDefinitionCost * (vhost.queues.size() + vhost.exchanges.size()) +
                        kBindingCost * vhost.bindings.size();
  // Each kind of entry is a letter, which the protocol chooses.
  for (char kind = 'a'; kind <= 'z'; ++kind) bytes += vhost.client_state.bytes(kind);
  return bytes;
}

std::uint64_t definition_bytes(const metadata::Catalogue& catalogue) {
  std::uint64_t bytes = kQueueStateCost * catalogue.queue_count();
  for (const auto& [name, vhost] : catalogue.vhosts()) bytes += metadata_bytes(vhost);
  for (const auto& [name, remains] : catalogue.remains())
    if (remains.vhost) bytes += metadata_bytes(*remains.vhost);
  return bytes;
}

Result<void> reserve_definition(const Broker& broker, std::string_view kind, std::uint64_t bytes) {
  return reserve_bytes(broker, kind, bytes, 0);
}

Result<void> reserve_definition(const Broker& broker, const metadata::Command& command) {
  const metadata::Catalogue& catalogue = broker.catalogue();
  if (const auto* declare = std::get_if<metadata::DeclareQueue>(&command)) {
    const metadata::QueueDef& def = declare->def;
    if (catalogue.find_queue(def.vhost, def.name) != nullptr) return {};
    return reserve_object(broker, "queue", kDefinitionCost + kQueueStateCost, def.arguments,
                          is_temporary_queue(&def));
  }
  if (const auto* declare = std::get_if<metadata::DeclareExchange>(&command)) {
    const metadata::ExchangeDef& def = declare->def;
    if (catalogue.find_exchange(def.vhost, def.name) != nullptr) return {};
    return reserve_object(broker, "exchange", kDefinitionCost, def.arguments, def.auto_delete);
  }
  const auto* bind = std::get_if<metadata::Bind>(&command);
  if (bind == nullptr || binding_exists(catalogue, bind->def)) return {};
  const metadata::BindingDef& def = bind->def;
  return reserve_object(broker, "binding", kBindingCost, def.arguments,
                        is_temporary_queue(catalogue.find_queue(def.vhost, def.destination)));
}

}  // namespace warren::broker
