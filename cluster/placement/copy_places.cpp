#include "cluster/placement/copy_places.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "cluster/raft/quorum.h"

namespace warren::queue_logs {

namespace {

using Replicas = std::vector<std::uint64_t>;

/// The number of `replicas` on other nodes of this node's zone.
std::size_t zone_mates(const CopyPlace& place, const Replicas& replicas, const CopyPlan& plan) {
  if (place.zone.empty()) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(replicas, [&](std::uint64_t node) {
    const auto other = std::ranges::find(plan.places, node, &CopyPlace::node);
    return node != place.node && other != plan.places.end() && other->zone == place.zone;
  }));
}

/// Returns the places that `wanted` accepts, sorted by `key(place, zone mates)`.
template <class Wanted, class Key>
std::vector<CopyPlace> sorted_places(const CopyPlan& plan, const Replicas& replicas,
                                     const Wanted& wanted, const Key& key) {
  std::vector<std::pair<const CopyPlace*, std::size_t>> found;
  for (const CopyPlace& place : plan.places)
    if (wanted(place)) found.emplace_back(&place, zone_mates(place, replicas, plan));
  std::ranges::sort(found, {}, [&](const auto& one) { return key(*one.first, one.second); });
  std::vector<CopyPlace> out;
  out.reserve(found.size());
  for (const auto& one : found) out.push_back(*one.first);
  return out;
}

/// Returns the nodes that could take a replica beside `replicas`, best first. `leaving` is not
/// among them.
std::vector<CopyPlace> free_beside(const Replicas& replicas, const CopyPlan& plan,
                                   std::uint64_t leaving = 0) {
  return sorted_places(
      plan, replicas,
      [&](const CopyPlace& place) {
        return place.has_room && place.node != leaving &&
               std::ranges::count(replicas, place.node) == 0;
      },
      [](const CopyPlace& place, std::size_t mates) {
        return std::tuple(place.away, place.is_being_emptied, !place.named, mates, place.is_short,
                          place.disc_use, place.copies, place.node);
      });
}

/// The best node to take over a replica, and whether the move improves the spread over the zones.
struct Replacement {
  CopyPlace place;
  bool spreads{false};
};

/// Returns nothing if no responding node can take the replica of `old`.
std::optional<Replacement> replacement_for(const CopyPlace& old, const metadata::QueueDef& def,
                                           const CopyPlan& plan) {
  Replicas staying = def.replicas;
  std::erase(staying, old.node);
  const std::vector<CopyPlace> free = free_beside(staying, plan, old.node);
  if (free.empty() || free.front().away) return std::nullopt;
  const std::size_t before = zone_mates(old, staying, plan);
  const std::size_t after = zone_mates(free.front(), staying, plan);
  return Replacement{free.front(), after < before && !free.front().is_being_emptied};
}

/// Returns the nodes whose replica may be removed, in order of preference.
std::vector<CopyPlace> movable(const metadata::QueueDef& def, const CopyPlan& plan,
                               std::uint64_t leader) {
  return sorted_places(
      plan, def.replicas,
      [&](const CopyPlace& place) { return place.node != leader && def.has_copy(place.node); },
      [](const CopyPlace& place, std::size_t mates) {  // ~ puts larger numbers first
        return std::tuple(!place.lost, !place.away, !place.is_being_emptied, place.named, ~mates,
                          !place.is_short, ~place.copies, ~place.node);
      });
}

/// Whether the leader's replica is on a node that the policy does not name.
bool leads_unnamed(const CopyPlan& plan, std::uint64_t leader) {
  const auto leads = std::ranges::find(plan.places, leader, &CopyPlace::node);
  return leads != plan.places.end() && !leads->named;
}

/// Returns a change if a node that the policy names has no replica while an unnamed node has one.
std::optional<CopyChange> towards_named(const std::vector<CopyPlace>& copies, const CopyPlace& free,
                                        const CopyPlan& plan, std::uint64_t leader) {
  if (!free.named || free.away) return std::nullopt;
  const auto other = std::ranges::find(copies, false, &CopyPlace::named);
  if (other != copies.end()) return CopyChange{free.node, other->node};
  if (!leads_unnamed(plan, leader) || copies.back().away) return std::nullopt;
  return CopyChange{.lead = copies.back().node};
}

/// If the leader's replica is to be removed, returns a remaining replica that should take over the
/// leadership while it still has its vote. Returns 0 if there is none.
std::uint64_t heir_of(const std::vector<CopyPlace>& copies, const CopyPlan& plan,
                      std::uint64_t leader) {
  const auto named = std::ranges::count(plan.places, true, &CopyPlace::named);
  const CopyPlace& last = copies.back();
  const bool goes = leads_unnamed(plan, leader) && std::cmp_greater_equal(named, plan.copies);
  return goes && last.named && !last.away && !last.lost ? last.node : 0;
}

}  // namespace

std::vector<CopyPlace> free_places(const metadata::QueueDef& def, const CopyPlan& plan) {
  return free_beside(def.replicas, plan);
}

std::vector<std::uint64_t> first_copies(const metadata::QueueDef& def, const CopyPlan& plan,
                                        bool cluster_goes_on) {
  std::vector<std::uint64_t> copies{def.home};
  std::size_t here = 1;
  while (copies.size() < def.copies) {
    const std::vector<CopyPlace> free = free_beside(copies, plan);
    if (free.empty()) break;
    copies.push_back(free.front().node);
    here += free.front().away ? 0 : 1;
  }
  // Absent nodes have handed over their votes. They get their replicas from the group later.
  if (cluster_goes_on && !raft::is_majority(here, copies.size())) copies.resize(here);
  // The same applies to a second replica that is only a learner (see has_one_vote).
  if (def.type != metadata::QueueType::quorum && copies.size() == 2) copies.pop_back();
  return copies;
}

std::optional<CopyChange> next_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                      std::uint64_t leader) {
  const std::vector<CopyPlace> free = free_places(def, plan);
  if (def.replicas.size() < plan.copies)
    return free.empty() ? std::nullopt : std::optional(CopyChange{.add = free.front().node});
  const std::vector<CopyPlace> copies = movable(def, plan, leader);
  if (copies.empty()) {  // a sole replica moves by adding one and removing one
    const bool moves =
        !free.empty() && free.front().named && !free.front().away && leads_unnamed(plan, leader);
    return moves ? std::optional(CopyChange{.add = free.front().node}) : std::nullopt;
  }
  if (def.replicas.size() > plan.copies) {
    const std::uint64_t heir = heir_of(copies, plan, leader);
    // The second of two replicas may be a learner. It gets the vote and the leadership before the
    // first is removed.
    if (heir != 0 && copies.size() == 1) return CopyChange{.remove = leader};
    return heir != 0 ? CopyChange{.lead = heir} : CopyChange{.remove = copies.front().node};
  }
  if (free.empty()) return std::nullopt;
  if (copies.front().lost)
    if (const auto next = replacement_for(copies.front(), def, plan))
      return CopyChange{next->place.node, copies.front().node};
  return towards_named(copies, free.front(), plan, leader);
}

std::optional<CopyChange> zone_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                      std::uint64_t leader) {
  bool crowded = false;
  for (const CopyPlace& place : plan.places) {
    if (!def.has_copy(place.node)) continue;
    if (place.away) return std::nullopt;
    crowded = crowded || zone_mates(place, def.replicas, plan) > 0;
  }
  if (!crowded) return std::nullopt;
  // If the leader's zone has too many replicas, a follower in that zone moves.
  for (const CopyPlace& old : movable(def, plan, leader))
    if (const auto next = replacement_for(old, def, plan);
        next && next->spreads && (next->place.named || !old.named))
      return CopyChange{next->place.node, old.node};
  return std::nullopt;
}

std::optional<CopyChange> change_before_stop(const metadata::QueueDef& def, CopyPlan plan,
                                             std::uint64_t leader, std::uint64_t bytes) {
  std::size_t staying = 0, stopping = 0;
  std::vector<CopyPlace> leaving;
  for (CopyPlace& place : plan.places) {
    // The planner cannot be awaited, so half of the room is left for the other leaders.
    place.has_room = place.has_room && !place.away && !place.is_short && bytes <= place.room / 2;
    if (!def.has_copy(place.node)) continue;
    staying += place.away ? 0 : 1;
    stopping += place.stops ? 1 : 0;
    if (place.may_stay_away) leaving.push_back(place);
  }
  if (stopping == 0 || raft::is_majority(staying, def.replicas.size())) return std::nullopt;
  if (def.replicas.size() < plan.copies) return next_change(def, plan, leader);
  // One of two replicas may restart while the other serves.
  if (staying != 0 && stopping == 1) std::erase_if(leaving, std::mem_fn(&CopyPlace::stops));
  if (leaving.empty()) return std::nullopt;
  const CopyPlace old = std::ranges::min(leaving, {}, [leader](const CopyPlace& place) {
    return std::tuple(place.stops, place.node == leader, !place.lost, place.node);
  });
  const auto next = replacement_for(old, def, plan);
  return next ? std::optional(CopyChange{next->place.node, old.node}) : std::nullopt;
}

bool cannot_wait(const metadata::QueueDef& def, const CopyPlan& plan) {
  bool away = false, room = false;
  for (const CopyPlace& place : plan.places) {
    const bool has = def.has_copy(place.node);
    if (has && place.lost) return true;
    away = away || (has && place.away);
    room = room || (!has && !place.away);
  }
  return away && room && def.replicas.size() < plan.copies;
}

}  // namespace warren::queue_logs
