#include "node/app/queue_placement.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string>
#include <utility>

#include "base/json_text.h"
#include "cluster/membership/majority.h"
#include "cluster/membership/node_tags.h"
#include "cluster/metadata/zones.h"
#include "cluster/placement/copy_places.h"
#include "cluster/placement/placement.h"
#include "node/app/app_identity.h"
#include "node/app/metadata_group.h"
#include "node/broker/broker.h"
#include "node/broker/policies/queue_arguments.h"

namespace warren::server {

namespace {
constexpr std::uint32_t kMostCopies = 7;

bool policies_ask_for_two(const broker::AppliedPolicies& policies) {
  const boost::json::value definition = parsed_json(broker::effective_policy_definition(policies));
  if (!definition.is_object()) return false;
  for (const char* key : {"replicas", "ha-params"})
    if (const auto* number = definition.get_object().if_contains(key))
      return *number == boost::json::value(2);
  return false;
}

/// Whether the three copies of this queue stand for a request for two (see effective_copies).
bool asks_for_two(const metadata::QueueDef& def, const broker::AppliedPolicies& policies) {
  metadata::QueueDef bare;
  bare.type = def.type;
  const broker::AppliedPolicies bounds{nullptr, policies.operator_policy};
  const bool is_bound_to_three = broker::effective_copies(bare, bounds).copies == 3;
  if (is_bound_to_three && !policies_ask_for_two(bounds)) return false;
  if (const auto own = broker::effective_copies(def, {}).copies)
    return *own < 3 || broker::integer_argument(def.arguments, "x-replicas") == 2;
  return is_bound_to_three || policies_ask_for_two(policies);
}

/// Whether the settings suggest that a stopped host gives way to one with another name.
bool are_hosts_replaced(const config::Settings& settings) {
  const config::ReconciliationSettings& wanted = settings.queues.reconciliation;
  const config::ClusterSettings& cluster = settings.cluster;
  return (wanted.enabled && wanted.auto_remove) || !cluster.cleanup_only_warns ||
         (cluster.discovery != "classic_config" && !cluster.in_kubernetes);
}

/// A disc with less than half the room of the largest gets new queues in proportion to its room.
void spare_small_discs(queue_logs::CopyPlan& plan,
                       const std::map<std::uint64_t, balancing::NodeAdvice>& nodes) {
  constexpr std::uint64_t kMostFactor = 1'000;
  std::uint64_t largest = 0;
  for (const auto& [id, node] : nodes)
    if (node.room < placement::DiscSpace::kUnknown / 2) largest = std::max(largest, node.room);
  for (queue_logs::CopyPlace& place : plan.places) {
    const auto node = nodes.find(place.node);
    const std::uint64_t factor = node == nodes.end() ? 1 : largest / (node->second.room + 1);
    place.copies = (place.copies + 1) * std::clamp<std::uint64_t>(factor, 1, kMostFactor);
  }
}
}  // namespace

/// A durable queue is placed on a disc node, and an exclusive queue on its client's node. Otherwise
/// the declaration, the policy or the setting decides, in that order.
void QueuePlacement::place(metadata::QueueDef& def) const {
  if (def.home == 0) def.home = links_.identity.self.value;
  if (def.exclusive || def.home != links_.identity.self.value) return;
  const broker::AppliedPolicies policies = links_.broker.policies_for(def);
  std::string locator = broker::queue_locator(def, policies);
  if (locator.empty()) locator = links_.settings.queues.leader_locator;
  if (def.type != metadata::QueueType::classic && !locator.empty() && locator != "client-local")
    locator = "balanced";
  const bool spread = !locator.empty() && locator != "client-local";
  const auto named =
      has_copies(def) ? broker::effective_copies(def, policies).nodes : std::vector<std::string>();
  const auto is_emptied = [&](std::uint64_t id) {
    return def.durable && advice_.emptied.contains(id);
  };
  // A node whose disc is near its limit passes a queue on if the others can hold all its copies.
  const bool lacks_room = has_copies(def) && advice_on(def.home).is_short &&
                          advice_.nodes->size() > std::max(wanted_copies(def), 3U);
  const bool elsewhere =
      lacks_room || is_emptied(def.home) ||
      (!named.empty() && std::ranges::count(named, links_.settings.node_name) == 0);
  if (!spread && !elsewhere && !links_.identity.witness && !(links_.identity.ram && def.durable))
    return;
  std::vector<broker::Place> places;
  for (const auto& [id, member] : links_.broker.catalogue().members()) {
    if (member.witness) continue;
    membership::Standing standing = links_.group.standings().of(id);
    // A client that is still connected to a drained node may ask for a queue there.
    if (id == links_.identity.self.value && !spread)
      standing.set(membership::Reason::maintenance, false);
    const balancing::NodeAdvice advice = advice_on(id);
    places.push_back({id, member.ram, !standing.can(membership::Ability::answer),
                      !standing.can(membership::Ability::lead) || is_emptied(id),
                      def.durable && advice.is_short, advice.is_busy});
  }
  // If one of the nodes that the policy names is up, the leader is placed on such a node.
  const auto led_there = [&](const broker::Place& place) {
    const auto* member = links_.broker.catalogue().find_member(place.id);
    return !place.ram && !place.away && !place.in_maintenance &&
           std::ranges::count(named, member->name) > 0;
  };
  if (std::ranges::any_of(places, led_there)) std::erase_if(places, std::not_fn(led_there));
  const auto fit = broker::fit_members(places, def.durable);
  auto queues = links_.broker.catalogue().queue_shares().homes();
  for (const auto& [member, count] : placing_) queues[member] += count;
  def.home = broker::place_queue(locator, links_.identity.self.value, fit, queues,
                                 std::hash<std::string>{}(def.name));
}

/// The number of replicas from arguments and policies, or else from the setting.
std::uint32_t QueuePlacement::wanted_copies(const metadata::QueueDef& def) const {
  const broker::CopyWishes wishes = broker::effective_copies(def, links_.broker.policies_for(def));
  if (wishes.on_all_nodes) return kMostCopies;
  const int set = links_.settings.queues.replicas;
  const int usual = def.type == metadata::QueueType::quorum
                        ? links_.settings.queues.quorum_initial_size
                    : set == 2 ? 3
                               : set;
  // With a witness between two zones, two copies survive the loss of a zone and three do not.
  if (metadata::is_witnessed_pair_of_zones(links_.broker.catalogue().members())) {
    if (!wishes.copies) return static_cast<std::uint32_t>(std::min(usual, 2));
    if (wishes.copies == 3 && asks_for_two(def, links_.broker.policies_for(def))) return 2;
  }
  return static_cast<std::uint32_t>(wishes.copies.value_or(usual));
}

/// For an existing queue, a policy may change the number of replicas either way, while the setting
/// only adds replicas. Replicas of quorum queues and streams can also be changed by hand, and that
/// holds as long as no policy sets a number.
std::uint32_t QueuePlacement::planned_copies(const metadata::QueueDef& def,
                                             const broker::CopyWishes& wishes) const {
  const bool said = wishes.copies || wishes.on_all_nodes,
             classic = def.type == metadata::QueueType::classic;
  const auto own = broker::effective_copies(def, {}).copies;
  const bool by_policy = said && !wishes.initial && (!own || own != wishes.copies);
  if (classic) return said ? wanted_copies(def) : std::max(def.copies, wanted_copies(def));
  const std::uint32_t copies = by_policy ? wanted_copies(def) : def.copies;
  const config::ReconciliationSettings& wanted = links_.settings.queues.reconciliation;
  if (def.type != metadata::QueueType::quorum || !wanted.enabled) return copies;
  return std::max(copies, static_cast<std::uint32_t>(wanted.target_group_size));
}

void QueuePlacement::describe_rules(const metadata::QueueDef& def,
                                    placement::QueueFacts& facts) const {
  const metadata::Catalogue& catalogue = links_.broker.catalogue();
  const broker::CopyWishes wishes = broker::effective_copies(def, links_.broker.policies_for(def));
  facts.wanted_copies = planned_copies(def, wishes);
  for (const std::string& name : wishes.nodes)
    if (const auto* member = catalogue.find_member(std::string_view(name)))
      facts.named.push_back(member->id);
  if (!wishes.placement_tag.empty() && membership::is_tag_in_use(catalogue, wishes.placement_tag))
    facts.placement_tag = wishes.placement_tag;
}

balancing::NodeAdvice QueuePlacement::advice_on(std::uint64_t member) const {
  constexpr std::uint64_t kAssumedRoom = 256 << 20;  // of a node that has just joined
  if (advice_.nodes && advice_.nodes->contains(member)) return advice_.nodes->at(member);
  return {member, kAssumedRoom};
}

queue_logs::CopyPlan QueuePlacement::copy_plan(const metadata::QueueDef& def) const {
  const metadata::Catalogue& catalogue = links_.broker.catalogue();
  placement::QueueFacts rules;
  describe_rules(def, rules);
  queue_logs::CopyPlan plan{rules.wanted_copies, {}};
  const auto& copies = catalogue.queue_shares().copies();
  // The unplanned copies of all queues together take at most this part of a node's room.
  const std::uint64_t parts = 32 * std::max<std::uint64_t>(catalogue.queue_shares().durable(), 1);
  const membership::MemberTable& table = links_.group.table();
  const membership::Standings standings = table.copy_standings(def.uid);
  for (const auto& [id, member] : catalogue.members()) {
    if (!member.holds_copies()) continue;
    const membership::Standing standing = standings.of(id);
    const balancing::NodeAdvice advice = advice_on(id);
    const bool is_emptied = advice_.emptied.contains(id);
    const auto found = copies.find(id);
    const bool is_down = standing.has(membership::Reason::down);
    const bool stops = !is_down && standing.has(membership::Reason::stopping);
    // Nodes that stop in quick succession are taken for a stop of the whole cluster.
    const bool may_stay_away =
        (is_down || stops) &&
        (are_hosts_replaced(links_.settings) ||
         table.is_down_for(raft::NodeId(id),
                           links_.settings.queues.reconciliation.trigger_interval_ms));
    plan.places.push_back({.node = id,
                           .copies = found == copies.end() ? 0 : found->second,
                           .away = !standing.can(membership::Ability::take_copies),
                           .lost = standing.has(membership::Reason::long_absent),
                           .named = !is_emptied && std::ranges::count(rules.named, id) > 0,
                           .zone = std::string(rules.placement_tag.empty()
                                                   ? metadata::zone_of(member)
                                                   : metadata::tag_of(member, rules.placement_tag)),
                           .is_being_emptied = is_emptied,
                           .is_short = advice.is_short,
                           .unplanned_bytes = advice_.nodes ? advice.room / parts : UINT64_MAX,
                           .room = advice_.nodes ? advice.room : UINT64_MAX,
                           .stops = stops,
                           .may_stay_away = may_stay_away});
  }
  return plan;
}

bool QueuePlacement::has_copies(const metadata::QueueDef& def) const {
  return def.durable && !def.exclusive;
}

/// A durable queue has copies on its home and on other disc nodes.
void QueuePlacement::place_copies(metadata::QueueDef& def) const {
  if (!has_copies(def)) return;
  def.copies = wanted_copies(def);
  def.replicas = {def.home};
  const membership::Standings& standings = links_.group.standings();
  queue_logs::CopyPlan plan = copy_plan(def);
  for (queue_logs::CopyPlace& place : plan.places)
    place.away = place.away || !standings.can(place.node, membership::Ability::answer);
  if (advice_.nodes) spare_small_discs(plan, *advice_.nodes);
  def.replicas = queue_logs::first_copies(
      def, plan,
      membership::survival(links_.group.config(), standings, membership::Ability::answer)
          .survives());
  // With a witness both copies vote from the start, also those of a classic queue.
  if (def.replicas.size() > 1 || def.copies < 2 ||
      !metadata::has_witness(links_.broker.catalogue().members()))
    return;
  const auto free = queue_logs::free_places(def, plan);
  if (!free.empty() && !free.front().away) def.replicas.push_back(free.front().node);
}

/// A new type may add copies, but only an argument takes some away.
void QueuePlacement::choose_copies(metadata::AlterQueue& alter) const {
  const metadata::QueueDef* before = links_.broker.catalogue().find_queue(alter.uid);
  if (before == nullptr) return;
  metadata::QueueDef after = *before;
  after.uid = 0;  // The broker caches the policies of a queue under its uid.
  after.type = alter.type;
  after.arguments = alter.arguments;
  const auto asked = broker::effective_copies(after, {}).copies;
  if (asked == broker::effective_copies(*before, {}).copies && after.type == before->type) return;
  alter.copies = asked ? wanted_copies(after) : std::max(before->copies, wanted_copies(after));
}

/// Clients declare the same queues again and again, so the log names a tag only when it changes.
void QueuePlacement::warn_of_unknown_tag(const metadata::QueueDef& def) {
  if (def.arguments.find("x-member-placement-tag") == nullptr) return;
  std::string tag = broker::effective_copies(def, {}).placement_tag;
  if (tag.empty() || tag == unknown_tag_ ||
      membership::is_tag_in_use(links_.broker.catalogue(), tag))
    return;
  links_.log.warning(LogArea::queue, "queue '{}' in vhost '{}': {}", def.name, def.vhost,
                     membership::unknown_tag_warning(tag));
  unknown_tag_ = std::move(tag);
}

void QueuePlacement::propose(std::vector<metadata::Command> commands,
                             std::function<void(std::vector<Result<void>>)> done,
                             const Requester& requester) {
  // Queues whose declaration is in flight count as placed. Otherwise a burst of declarations would
  // all go to one node.
  std::map<std::uint64_t, std::size_t> placed;
  for (auto& command : commands) {
    if (auto* alter = std::get_if<metadata::AlterQueue>(&command)) choose_copies(*alter);
    auto* declare = std::get_if<metadata::DeclareQueue>(&command);
    if (declare == nullptr) continue;
    place(declare->def);
    place_copies(declare->def);
    warn_of_unknown_tag(declare->def);
    ++placed[declare->def.home];
    ++placing_[declare->def.home];
  }
  if (placed.empty()) return links_.group.propose(commands, std::move(done), requester);
  links_.group.propose(
      commands,
      [this, placed = std::move(placed),
       done = std::move(done)](std::vector<Result<void>> results) {
        for (const auto& [home, count] : placed) {
          const auto found = placing_.find(home);
          if (found != placing_.end() && (found->second -= std::min(found->second, count)) == 0)
            placing_.erase(found);
        }
        if (done) done(std::move(results));
      },
      requester);
}

}  // namespace warren::server
