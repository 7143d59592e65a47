#pragma once
// Why a publisher waits, for the client itself and for operators.

#include <cstdint>
#include <string>
#include <string_view>

namespace warren::broker {

class Client;

enum class WaitReason : std::uint8_t {
  none,
  alarm,         ///< a memory or disc alarm
  held_queue,    ///< a queue of the message is held
  rate_quota,    ///< a limit of the publish rate of the user or the virtual host
  in_flight,     ///< the node has too much on its way to discs and other nodes
  queue_behind,  ///< a queue of the client has no leader, or its copies are behind
  node_behind,   ///< the node of a queue has not answered enough of the client's messages
  fair_share,    ///< the client has used its share of the way to the discs
  turn,          ///< the current turn of the event loop has used its budget
  body_memory,   ///< a body waits for memory
};

/// The name of the reason in listings and metrics.
std::string_view name_of(WaitReason reason);
/// Returns `none` if the client does not wait at this moment.
WaitReason wait_reason_of(const Client& client);
/// Says why the client waits, or why it waited last. The result is empty if it has never waited.
std::string wait_text(const Client& client);

}  // namespace warren::broker
