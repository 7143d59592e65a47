#include "node/runtime/cluster_service.h"

#include "cluster/membership/duties.h"
#include "cluster/membership/reconcile.h"
#include "cluster/metadata/absence.h"
#include "node/runtime/last_resort.h"
#include "node/runtime/node.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <utility>
#include <chrono>

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kSilence = 5'000;
constexpr std::chrono::milliseconds kTick{50};
constexpr std::chrono::milliseconds kTickAlone{1'000};
constexpr Millis kCopiesPatience = 5'000;

membership::OperationsOptions operations_options(const config::ClusterSettings& settings) {
  membership::OperationsOptions options;
  options.probe_ms = settings.connect_timeout_ms;
  options.command_ms = settings.metadata_timeout_ms;
  options.retry_ms = settings.discovery_retry_interval_ms;
  options.retries = settings.discovery_retry_limit == config::kInfinity ? -1 : settings.discovery_retry_limit;
  return options;
}

}  // namespace

ClusterService::ClusterService(Node& node)
    : node_(node), operations_(*this, operations_options(node.settings().cluster)),
      last_resort_(std::make_unique<LastResort>(node, *this, operations_)), timer_(node.loop().io()),
      hooks_(node.loop(), node.log(), {node.settings().cluster.on_leader_elected, node.settings().cluster.on_leader_lost,
                                       node.settings().cluster.hook_timeout_ms}) {}

ClusterService::~ClusterService() = default;

void ClusterService::open(const transport::PeerIdentity& self, const std::vector<transport::Cookie>& cookies) {
  const auto enter = [this](const std::function<void()>& work) {
    node_.loop().refresh();
    work();
    if (node_.app() != nullptr) node_.loop().want_turn();
  };
  const auto post = [this, enter](std::function<void()> work) {
    node_.loop().post([enter, work = std::move(work)] { enter(work); });
  };
  transport::PeerNetOptions options;
  options.self = self;
  options.incarnation = node_.local_state().incarnation;
  options.cookies = cookies;
  options.silence_ms = kSilence;
  options.clock_skew_ms = node_.settings().cluster.clock_skew_max_ms;
  options.loop = {&node_.loop().io(), enter};
  transport::PeerEvents events;
  events.on_frame = [this](raft::NodeId peer, transport::Lane lane, std::shared_ptr<const std::string> frame) {
    if (App* app = node_.member_app()) app->on_frame(peer, lane, std::move(frame));
  };
  events.on_peer_up = [this](raft::NodeId peer, std::uint64_t incarnation) {
    briefs_.up(peer.value);
    if (App* app = node_.member_app()) app->on_peer_up(peer, incarnation);
  };
  events.on_peer_down = [this](raft::NodeId peer, const std::string&) {
    briefs_.down(peer.value);
    if (App* app = node_.member_app()) app->on_peer_down(peer);
  };
  events.on_stranger = [this](const std::string& name) { search_.heard_from(name); };
  events.on_refused = [this](raft::NodeId peer, const Error& why) {
    if (why.code == Errc::already_exists) end_copy(peer, why.text);
    if (why.code == Errc::conflict && why.text.find(transport::kPutBack) != std::string::npos) begin_new_run();
  };
  net_ = std::make_unique<transport::PeerNet>(std::move(options), std::move(events), post, node_.loop(),
                                              node_.log());
  transport::PeerCallerOptions calls;
  calls.self = self;
  calls.self.cluster_id.clear();  // it also asks nodes of other clusters, before it joins them
  calls.cookies = cookies;
  calls.dial_deadline_ms = node_.settings().cluster.connect_timeout_ms;
  caller_ = std::make_unique<transport::PeerCaller>(std::move(calls), post, node_.loop());
}

void ClusterService::stop() {
  timer_.cancel();
  if (caller_) caller_->stop();
  if (net_) net_->stop();
}

void ClusterService::identity_changed(const transport::PeerIdentity& self) {
  net_->set_self(self);
  transport::PeerIdentity calling = self;
  calling.cluster_id.clear();
  caller_->set_self(std::move(calling));
  tell_replica();
}

/// A node that has handed its votes over may be a member of no group. It is down nevertheless.
void ClusterService::tell_replica() {
  App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return;
  std::vector<raft::NodeId> others;
  for (const transport::PeerState& peer : net_->states()) others.push_back(peer.peer.id);
  app->group()->replica().set_cluster(membership::cluster_number(state().cluster_id), std::move(others));
}

void ClusterService::cookies_changed(const std::vector<transport::Cookie>& cookies) {
  net_->set_cookies(cookies);
  caller_->set_cookies(cookies);
}

// ---- the app's life ----------------------------------------------------------------------------------

void ClusterService::before_app(std::function<void(Result<void>)> done) {
  if (state().wipe) {
    if (state().keep_store.empty()) say("deletes the data of the cluster that this node left");
    membership::LocalState clean = state();
    clean.wipe = false;
    clean.keep_store.clear();
    if (auto wiped = wipe_data(); !wiped) return done(wiped);
    if (auto put = put_state(std::move(clean)); !put) return done(put);
  }
  const auto& settings = node_.settings().cluster;
  const auto formed = [this, done = std::move(done)](Result<std::string> formed) {
    if (!formed) return done(formed.error());
    if (node_.settings().cluster.discovery == "k8s") tell_pod_event(fmt::format("Node {} is registered", self_name()), false);
    last_resort_->before_start([this, done](Result<std::string> recovered) {
      if (!recovered) return done(recovered.error());
      check_then_dial(done);
    });
  };
  if (settings.discovery == "dns" || settings.discovery == "k8s") return operations_.form(dns_peers(), settings.ram_node, formed);
  operations_.form(settings.peers, settings.ram_node, formed);
}

/// A node that was forgotten learns it before it does anything in a cluster's name.
void ClusterService::check_then_dial(std::function<void(Result<void>)> done) {
  if (state().taking_over) set_peers(state().members);
  if (state().alone() || state().taking_over) return done({});
  operations_.check_membership([this, done = std::move(done)](Result<std::string> known) {
    if (!known && known.error().code == Errc::conflict) return done(known.error());
    if (!known) say("starts without confirmation of its membership: " + known.error().text);
    set_peers(state().members);
    done({});
  });
}

void ClusterService::rebuild(const Error& damage, std::function<void(Result<void>)> done) {
  warn("the store cannot be used; this node tries to join again as a new member: " + damage.text);
  operations_.rebuild([this, damage, done = std::move(done)](const Result<std::string>& rebuilt) {
    if (rebuilt) return done({});
    done(make_error(damage.code, fmt::format(
        "{}. It cannot be rebuilt from the other members at the moment: {}. Start this node again when the other "
        "members can help. To give up the data stored only here, type 'rabbitmqctl force_reset' while it is stopped, "
        "then 'rabbitmqctl forget_cluster_node {}' on another member, and join again", damage.text, rebuilt.error().text, self_name())));
  });
}

void ClusterService::app_opened() {
  App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr || state().alone() || state().taking_over) return;
  set_peers(membership::known_at_start(state().members, app->broker().catalogue()));
  search_while_starting(++starts_);
}

bool ClusterService::still_starts(std::uint64_t start) const {
  return !ticking_ && start == starts_ && node_.member_app() != nullptr;
}

/// Everybody this node knew may have gone or come back as another while it was away.
void ClusterService::search_while_starting(std::uint64_t start) {
  if (!still_starts(start)) return;
  search_leader();
  last_resort_->tick(false);
  after(kTickAlone.count(), [this, start] {
    ask_for_later_runs(start);
    search_while_starting(start);
  });
}

void ClusterService::app_started() {
  introduce();
  // Asked for while this node waited, and not needed: it must not come true at some later start.
  if (state().force_boot && !state().taking_over) {
    membership::LocalState state = this->state();
    state.force_boot = false;
    say("force_boot: the request is dropped, because the cluster has a majority");
    if (auto put = put_state(std::move(state)); !put) warn(put.error().text);
  }
  leave_behind();
  forget_asked();
  members_changed();
  ticking_ = true;
  arm();
}

void ClusterService::await_vote(std::function<void()> done) {
  constexpr Millis kLongest = 10'000;
  const Millis until = limit_of(kLongest, 10);
  struct Look {
    static void again(ClusterService& self, Millis until, const std::function<void()>& done) {
      App* app = self.node_.member_app();
      const auto* group = app == nullptr ? nullptr : app->group();
      const raft::Core* core = group == nullptr ? nullptr : app->group()->replica().core(kMetadataGroup);
      const bool counted = core != nullptr && core->config().is_voter(group->self()) && !core->config_pending();
      const bool ready = counted && !self.state().taking_over;
      if (core == nullptr || ready || self.state().ram || self.node_.loop().steady_ms() >= until) return done();
      self.after(kTick.count(), [&self, until, done] { again(self, until, done); });
    }
  };
  last_resort_->hold(true);
  Look::again(*this, until, [this, done = std::move(done)] {
    last_resort_->hold(false);
    done();
  });
}

void ClusterService::app_stopped() {
  last_resort_->closed();
  absent_.clear();
  ++starts_;
  search_.reset();
  tell_role(false);
  briefs_.clear();
  ticking_ = false;
  timer_.cancel();
  net_->set_peers({});
}

void ClusterService::members_changed() {
  App* app = node_.member_app();
  if (app == nullptr || app->broker().catalogue().members().empty()) return;
  if (state().taking_over) return;  // those on the list are being left behind
  const auto members = membership::kept_in_touch(state().members, app->broker().catalogue(), counted());
  set_peers(search_.beside(members));
  lingering_ = members.size() > app->broker().catalogue().members().size();
  remember_members();
}

membership::Counted ClusterService::counted() const {
  App* app = node_.member_app();
  const raft::Core* core =
      app == nullptr || app->group() == nullptr ? nullptr : app->group()->replica().core(kMetadataGroup);
  if (core == nullptr) return {};
  return {core->config(), core->config_pending()};
}

void ClusterService::set_peers(const std::vector<metadata::MemberDef>& members) {
  std::vector<transport::Peer> peers;
  for (const auto& member : members)
    if (member.node_id != state().node_id)
      peers.push_back({raft::NodeId(member.id), member.name, member.node_id});
  net_->set_peers(std::move(peers));
  tell_replica();
}

/// The state file follows the catalogue, so that the next start knows whom to call.
void ClusterService::remember_members() {
  auto now = membership::remembered(state(), node_.member_app()->broker().catalogue(), counted());
  if (!now && node_.state_writer().failed() && !node_.state_writer().busy()) now = state();
  if (!now) return;
  const auto report = [this](const Result<void>& put) {
    if (!put) node_.log().error(LogArea::cluster, "cannot remember the cluster's members: {}", put.error().text);
  };
  // That its store must be there is on disc before this node goes on.
  if (now->synced != state().synced) return report(put_state(std::move(*now)));
  node_.put_local_state_soon(std::move(*now), report);
}

/// A founder enters itself; a node whose name changed says so. Both only once.
void ClusterService::introduce() {
  auto& broker = node_.member_app()->broker();
  const auto report = [this](const Result<void>& result) {
    if (!result) node_.log().error(LogArea::cluster, "cannot enter this node: {}", result.error().text);
  };
  for (auto& command :
       membership::introduction(state(), self_name(), node_.settings().cluster.name, membership::founding_flags(release()),
                                broker.catalogue(), counted()))
    broker.apply(std::move(command), report);
}

void ClusterService::arm() {
  timer_.expires_after(members().size() > 1 ? kTick : kTickAlone);
  timer_.async_wait([this](boost::system::error_code ec) {
    if (ec || !ticking_) return;
    node_.loop().refresh();
    net_->end_silent();
    reconcile();
    call_back_lost();
    if (lingering_) members_changed();
    search_leader();
    last_resort_->tick(true);
    watch_peers();
    watch_vote();
    tell_news();
    watch_other();
    node_.partition_watch().tick();
    ask_briefs();
    tell_role(node_.member_app() != nullptr && node_.member_app()->group() != nullptr && node_.member_app()->group()->leads());
    arm();
  });
}

/// One that joined while this node heard nothing leads, perhaps, and is refused as a stranger.
void ClusterService::search_leader() {
  App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr || state().alone() || state().taking_over) return;
  const raft::Core* core = app->group()->replica().core(kMetadataGroup);
  if (core == nullptr) return;
  const Millis now = node_.loop().steady_ms();
  const Millis heard_ms = app->group()->replica().peers().heard_ms(core->leader());
  search_.tick(now, membership::heard_leader(core->leader(), core->self(), heard_ms, now), app->broker().catalogue(), [this] {
    if (ticking_) return members_changed();
    set_peers(search_.beside(membership::known_at_start(state().members, node_.member_app()->broker().catalogue())));
  });
}

void ClusterService::tell_role(bool leads) {
  const auto& settings = node_.settings().cluster;
  if (settings.on_leader_elected.empty() && settings.on_leader_lost.empty()) return;
  App* app = node_.member_app();
  MetadataGroup* group = app == nullptr ? nullptr : app->group();
  const raft::Core* core = group == nullptr ? nullptr : group->replica().core(kMetadataGroup);
  hooks_.role(leads, {{"WARREN_NODE", self_name()},
                      {"WARREN_CLUSTER_NAME", state().cluster_name},
                      {"WARREN_EVENT", leads ? "leader_elected" : "leader_lost"},
                      {"WARREN_TERM", core == nullptr ? "" : std::to_string(core->term())}});
}

/// A node whose process has ended, or that has been away for so long, counts as down: its consumers and held messages
/// here come to their end, and at once or some time later (absence.h) the leader has its exclusive and transient queues
/// deleted. A shorter break loses nothing. A node that has started again is there when its broker is.
void ClusterService::watch_peers() {
  App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return;
  app->tick_members();
  const Millis now = node_.loop().steady_ms();
  const Millis limit = node_.settings().cluster.suspect_max_ms;
  constexpr Millis kSureOfEnd = 500;
  const metadata::AbsenceLimits limits{limit, node_.settings().cluster.net_ticktime_ms};
  for (const auto& [id, member] : app->broker().catalogue().members()) {
    if (member.node_id == state().node_id) continue;
    const raft::NodeId node(id);
    const bool up = net_->up(node);
    // The streams of a node that hangs or is cut off stand for some time.
    const Millis silent = app->group()->suspected(node) ? app->group()->replica().peers().silence_ms(node, now) : 0;
    if (up && silent < limit && app->broker().pipes().answers(id)) {
      absent_.erase(id);
      continue;
    }
    Absence& absence = absent_[id];
    if (absence.since == 0) absence.since = now - silent;
    // One refused call may be a firewall's or a wrong name's word.
    const bool ended = !up && now - absence.since >= kSureOfEnd && process_ended(id);
    if (!ended && now - absence.since < limit) continue;
    if (!std::exchange(absence.given_up, true)) {
      node_.log().warning(LogArea::cluster, "node {} is down", member.name);
      app->on_node_down(raft::NodeId(id));
    }
    if (absence.drop_proposed || !app->group()->leads()) continue;
    if (!metadata::queues_ended(now - absence.since, ended, limits)) continue;
    absence.drop_proposed = true;
    drop_queues_of(id);
  }
  // Removed before the limit passed: who waits for its answers would wait for ever.
  for (auto& [id, absence] : absent_)
    if (app->broker().catalogue().find_member(id) == nullptr && !std::exchange(absence.given_up, true))
      app->on_node_down(raft::NodeId(id));
}

bool ClusterService::process_ended(std::uint64_t member) const {
  const auto states = net_->states();
  return std::any_of(states.begin(), states.end(),
                     [&](const transport::PeerState& state) { return state.peer.id.value == member && state.ended; });
}

/// Without a majority a change waits, and the node may be back by the time that it is carried out. So a majority is asked
/// for first, with a change that changes nothing.
void ClusterService::drop_queues_of(std::uint64_t member) {
  App* const app = node_.member_app();
  const auto again_if_failed = [this, alive = std::weak_ptr<char>(alive_), member](const Result<void>& result) {
    if (alive.expired() || result) return;
    if (const auto found = absent_.find(member); found != absent_.end()) found->second.drop_proposed = false;
  };
  app->broker().apply(metadata::DeleteQueues{}, [this, alive = std::weak_ptr<char>(alive_), member, app,
                                                 again_if_failed](const Result<void>& majority) {
    if (alive.expired() || !majority) return again_if_failed(majority);
    if (absent_.contains(member) && node_.member_app() == app)
      app->broker().apply(metadata::DropTransient{member}, again_if_failed);
  });
}

/// One step of the group's membership towards the catalogue's list, while this node leads.
void ClusterService::reconcile() {
  App* app = node_.member_app();
  MetadataGroup* group = app == nullptr ? nullptr : app->group();
  // A restart takes the group over again while the state file says so: until then nobody else may get a vote.
  if (group == nullptr || !group->leads() || state().taking_over) return;
  const auto look = [&](raft::NodeId node) {
    membership::Reachability now = this->look(node);
    now.caught_up = membership::caught_up(*group->replica().core(kMetadataGroup), node);
    return now;
  };
  const auto step =
      membership::next_step(app->broker().catalogue().members(), group->config(), group->self(), look);
  if (!step) return;
  auto changed = group->change_config(*step);
  node_.loop().want_turn();
  if (!changed) node_.log().debug(LogArea::cluster, "membership waits: {}", changed.error().text);
}

// ---- membership::OperationsEnv -------------------------------------------------------------------------

const std::string& ClusterService::self_name() const { return node_.settings().node_name; }
const membership::LocalState& ClusterService::state() const { return node_.local_state(); }
Result<void> ClusterService::put_state(membership::LocalState state) {
  return node_.put_local_state(std::move(state));
}

std::string ClusterService::new_id() {
  return membership::make_id([](char* into, std::size_t size) {
    for (std::size_t got = 0; got < size;) {
      const ssize_t n = getrandom(into + got, size - got, 0);
      if (n > 0) got += static_cast<std::size_t>(n);
    }
  });
}

void ClusterService::ask(const std::string& node, std::string method, json::object args, Millis deadline,
                         Answer answer) {
  caller_->call(node, method, std::move(args), deadline,
                [answer = std::move(answer)](Result<transport::CallAnswer> result) {
                  if (!result) return answer(result.error());
                  answer(std::move(result->result));
                });
}

void ClusterService::after(Millis delay, std::function<void()> then) {
  auto timer = std::make_shared<boost::asio::steady_timer>(node_.loop().io(), std::chrono::milliseconds(delay));
  timer->async_wait([this, timer, then = std::move(then)](boost::system::error_code) {
    node_.loop().refresh();
    then();
  });
}

void ClusterService::start_quietly(std::function<void(Result<void>)> done) {
  node_.start_app(StartMode::member_only, [this, done = std::move(done)](Result<void> started) mutable {
    if (!started) return done(std::move(started));
    hand_over([this, done = std::move(done)] { await_copies(kCopiesPatience, done); });
  });
}

/// A queue's only copy knows what it holds when it has elected itself, and the others get this node's votes when they
/// are up to date.
void ClusterService::await_copies(Millis left, std::function<void(Result<void>)> done) {
  const App* app = node_.member_app();
  const auto copies = app == nullptr ? std::vector<queue_logs::QueueGroups::OnlyCopy>() : app->queue_groups().only_here();
  const Result<void> go_on = app == nullptr ? Result<void>() : queues_go_on();
  if (!go_on && left <= 0) return stop_quietly([go_on, done] { done(go_on); });
  const bool known = std::all_of(copies.begin(), copies.end(), [](const auto& copy) { return copy.messages.has_value(); });
  if (go_on && (known || left <= 0)) return done({});
  after(kTick.count(), [this, left, done = std::move(done)] { await_copies(left - kTick.count(), done); });
}

void ClusterService::stop_quietly(std::function<void()> done) { node_.stop_app(std::move(done)); }

std::vector<std::string> ClusterService::queues_with_messages() const {
  std::vector<std::string> out;
  const App& app = *node_.member_app();
  for (const auto& copy : app.queue_groups().only_here())
    if (copy.messages.value_or(true)) out.push_back("'" + copy.def->name + "'");
  for (const auto& [uid, queue] : app.broker().queues().served()) {
    if (!queue->def().durable || queue->def().exclusive || queue->def().moves()) continue;
    const auto stats = queue->stats();
    if (stats.ready + stats.unacked > 0) out.push_back("'" + queue->def().name + "'");
  }
  return out;
}

void ClusterService::say(const std::string& text) { node_.log().info(LogArea::cluster, "{}", text); }
void ClusterService::say_of_round(const std::string& text) {
  if (news_of_round(text)) say(text);
}
bool ClusterService::news_of_round(const std::string& text) {
  std::uint64_t left_out = 0;
  return rounds_told_.due(text, text, node_.loop().steady_ms(), left_out);
}
void ClusterService::warn(const std::string& text) { node_.log().warning(LogArea::cluster, "{}", text); }

}  // namespace warren::server
