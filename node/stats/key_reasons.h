#pragma once
// Explains why the messages of a queue with message groups wait. Pure.

#include <string>

#include "node/queues/queue/keys/key_report.h"

namespace warren::server {

struct KeyFacts {
  broker::LookAheadReport look_ahead{};
  bool shows_keys{false};  ///< the caller may read the queue's messages
};

/// Describes the key with the most waiting messages, after a semicolon; "" if there is none.
std::string largest_key_clause(const KeyFacts& facts);
/// Requires: the look-ahead is full.
std::string full_look_ahead_reason(const KeyFacts& facts);
/// `consumer` names a consumer that acknowledges automatically and is not alone.
std::string auto_ack_reason(const std::string& consumer);
/// Requires: some messages had no key.
std::string missing_key_text(const broker::LookAheadReport& report);

}  // namespace warren::server
