#include "node/runtime/two_node_failover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/membership/advice.h"
#include "cluster/membership/survivor.h"
#include "node/app/app.h"
#include "node/queues/logs/lone_survivor.h"
#include "node/runtime/node.h"
#include "node/runtime/quorum_checks.h"

namespace warren::server {

namespace json = boost::json;

namespace {

struct QueuesOfLost {
  std::size_t go_on{0}, stay_down{0};
};

/// Finds the queues that had a replica on `other`. This node may lead those in which it has a vote.
QueuesOfLost queues_of_lost(const metadata::Catalogue& catalogue,
                            const replica::ReplicaNode& replica, raft::NodeId self,
                            std::uint64_t other) {
  QueuesOfLost out;
  for (const auto& [name, vhost] : catalogue.vhosts())
    for (const auto& [queue, def] : vhost.queues) {
      if (!def->moves() || !def->has_copy(other)) continue;
      const raft::Core* core = replica.core(def->uid);
      const bool votes = core != nullptr && core->config().is_voter(self);
      ++(votes ? out.go_on : out.stay_down);
    }
  return out;
}

}  // namespace

TwoNodeFailover::TwoNodeFailover(Node& node, membership::OperationsEnv& env,
                                 membership::Operations& operations)
    : node_(node), env_(env), operations_(operations) {}

TwoNodeFailover::~TwoNodeFailover() = default;

void TwoNodeFailover::check_rested_copies() {
  const membership::LocalState& state = env_.state();
  App* app = node_.app();
  std::pair run(state.incarnation, state.cluster_id);
  if (app == nullptr || !state.rested_copies || state.rested || run != rested_in_) rested_.reset();
  if (app == nullptr || !state.rested_copies || state.rested) return;
  auto& replica = app->group()->replica();
  // A cluster with a witness has its own record, and never uses go_on_alone.
  if (!metadata::has_witness(app->broker().catalogue().members())) {
    if (!rested_) rested_ = std::make_unique<queue_logs::RestedCopies>(replica);
    rested_in_ = std::move(run);
    rested_->tick(replica);
    if (!rested_->empty()) return;
  }
  if (node_.state_writer().busy()) return;
  membership::LocalState next = state;
  next.rested_copies = false;
  node_.put_local_state_soon(std::move(next), [this](const Result<void>& put) {
    if (!put) env_.warn(put.error().text);
  });
}

Result<std::string> TwoNodeFailover::go_on_without(const metadata::MemberDef& other) {
  auto& replica = node_.member_app()->group()->replica();
  const raft::Core& metadata = *replica.core(kMetadataGroup);
  if (!node_.member_app()->group()->guard().may_lead_queues() ||
      metadata.promised() > metadata.log().end())
    return make_error(Errc::conflict,
                      fmt::format("cannot_go_on_alone: this node's data is outdated, and {} has "
                                  "newer data. Start that node, or use 'rabbitmqctl force_boot'",
                                  other.name));
  check_rested_copies();
  if (auto put = env_.put_state(membership::gone_on(env_.state(), env_.new_id())); !put)
    return put.error();
  if (auto begun = replica.go_on_alone(kMetadataGroup); !begun) return begun.error();
  const raft::NodeId self = node_.member_app()->group()->self();
  std::size_t behind = 0;
  for (const storage::GroupUid uid : replica.groups()) {
    const raft::Core& core = *replica.core(uid);
    const raft::Config config = core.config();
    const bool both = config.is_voter(raft::NodeId(other.id)) && config.is_voter(self);
    if (uid == kMetadataGroup || !both) continue;
    const auto* def = node_.member_app()->broker().catalogue().find_queue(uid);
    const bool has_rested = rested_ && rested_->contains(uid);
    if ((def != nullptr && queue_logs::may_have_lost_its_vote(*def, core, has_rested)) ||
        !replica.go_on_alone(uid))
      ++behind;
  }
  if (behind > 0)
    env_.warn(
        fmt::format("{} queues wait for {}: this node may lack some of their confirmed messages",
                    behind, other.name));
  node_.loop().want_turn();
  const auto queues =
      queues_of_lost(node_.member_app()->broker().catalogue(), replica, self, other.id);
  std::string text = fmt::format(
      "{} goes on without {}, with all metadata and {} of the {} queues that have a copy there. "
      "When {} starts again, it joins by itself. If it still runs but is cut off, it must not be "
      "told to go on, too",
      env_.self_name(), other.name, queues.go_on - std::min(queues.go_on, behind),
      queues.go_on + queues.stay_down, other.name);
  if (const std::size_t down = queues.stay_down + behind; down > 0)
    text +=
        fmt::format(". {0} queues that {1} led stay down until it is back; {2}", down, other.name,
                    membership::way_out_for_queues(membership::kWithMajority, {other.name}));
  if (!node_.member_app()->broker().catalogue().has_flag("replicated_classic_queues"))
    text += fmt::format(
        ". The first release cannot join by itself: if {} still has it, upgrade that node before "
        "it starts, and keep its data directory",
        other.name);
  env_.warn(text);
  return text;
}

void TwoNodeFailover::go_on_alone(std::function<void(Result<std::string>)> done) {
  const auto may = [this]() -> Result<metadata::MemberDef> {
    const App* app = node_.member_app();
    if (app == nullptr || app->group() == nullptr)
      return make_error(Errc::unavailable, "the broker on this node is stopping");
    auto other = membership::may_go_on_alone(env_.state(), env_.self_name(),
                                             app->broker().catalogue(), counted_members(node_));
    if (other && reachability_of(node_, raft::NodeId(other->id)).connected)
      return make_error(
          Errc::conflict,
          fmt::format("cannot_go_on_alone: {} answers, so this node is not alone", other->name));
    return other;
  };
  const auto other = may();
  if (!other) return done(other.error());
  env_.ask(other->name, "cluster_probe", {}, node_.settings().cluster.connect_timeout_ms,
           [this, may, id = other->node_id, alive = std::weak_ptr<char>(alive_),
            done = std::move(done)](Result<json::value> answer) {
             if (alive.expired()) return;
             const auto view = answer ? membership::view_from_json(*answer)
                                      : Result<membership::NodeView>(answer.error());
             const auto other = may();
             if (!other) return done(other.error());
             if (view && view->node_id == id)
               return done(make_error(
                   Errc::conflict,
                   fmt::format("cannot_go_on_alone: {0} answers, but its broker is stopped "
                               "or starting: 'rabbitmqctl -n {0} start_app'",
                               other->name)));
             done(go_on_without(*other));
           });
}

/// A node continues alone automatically only if the operator has enabled that, because two
/// partitioned nodes would both do it.
void TwoNodeFailover::tick(bool other_is_absent) {
  constexpr int kAfter = 5;  // multiples of the silence after which a node counts as down
  constexpr Millis kAskAgain = 10'000;
  const App* app = node_.app();
  check_rested_copies();
  if (goes_on_ || app == nullptr) return;
  const bool whole = !other_is_absent || app->group()->without_majority_ms() > 0;
  if (!env_.state().formerly.empty() && !whole) {
    // The absent node may also have continued; it is refused, and the operator must learn why.
    goes_on_ = true;
    operations_.ask_for_members({}, [](const auto&) {});
    return env_.after(kAskAgain, [this] { goes_on_ = false; });
  }
  if (node_.settings().cluster.partition_handling != "autoheal") return;
  if (app->group()->without_majority_ms() < kAfter * node_.settings().cluster.suspect_max_ms)
    return;
  if (!membership::may_go_on_alone(env_.state(), env_.self_name(), app->broker().catalogue(),
                                   counted_members(node_)))
    return;
  goes_on_ = true;
  go_on_alone([this](const Result<std::string>& gone) {
    if (!gone) env_.say("cluster_partition_handling = autoheal: " + gone.error().text);
    env_.after(node_.settings().cluster.suspect_max_ms, [this] { goes_on_ = false; });
  });
}

}  // namespace warren::server
