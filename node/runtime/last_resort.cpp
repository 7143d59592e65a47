#include "node/runtime/last_resort.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/membership/survivor.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace {

const raft::Core* metadata_core_of(const Node& node) {
  const App* app = node.member_app();
  if (app == nullptr || app->group() == nullptr) return nullptr;
  return app->group()->replica().core(kMetadataGroup);
}

/// A leader has sent entries that contradict entries which are committed here.
bool is_contradicted(const App& app) {
  return app.group()->replica().lost_entries().contains(app.group()->self());
}

/// A node that is starting cannot hand its votes over.
bool has_an_only_vote(const App& app) {
  const auto& replica = app.group()->replica();
  const std::vector<raft::NodeId> self{app.group()->self()};
  return std::ranges::any_of(replica.groups(), [&](storage::GroupUid uid) {
    const raft::Core* core = replica.core(uid);
    return core != nullptr && core->config().voters == self;
  });
}

}  // namespace

membership::Situation situation_of(const Node& node) {
  const membership::LocalState& state = node.local_state();
  membership::Situation now{node.settings().node_name, state.ram,
                            state.ram ? node.app() != nullptr : state.synced,
                            node.app() != nullptr};
  if (const raft::Core* core = metadata_core_of(node)) {
    const App& app = *node.member_app();
    const metadata::Catalogue& catalogue = app.broker().catalogue();
    now.may_go_on_alone = membership::may_go_on_alone(state, now.self_name, catalogue,
                                                      {core->config(), core->config_pending()})
                              .has_value();
    for (const auto& [id, member] : catalogue.members())
      if (member.holds_copies() && member.node_id != state.node_id &&
          app.group()->answers(raft::NodeId(id)))
        now.other_disc_node = member.name;
  }
  now.has_majority = now.serves && node.app()->group()->without_majority_ms() <= 0;
  return now;
}

LastResort::LastResort(Node& node, membership::OperationsEnv& env,
                       membership::Operations& operations)
    : node_(node),
      env_(env),
      operations_(operations),
      forced_({env, operations, [this] { return copy(); }, [this] { restart(); }},
              node.config().get_int("warren.force_boot_wait")),
      queues_(node) {}

void LastResort::before_start(membership::Done done) {
  left_behind_at_start_ = env_.state().left_behind;
  if (!std::exchange(rejoins_, false)) return forced_.before_start(std::move(done));
  operations_.rebuild(
      [this, done = std::move(done)](const Result<std::string>& joined) {
        if (!joined)
          env_.warn("this node could not join again as a new member: " + joined.error().text);
        forced_.before_start(done);
      },
      membership::kKeptStore);
}

void LastResort::tick(bool started) {
  started_ = started;
  if (metadata_core_of(node_) == nullptr) return;
  remember_copy();
  end_wait_if_forced();
  queues_.tick();
  if (held_ || node_.app_stops() || operations_.busy()) return;
  if (must_drop_memory() || must_give_store_up()) {
    held_ = true;
    return node_.loop().post([this] { restart(); });  // the caller still uses the app
  }
  forced_.tick(node_.loop().steady_ms());
}

/// An outdated node waits for all disc nodes, although those that answer may be a majority.
void LastResort::end_wait_if_forced() {
  const Millis now = node_.loop().steady_ms();
  if (!env_.state().force_boot || forced_since_ == 0) forced_since_ = now;
  if (env_.state().force_boot &&
      now - forced_since_ >= node_.config().get_int("warren.force_boot_wait"))
    node_.member_app()->group()->guard().stop_waiting();
}

void LastResort::closed() {
  forced_since_ = 0;
  remember_copy();
  forced_.reset();
  started_ = held_ = false;
}

membership::MetadataCopy LastResort::copy() const {
  membership::MetadataCopy copy;
  const raft::Core* core = metadata_core_of(node_);
  if (core == nullptr) return last_copy_of_ == env_.state().node_id ? last_copy_ : copy;
  copy.known = true;
  copy.open = !node_.app_stops();
  copy.led = core->leader() != raft::kNoNode;
  copy.end = core->log().end();
  copy.config = core->config();
  return copy;
}

void LastResort::remember_copy() {
  if (metadata_core_of(node_) == nullptr) return;
  last_copy_ = copy();
  last_copy_.open = last_copy_.led = false;
  last_copy_of_ = env_.state().node_id;
}

/// A RAM node may know changes that no remaining disc node has.
bool LastResort::must_drop_memory() const {
  const membership::LocalState& state = env_.state();
  if (!state.ram) return false;
  if (state.left_behind == left_behind_at_start_ && !is_contradicted(*node_.member_app()))
    return false;
  env_.warn(
      "the disc nodes went on from a copy of the metadata that may be older than this RAM node's; "
      "it starts its broker again and takes theirs");
  return true;
}

bool LastResort::must_give_store_up() {
  constexpr Millis kLookAgainMs = 2'000, kAbandonedAgainMs = 10'000, kTryAgainMs = 600'000;
  const App& app = *node_.member_app();
  const Millis now = node_.loop().steady_ms();
  if (!is_contradicted(app) || now < rejoin_not_before_) return false;
  // No majority can depend on a node that has abandoned its store, because it casts no votes.
  const bool is_abandoned = app.group()->guard().is_abandoned();
  const char* finding =
      is_abandoned
          ? "this node's data has diverged from that of the other nodes, because one node went on "
            "from an older copy of its data"
          : "this node has committed entries that the other nodes lack: the disc of another node "
            "lost synced data, or an older copy of its data was restored, and a leader was elected "
            "while this node was away";
  std::string obstacle;
  if (auto may = membership::may_replace_lost(app.broker().catalogue(), app.group()->self().value);
      !may)
    obstacle = may.error().text;
  else if (!is_abandoned && !started_ && has_an_only_vote(app))
    obstacle = "it has the only vote of a queue";
  else if (!is_abandoned)
    obstacle = quorum_critical_text(node_, app);
  if (!obstacle.empty()) {
    rejoin_not_before_ = now + kLookAgainMs;
    env_.say_of_round(fmt::format(
        "{}. The copies concerned stay as they are and take no new entries, because this node "
        "cannot join again as a new member yet: {}. To give its data up, stop this node, save its "
        "messages with 'rabbitmqctl export_kept_messages store', type 'rabbitmqctl force_reset' "
        "here and 'rabbitmqctl forget_cluster_node' on another node, and join it again",
        finding, obstacle));
    return false;
  }
  rejoin_not_before_ = now + (is_abandoned ? kAbandonedAgainMs : kTryAgainMs);
  rejoins_ = true;
  node_.log().error(LogArea::cluster,
                    "{}. The cluster may lack confirmed messages. This node keeps its store aside "
                    "and joins again as a new member",
                    finding);
  return true;
}

void LastResort::restart() {
  if (node_.member_app() == nullptr || node_.app_stops()) return;
  if (!started_) return node_.outrun(env_.state().incarnation);
  node_.stop_app([this] {
    node_.start_app(StartMode::serve, [this](const Result<void>& started) {
      if (!started)
        node_.log().error(LogArea::cluster, "the broker does not start again: {}",
                          started.error().text);
    });
  });
}

}  // namespace warren::server
