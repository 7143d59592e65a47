#pragma once
// Decides which retained message of a topic is the newest one. Pure.

#include <map>
#include <string>
#include <vector>

#include "node/migration/core/part.h"
#include "node/wire/mqtt/packets.h"

namespace warren::migration {

/// The retained message of one topic on one node. Its payload is empty if there is none.
struct RetainedCopy {
  std::string payload{}, properties{};
  std::uint8_t qos{0};
  mqtt::Publish as_packet(std::string_view topic) const {
    return {topic, payload, {properties}, 0, qos, true};
  }
};

struct RetainedReading {
  std::map<std::string, RetainedCopy> copies{};  ///< by the URLs of the nodes that have answered
  bool was_cleared{false};                       ///< a client has published an empty message
  /// The revision of this cluster's message that was sent to the nodes just before.
  std::optional<std::uint64_t> returned{};
  /// False if a return has been tried since all topics were last read again. A broker
  /// that keeps no messages would otherwise get the same one in every round.
  bool may_return_again{true};
  /// The stable hashes of the payloads that were returned last. A node may store one of them late.
  std::vector<std::uint64_t> returned_payloads{};
};

struct RetainedDecision {
  metadata::ChangeClientState change;
  bool must_return{false};  ///< the old broker needs this cluster's message; nothing else is set
  bool is_missing{false};   ///< the old broker has lost the message, or has not kept it
  bool has_mark{false}, has_moved{false}, has_returned{false};
};

/// 0 if this cluster has no retained message for the topic.
std::uint64_t retained_revision(const Context& context, const ObjectName& topic);
/// This cluster's message as the old broker takes it.
RetainedCopy retained_here(const Context& context, const ObjectName& topic);
RetainedDecision merge_retained(const Context& context, const ObjectName& topic,
                                const RetainedReading& reading);

}  // namespace warren::migration
