#pragma once
// Finds the temporary queues and the stand-ins of both brokers, and compares their bindings. Pure.

#include <compare>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/amqp_link.h"
#include "node/migration/core/part.h"

namespace warren::migration {

/// The name of a stand-in is this prefix and the address for which it stands.
inline constexpr std::string_view kStandInPrefix = "warren.migration.relay.";
inline std::string stand_in_name(const std::string& address) {
  return std::string(kStandInPrefix) + address;
}
inline bool is_direct_reply(std::string_view address) {
  return address.starts_with("amq.rabbitmq.reply-to.");
}
/// For one virtual host on one broker.
inline constexpr std::size_t kStandInsMax = 10'000;

/// Whether the queue ends with its client, and gets no copy on the other broker.
bool is_temporary(const OldQueue& queue);
bool is_temporary(const metadata::QueueDef& queue, const Estate& estate);

struct StandInBinding {
  std::string exchange, key;
  std::string arguments;  ///< encoded
  // NOLINTNEXTLINE(modernize-use-nullptr): clang 14 misreads a defaulted comparison.
  auto operator<=>(const StandInBinding&) const = default;
};

/// The work for the stand-in of one address.
struct StandInTask {
  Side home{Side::old};  ///< the broker that has the address
  ObjectName address;
  bool is_listed{false};  ///< as a temporary queue; otherwise its broker has to be asked
  bool has_stand_in{false};
  std::vector<StandInBinding> to_bind{}, to_unbind{};
};

struct Census {
  std::deque<StandInTask> tasks;  ///< one for each subscriber or stand-in
  std::set<ObjectName> sharing;   ///< exchanges whose subscribers cannot be served
};

/// `lifetime` belongs to the caller. Nothing is called after its end.
void take_census(Context& context, const Lifetime& lifetime,
                 std::function<void(Result<Census>)> done);

}  // namespace warren::migration
