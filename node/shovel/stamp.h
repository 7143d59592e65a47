#pragma once
// Applies a shovel's changes to the properties of the messages that it moves. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "node/shovel/definition.h"

namespace warren::shovel {

/// Owner: the shovel; recreated for each connection.
class Stamp {
 public:
  /// `cluster`: the name of the cluster that the shovel runs in.
  Stamp(const Definition& definition, std::string_view cluster, const Uri& source,
        const Uri& destination);

  /// The properties to publish with: the same bytes unless something is to change.
  /// Errors: invalid_argument: the properties cannot be decoded.
  Result<std::string_view> apply(std::string_view properties, std::int64_t now_s);

 private:
  bool changes_{false};
  bool timestamp_{false};
  amqp::BasicProperties set_;
  FieldTable forward_;  ///< the x-shovelled header; empty = none
  std::string encoded_;
};

}  // namespace warren::shovel
