#include "cluster/lifecycle/two_node_failover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/membership/advice.h"
#include "cluster/membership/survivor.h"

namespace warren::lifecycle {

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

/// Makes this node the only voter of the queues in which it votes together with `other`. `rested`
/// is null unless this node has lately handed its votes over. Returns the number of queues that
/// wait, because this node may lack confirmed messages.
std::size_t lead_queues_alone(Member& app, raft::NodeId other, const RestedCopies* rested) {
  std::size_t behind = 0;
  for (const storage::GroupUid uid : app.replica().groups()) {
    const raft::Config config = app.replica().core(uid)->config();
    if (uid == kMetadataGroup || !config.is_voter(other) || !config.is_voter(app.self())) continue;
    const auto* def = app.catalogue().find_queue(uid);
    const bool has_rested = rested != nullptr && rested->contains(uid);
    if ((def != nullptr && app.may_have_lost_its_vote(*def, has_rested)) ||
        !app.replica().go_on_alone(uid))
      ++behind;
  }
  return behind;
}

}  // namespace

void TwoNodeFailover::check_rested_copies() {
  const membership::LocalState& state = env_.state();
  Member* app = host_.serving_member();
  std::pair run(state.incarnation, state.cluster_id);
  if (app == nullptr || !state.rested_copies || state.rested || run != rested_in_) rested_.reset();
  if (app == nullptr || !state.rested_copies || state.rested) return;
  auto& replica = app->replica();
  // A cluster with a witness has its own record, and never uses go_on_alone.
  if (!metadata::has_witness(app->catalogue().members())) {
    if (!rested_) rested_ = std::make_unique<RestedCopies>(replica);
    rested_in_ = std::move(run);
    rested_->tick(replica);
    if (!rested_->empty()) return;
  }
  if (host_.is_writing_state()) return;
  membership::LocalState next = state;
  next.rested_copies = false;
  host_.put_state_soon(std::move(next), [this](const Result<void>& put) {
    if (!put) env_.warn(put.error().text);
  });
}

Result<std::string> TwoNodeFailover::go_on_without(const metadata::MemberDef& other) {
  auto& replica = host_.member()->replica();
  const raft::Core& metadata = *replica.core(kMetadataGroup);
  if (!host_.member()->guard().may_lead_queues() || metadata.promised() > metadata.log().end())
    return make_error(Errc::conflict,
                      fmt::format("cannot_go_on_alone: this node's data is outdated, and {} has "
                                  "newer data. Start that node, or use 'rabbitmqctl force_boot'",
                                  other.name));
  check_rested_copies();
  if (auto put = env_.put_state(membership::gone_on(env_.state(), env_.new_id())); !put)
    return put.error();
  if (auto begun = replica.go_on_alone(kMetadataGroup); !begun) return begun.error();
  const raft::NodeId self = host_.member()->self();
  const std::size_t behind =
      lead_queues_alone(*host_.member(), raft::NodeId(other.id), rested_.get());
  if (behind > 0)
    env_.warn(
        fmt::format("{} queues wait for {}: this node may lack some of their confirmed messages",
                    behind, other.name));
  host_.scheduler().want_turn();
  const auto queues = queues_of_lost(host_.member()->catalogue(), replica, self, other.id);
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
  env_.warn(text);
  return text;
}

void TwoNodeFailover::go_on_alone(std::function<void(Result<std::string>)> done) {
  const auto may = [this]() -> Result<metadata::MemberDef> {
    const Member* app = host_.member();
    if (app == nullptr) return make_error(Errc::unavailable, "the broker on this node is stopping");
    auto other = membership::may_go_on_alone(env_.state(), env_.self_name(), app->catalogue(),
                                             host_.counted());
    if (other && host_.is_connected(raft::NodeId(other->id)) &&
        !app->suspected(raft::NodeId(other->id)))
      return make_error(
          Errc::conflict,
          fmt::format("cannot_go_on_alone: {} answers, so this node is not alone", other->name));
    return other;
  };
  const auto other = may();
  if (!other) return done(other.error());
  env_.ask(other->name, "cluster_probe", {}, host_.options().connect_timeout_ms,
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
  const Member* app = host_.serving_member();
  check_rested_copies();
  if (goes_on_ || app == nullptr) return;
  const bool whole = !other_is_absent || app->without_majority_ms() > 0;
  if (!env_.state().formerly.empty() && !whole) {
    // The absent node may also have continued; it is refused, and the operator must learn why.
    goes_on_ = true;
    operations_.ask_for_members({}, [](const auto&) {});
    return env_.after(kAskAgain, [this] { goes_on_ = false; });
  }
  if (!host_.options().autoheal) return;
  if (app->without_majority_ms() < kAfter * host_.options().suspect_max_ms) return;
  if (!membership::may_go_on_alone(env_.state(), env_.self_name(), app->catalogue(),
                                   host_.counted()))
    return;
  goes_on_ = true;
  go_on_alone([this](const Result<std::string>& gone) {
    if (!gone) env_.say("cluster_partition_handling = autoheal: " + gone.error().text);
    env_.after(host_.options().suspect_max_ms, [this] { goes_on_ = false; });
  });
}

}  // namespace warren::lifecycle
