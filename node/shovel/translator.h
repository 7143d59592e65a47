#pragma once
// Prepares a shovel's messages where one end or both speak AMQP 1.0. The conversions are those that
// the broker makes for its own consumers. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/shovel/client.h"
#include "node/shovel/definition.h"

namespace warren::shovel {

/// Its results are valid until its next call. Owner: the shovel.
class Translator {
 public:
  /// `cluster` is the name of the cluster in which the shovel runs.
  Translator(const Definition& definition, std::string_view cluster);

  /// Converts a message of AMQP 1.0 for a destination in AMQP 0-9-1.
  /// Errors: the message is malformed.
  Result<Incoming> to_basic(const Incoming& message);
  /// Returns the sections of a message of either protocol, with the changes of the definition.
  /// Errors: the message is malformed.
  Result<std::string_view> to_sections(const Incoming& message, std::int64_t now_s);

 private:
  SectionChanges changes_;
  bool timestamp_;
  std::string properties_, routing_key_, converted_, changed_;
};

}  // namespace warren::shovel
