#include "node/broker/memory/object_costs.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/error_cause.h"
#include "node/broker/broker.h"

namespace warren::broker {

Result<void> check_object_room(const Client& client, std::string_view kind, std::int64_t cost) {
  constexpr std::uint64_t kPartOfRoom = 4;
  const MemoryAccount& account = client.broker().memory().account(MemoryUse::connections);
  const std::uint64_t wanted = client.memory.objects.bytes() + static_cast<std::uint64_t>(cost);
  if (wanted <= account.room() / kPartOfRoom) return {};
  return make_error(Errc::exhausted,
                    fmt::format("node '{}' has no memory for another {}: its connections, channels "
                                "and consumers take {} of {} MiB",
                                client.broker().options().node_name, kind, account.used() >> 20,
                                account.share() >> 20),
                    Cause::no_memory);
}

bool is_lack_of_memory(const Error& error) { return error.cause == Cause::no_memory; }

void count_objects(Client& client, std::int64_t cost) {
  MemoryCharge& objects = client.memory.objects;
  const std::int64_t total = static_cast<std::int64_t>(objects.bytes()) + cost;
  objects.set(client.broker().memory().account(MemoryUse::connections),
              static_cast<std::uint64_t>(std::max<std::int64_t>(total, 0)));
}

}  // namespace warren::broker
