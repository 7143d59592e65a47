#pragma once
// On which node a new classic queue lives: x-queue-master-locator, the policy's or the setting's word for it
// (RabbitMQ 3.10: client-local, min-masters, random; `balanced` and `least-leaders` are min-masters). Pure.

#include "cluster/metadata/catalogue.h"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker {

/// A member that a new queue could go to.
struct Place {
  std::uint64_t id{0};
  bool ram{false};
  bool away{false};
  bool in_maintenance{false};
  bool is_short{false};  ///< its disc is near its limit
  bool is_busy{false};   ///< its leaders have far more load than the mean
};
/// Those that are fit best, in their order: who runs, else who is in maintenance, else who is away. The memory of a RAM node
/// is no place for a durable queue, whoever else is there. Among equals, a node with space is preferred, and then one with little load.
std::vector<std::uint64_t> fit_members(const std::vector<Place>& places, bool durable);

/// The member that the queue goes to. `fit`: members that may have it, ascending; `self` when there is none. `pick`: any number, the same for the same queue, for random.
std::uint64_t place_queue(std::string_view locator, std::uint64_t self, const std::vector<std::uint64_t>& fit,
                          const std::map<std::uint64_t, std::size_t>& queues, std::uint64_t pick);

}  // namespace warren::broker
