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
};
/// Those that are fit best, in their order: who runs, else who is in maintenance, else who is away. The memory of a RAM node
/// is no place for a durable queue, whoever else is there.
std::vector<std::uint64_t> fit_members(const std::vector<Place>& places, bool durable);

/// The member that the queue goes to. `fit`: members that may have it, ascending; `self` when there is none. `pick`: any number, the same for the same queue, for random.
std::uint64_t place_queue(std::string_view locator, std::uint64_t self, const std::vector<std::uint64_t>& fit,
                          const std::map<std::uint64_t, std::size_t>& queues, std::uint64_t pick);

/// A queue with several copies: who leads it, and whose copies could.
struct LedQueue {
  metadata::QueueUid uid{0};
  std::uint64_t leader{0};
  std::vector<std::uint64_t> fit;
};
struct LeadMove {
  metadata::QueueUid uid;
  std::uint64_t from;
  std::uint64_t to;
};
/// Some member leads so many more than another that could have one of them that moving some pays: each move is a pause.
bool is_lopsided(const std::vector<LedQueue>& queues);
/// Whom to hand queues to, so that no member leads two more than another that could have one of them. As few as possible.
std::vector<LeadMove> even_out(std::vector<LedQueue> queues);

}  // namespace warren::broker
