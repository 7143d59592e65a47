#pragma once
// A message that the cluster keeps in its metadata: a will, a retained message, or a QoS 2 message
// that has not reached its queues yet. Pure.

#include <string>
#include <string_view>

#include "node/message/message.h"

namespace warren::broker::mqtt_state {

struct StoredMessage {
  std::string topic;   ///< as the client sent it
  std::string record;  ///< one valid record (node/message/message.h), without a MessageSource
  bool retain{false};  ///< it also replaces the retained message of its topic; an empty body clears
  bool is_resent{false};  ///< its packet has the flag DUP; this is not stored
  MessageView view() const { return MessageView(record.data()); }
};

/// Builds a record. The flags, the priority and the expiration are taken from `props`, which are
/// encoded as in AMQP 0-9-1. Requires: `exchange` and `key` have at most kMaxNameBytes.
std::string make_record(std::string_view exchange, std::string_view key, std::string_view props,
                        std::string_view body, const NativeSection* native, std::uint64_t wall_ms);

}  // namespace warren::broker::mqtt_state
