#include "node/runtime/cluster_service.h"

#include "base/error_cause.h"
#include "base/net/address_book.h"
#include "base/text.h"
#include "cluster/lifecycle/lifecycle.h"
#include "cluster/membership/duties.h"
#include "cluster/membership/fault_tolerance.h"
#include "node/app/app.h"
#include "node/net/system_clock.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/connection_counts.h"
#include "node/runtime/kept_stores.h"
#include "node/runtime/node.h"
#include "node/runtime/node_host.h"
#include "node/runtime/peer_discovery.h"
#include "node/runtime/queue_recovery.h"
#include "node/runtime/role_hooks.h"
#include "node/runtime/timeline/timeline_service.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <utility>
#include <chrono>
#include <filesystem>

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kSilence = 5'000;
constexpr std::chrono::milliseconds kTick{50};
constexpr std::chrono::milliseconds kTickAlone{1'000};
constexpr Millis kNewsPatience = 1'000;
constexpr Millis kCopiesPatience = 5'000;

membership::OperationsOptions operations_options(Node& node) {
  const config::ClusterSettings& settings = node.settings().cluster;
  membership::OperationsOptions options;
  options.probe_ms = settings.connect_timeout_ms;
  options.command_ms = settings.metadata_timeout_ms;
  options.retry_ms = settings.discovery_retry_interval_ms;
  options.retries = settings.discovery_retry_limit == config::kInfinity ? -1 : settings.discovery_retry_limit;
  const Millis wait = node.config().get_int("warren.founding_wait");
  options.founding_wait_ms = wait == config::kInfinity ? -1 : wait;
  options.wall_ms = [&node] { return node.loop().wall_ms(); };
  options.replaces_lost_identity = settings.replace_lost_identity;
  return options;
}

}  // namespace

ClusterService::ClusterService(Node& node)
    : node_(node), operations_(*this, operations_options(node)),
      host_(make_node_host(node, *this)), lifecycle_(std::make_unique<lifecycle::Lifecycle>(*host_)),
      discovery_(std::make_unique<PeerDiscovery>(node, *this, operations_)),
      connection_counts_(std::make_unique<ReportedConnectionCounts>()),
      queue_recovery_(std::make_unique<QueueRecovery>(node)), timer_(node.loop().io()),
      hooks_(std::make_unique<RoleHooks>(
          node.loop(), node.log(),
          RoleHookOptions{node.settings().cluster.on_leader_elected, node.settings().cluster.on_leader_lost,
                             node.settings().cluster.hook_timeout_ms})) {}

ClusterService::~ClusterService() = default;

void ClusterService::open(const transport::PeerIdentity& self, const std::vector<transport::Cookie>& cookies) {
  const auto enter = [this](const std::function<void()>& work) {
    node_.loop().refresh(LoopWork::peers);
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
  options.addresses = net::AddressBook::of_process();
  options.dial_deadline_ms = node_.settings().cluster.connect_timeout_ms;
  const auto sizes = config::memory_sizes(node_.settings(), read_memory_limits(node_.settings().alarms));
  options.unsent_max_bytes = sizes.peer_unsent;
  options.untaken_max_bytes = sizes.peer_untaken;
  options.silence_ms = kSilence;
  options.clock_skew_ms = node_.settings().cluster.clock_skew_max_ms;
  options.loop = {&node_.loop().io(), enter};
  transport::PeerEvents events;
  events.on_frame = [this](raft::NodeId peer, transport::Lane lane, const std::shared_ptr<std::string>& frame) {
    if (App* app = node_.member_app()) app->on_frame(peer, lane, frame);
  };
  events.on_peer_up = [this](raft::NodeId peer, std::uint64_t incarnation) {
    peer_status().peer_up(peer.value);
    if (App* app = node_.member_app()) app->on_peer_up(peer, incarnation);
  };
  events.on_peer_down = [this](raft::NodeId peer, const std::string&) {
    peer_status().peer_down(peer.value);
    if (App* app = node_.member_app()) app->on_peer_down(peer);
  };
  events.on_stranger = [this](const std::string& name) { lifecycle_->roster().heard_from(name); };
  events.on_refused = [this](raft::NodeId peer, const Error& why) {
    if (why.code == Errc::already_exists) end_copy(peer, why.text);
    if (why.cause == Cause::put_back_in_time) lifecycle_->begin_new_run(true);
    if (why.code != Errc::conflict) return;
    // A node that has founded a cluster under a member's name may know no peers. It asks whoever has asked it.
    for (const metadata::MemberDef& member : state().members)
      if (member.id == peer.value)
        ask(member.name, "cluster_probe", {}, node_.settings().cluster.connect_timeout_ms, [](const Result<json::value>&) {});
  };
  net_ = std::make_unique<transport::PeerNet>(std::move(options), std::move(events), post, kSystemClock,
                                              node_.log());
  transport::PeerCallerOptions calls;
  calls.self = self;
  calls.self.cluster_id.clear();  // it also asks nodes of other clusters, before it joins them
  calls.cookies = cookies;
  calls.addresses = net::AddressBook::of_process();
  calls.own_port = node_.settings().cluster.dist_port;
  calls.answer_max_bytes = std::size_t{1} << 30;  // read_contents returns the largest message whole
  calls.dial_deadline_ms = node_.settings().cluster.connect_timeout_ms;
  caller_ = std::make_unique<transport::PeerCaller>(std::move(calls), post, kSystemClock);
}

lifecycle::PeerStatus& ClusterService::peer_status() const { return lifecycle_->peer_status(); }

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

void ClusterService::app_started() {
  lifecycle_->app_started();
  ticking_ = true;
  arm();
}

void ClusterService::app_stopped() {
  lifecycle_->app_stopped();
  tell_role(false);
  ticking_ = false;
  timer_.cancel();
  net_->forget_peers();
}

void ClusterService::arm() {
  timer_.expires_after(members().size() > 1 ? kTick : kTickAlone);
  timer_.async_wait([this](boost::system::error_code ec) {
    if (ec || !ticking_) return;
    node_.loop().refresh_after_timer(timer_.expiry());
    net_->end_silent();
    lifecycle_->tick();
    queue_recovery_->tick();
    node_.timeline->tick();
    if (App* app = node_.member_app(); app != nullptr && app->group() != nullptr) app->tick_members();
    if (App* app = node_.member_app(); app != nullptr && connection_counts_->has_news(app->broker(), node_.loop().steady_ms()))
      peer_status().tell_members(kNewsPatience, [] {});
    tell_role(node_.member_app() != nullptr && node_.member_app()->group() != nullptr && node_.member_app()->group()->leads());
    arm();
  });
}

void ClusterService::tell_role(bool leads) {
  const auto& settings = node_.settings().cluster;
  if (settings.on_leader_elected.empty() && settings.on_leader_lost.empty()) return;
  App* app = node_.member_app();
  MetadataGroup* group = app == nullptr ? nullptr : app->group();
  const raft::Core* core = group == nullptr ? nullptr : group->replica().core(kMetadataGroup);
  hooks_->role(leads, {{"WARREN_NODE", self_name()},
                      {"WARREN_CLUSTER_NAME", state().cluster_name},
                      {"WARREN_EVENT", leads ? "leader_elected" : "leader_lost"},
                      {"WARREN_TERM", core == nullptr ? "" : std::to_string(core->term())}});
}

// ---- another run of this node ------------------------------------------------------------------------

/// Two processes have this identity. This one ends, or it would take the place of the other as soon
/// as that is restarted.
void ClusterService::end_copy(raft::NodeId refused_by, const std::string& why) {
  constexpr Millis kSure = 3'000;  // a node that was moved is let in when its old place is silent
  after(kSure, [this, refused_by, why] {
    for (const transport::PeerState& peer : net_->states())
      if (peer.peer.id == refused_by && !peer.up && peer.last_error == why)
        return node_.shut_down(why);
  });
}

// ---- membership::OperationsEnv -------------------------------------------------------------------------

const std::string& ClusterService::self_name() const { return node_.settings().node_name; }
const membership::LocalState& ClusterService::state() const { return node_.local_state(); }
Result<void> ClusterService::put_state(membership::LocalState state) {
  return node_.put_local_state(std::move(state));
}

Result<void> ClusterService::wipe_data() {
  const std::string store = node_.settings().data_dir + "/store";
  std::error_code ec;
  if (state().keep_store.empty() || !std::filesystem::exists(store, ec)) {
    if (!ec) std::filesystem::remove_all(store, ec);
    if (ec) return make_error(Errc::io, "cannot delete " + store + ": " + ec.message());
    return {};
  }
  const auto kept = keep_store(node_.settings().data_dir, state().keep_store);
  if (!kept) return kept.error();
  warn(fmt::format("the former store is kept in {0}. It may hold messages that the cluster lacks: '{1}' "
                   "prints its messages. Delete the folder when it is no longer needed",
                   *kept, printed_command("rabbitmqctl export_kept_messages", {}, {*kept})));
  return {};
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
  node_.loop().after(delay, std::move(then));
}

void ClusterService::start_quietly(std::function<void(Result<void>)> done) {
  node_.start_app(StartMode::member_only, [this, done = std::move(done)](Result<void> started) mutable {
    if (!started) return done(std::move(started));
    lifecycle_->vote_hand_over().start([this, done = std::move(done)] { await_copies(kCopiesPatience, done); });
  });
}

/// A queue's only copy knows what it holds when it has elected itself, and the others get this node's votes when they
/// are up to date.
void ClusterService::await_copies(Millis left, std::function<void(Result<void>)> done) {
  const App* app = node_.member_app();
  const auto copies = app == nullptr ? std::vector<queue_logs::QueueGroups::OnlyCopy>() : app->queue_groups().only_here();
  const Result<void> go_on = app == nullptr ? Result<void>() : membership::queues_go_on(app->group()->table());
  if (!go_on && left <= 0) return stop_quietly([go_on, done] { done(go_on); });
  const bool known = std::all_of(copies.begin(), copies.end(), [](const auto& copy) { return copy.messages.has_value(); });
  if (go_on && (known || left <= 0)) return done({});
  after(kTick.count(), [this, left, done = std::move(done)] { await_copies(left - kTick.count(), done); });
}

void ClusterService::stop_quietly(std::function<void()> done) {
  node_.stop_app([done = std::move(done)](const std::string&) { done(); });
}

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
  std::uint64_t left_out = 0;
  if (rounds_told_.due(text, text, node_.loop().steady_ms(), left_out)) say(text);
}
void ClusterService::warn(const std::string& text) { node_.log().warning(LogArea::cluster, "{}", text); }

}  // namespace warren::server
