#include "cluster/lifecycle/last_resort.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/lifecycle/lost_members.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/survivor.h"

namespace warren::lifecycle {

namespace {

const raft::Core* metadata_core_of(const Host& host) {
  const Member* app = host.member();
  if (app == nullptr) return nullptr;
  return app->metadata_core();
}

/// A leader has sent entries that contradict entries which are committed here.
bool is_contradicted(const Member& app) {
  return app.replica().lost_entries().contains(app.self());
}

/// A node that is starting cannot hand its votes over.
bool has_an_only_vote(const Member& app) {
  const std::vector<raft::NodeId> self{app.self()};
  return std::ranges::any_of(app.replica().shared().memberships(), [&](const auto& membership) {
    return membership.first.voters == self;
  });
}

}  // namespace

membership::Situation situation_of(const Host& host) {
  const membership::LocalState& state = host.env().state();
  membership::Situation now{host.env().self_name(), state.ram,
                            state.ram ? host.serves() : state.synced, host.serves()};
  if (const raft::Core* core = metadata_core_of(host)) {
    const Member& app = *host.member();
    const metadata::Catalogue& catalogue = app.catalogue();
    now.may_go_on_alone = membership::may_go_on_alone(state, now.self_name, catalogue,
                                                      {core->config(), core->config_pending()})
                              .has_value();
    for (const auto& [id, member] : catalogue.members())
      if (member.holds_copies() && member.node_id != state.node_id && app.answers(raft::NodeId(id)))
        now.other_disc_node = member.name;
  }
  now.has_majority = now.serves && host.member()->without_majority_ms() <= 0;
  return now;
}

LastResort::LastResort(Host& host)
    : host_(host),
      env_(host.env()),
      operations_(host.operations()),
      forced_({env_, operations_, [this] { return copy(); }, [this] { restart(); }},
              host.options().force_boot_wait_ms) {}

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
  if (metadata_core_of(host_) == nullptr) return;
  remember_copy();
  end_wait_if_forced();
  if (held_ || host_.app_stops() || operations_.busy()) return;
  if (must_drop_memory() || must_give_store_up()) {
    held_ = true;
    return host_.scheduler().defer([this] { restart(); });  // the caller still uses the app
  }
  forced_.tick(host_.now());
}

/// An outdated node waits for all disc nodes, although those that answer may be a majority.
void LastResort::end_wait_if_forced() {
  const Millis now = host_.now();
  if (!env_.state().force_boot || forced_since_ == 0) forced_since_ = now;
  if (env_.state().force_boot && now - forced_since_ >= host_.options().force_boot_wait_ms)
    host_.member()->guard().stop_waiting();
}

void LastResort::closed() {
  forced_since_ = 0;
  remember_copy();
  forced_.reset();
  started_ = held_ = false;
}

membership::MetadataCopy LastResort::copy() const {
  membership::MetadataCopy copy;
  const raft::Core* core = metadata_core_of(host_);
  if (core == nullptr) return last_copy_of_ == env_.state().node_id ? last_copy_ : copy;
  copy.known = true;
  copy.open = !host_.app_stops();
  copy.led = core->leader() != raft::kNoNode;
  copy.end = core->log().end();
  copy.config = core->config();
  return copy;
}

void LastResort::remember_copy() {
  if (metadata_core_of(host_) == nullptr) return;
  last_copy_ = copy();
  last_copy_.open = last_copy_.led = false;
  last_copy_of_ = env_.state().node_id;
}

/// A RAM node may know changes that no remaining disc node has.
bool LastResort::must_drop_memory() const {
  const membership::LocalState& state = env_.state();
  if (!state.ram) return false;
  if (state.left_behind == left_behind_at_start_ && !is_contradicted(*host_.member())) return false;
  env_.warn(
      "the disc nodes went on from a copy of the metadata that may be older than this RAM node's; "
      "it starts its broker again and takes theirs");
  return true;
}

bool LastResort::must_give_store_up() {
  constexpr Millis kLookAgainMs = 2'000, kAbandonedAgainMs = 10'000, kTryAgainMs = 600'000;
  const Member& app = *host_.member();
  const Millis now = host_.now();
  if (!is_contradicted(app) || now < rejoin_not_before_) return false;
  // No majority can depend on a node that has abandoned its store, because it casts no votes.
  const bool is_abandoned = app.guard().is_abandoned();
  const char* finding =
      is_abandoned
          ? "this node's data has diverged from that of the other nodes, because one node went on "
            "from an older copy of its data"
          : "this node has committed entries that the other nodes lack: the disc of another node "
            "lost synced data, or an older copy of its data was restored, and a leader was elected "
            "while this node was away";
  std::string obstacle;
  if (auto may = membership::may_replace_lost(app.catalogue(), app.self().value); !may)
    obstacle = may.error().text;
  else if (!is_abandoned && !started_ && has_an_only_vote(app))
    obstacle = "it has the only vote of a queue";
  else if (!is_abandoned)
    obstacle = membership::rejoin_critical_text(app.table());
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
  host_.log().error(LogArea::cluster,
                    "{}. The cluster may lack confirmed messages. This node keeps its store aside "
                    "and joins again as a new member",
                    finding);
  return true;
}

void LastResort::restart() {
  if (host_.member() == nullptr || host_.app_stops()) return;
  if (!started_) return host_.outrun(env_.state().incarnation);
  host_.stop_app([this] { start_broker_again(host_); });
}

}  // namespace warren::lifecycle
