#pragma once
// Names the part of a message that is its key in a queue with message groups.

#include <cstdint>
#include <string>

namespace warren::broker {

struct GroupBy {
  enum class Part : std::uint8_t { routing_key, header, group_id };

  Part part{Part::routing_key};
  std::string header{};  ///< the name, for Part::header

  bool operator==(const GroupBy&) const = default;
};

}  // namespace warren::broker
