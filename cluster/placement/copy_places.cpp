#include "cluster/placement/copy_places.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace warren::queue_logs {

namespace {

/// Returns the nodes whose replica may be removed, in order of preference.
std::vector<CopyPlace> movable(const metadata::QueueDef& def, const CopyPlan& plan,
                               std::uint64_t leader) {
  std::vector<CopyPlace> out;
  for (const CopyPlace& place : plan.places)
    if (place.node != leader && def.has_copy(place.node)) out.push_back(place);
  std::ranges::sort(out, [](const CopyPlace& a, const CopyPlace& b) {
    return std::tuple(!a.lost, !a.away, a.named, b.copies, b.node) <
           std::tuple(!b.lost, !b.away, b.named, a.copies, a.node);
  });
  return out;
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

/// Each node moves replicas before it learns of the other nodes' moves. The margin keeps those
/// moves from reversing the imbalance, which would move replicas back and forth.
bool far_apart(std::size_t more, std::size_t fewer, std::size_t nodes) {
  return more > fewer + nodes + more / 16;
}

}  // namespace

std::vector<CopyPlace> free_places(const metadata::QueueDef& def, const CopyPlan& plan) {
  std::vector<CopyPlace> out;
  for (const CopyPlace& place : plan.places)
    if (!def.has_copy(place.node)) out.push_back(place);
  std::ranges::sort(out, [](const CopyPlace& a, const CopyPlace& b) {
    return std::tuple(a.away, !a.named, a.copies, a.node) <
           std::tuple(b.away, !b.named, b.copies, b.node);
  });
  return out;
}

std::vector<std::uint64_t> first_copies(const metadata::QueueDef& def, const CopyPlan& plan,
                                        bool cluster_goes_on) {
  std::vector<std::uint64_t> copies{def.home};
  std::size_t here = 1;
  for (const CopyPlace& place : free_places(def, plan)) {
    if (copies.size() >= def.copies) break;
    copies.push_back(place.node);
    here += place.away ? 0 : 1;
  }
  // Absent nodes have handed over their votes. They get their replicas from the group later.
  if (cluster_goes_on && 2 * here <= copies.size()) copies.resize(here);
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
  if (copies.front().lost && !free.front().away)
    return CopyChange{free.front().node, copies.front().node};
  return towards_named(copies, free.front(), plan, leader);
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

bool is_uneven(const std::vector<CopyPlace>& places) {
  const auto [fewest, most] = std::ranges::minmax_element(places, {}, &CopyPlace::copies);
  return !places.empty() && far_apart(most->copies, fewest->copies, places.size());
}

std::size_t moves_at_once(const std::vector<CopyPlace>& places) {
  constexpr std::size_t kMost = 8;  // each new replica costs its node time and disc space
  const auto [fewest, most] = std::ranges::minmax_element(places, {}, &CopyPlace::copies);
  // All nodes together move a quarter of the difference, and each move changes it by two.
  return std::clamp<std::size_t>((most->copies - fewest->copies) / (4 * places.size()), 1, kMost);
}

std::optional<CopyChange> evening_change(const metadata::QueueDef& def, const CopyPlan& plan,
                                         std::uint64_t leader) {
  const std::vector<CopyPlace> free = free_places(def, plan), copies = movable(def, plan, leader);
  if (free.empty() || copies.empty() || free.front().away || copies.front().away)
    return std::nullopt;
  if (copies.front().named && !free.front().named) return std::nullopt;
  if (!far_apart(copies.front().copies, free.front().copies, plan.places.size()))
    return std::nullopt;
  return CopyChange{free.front().node, copies.front().node};
}

}  // namespace warren::queue_logs
