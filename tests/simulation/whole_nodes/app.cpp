#include "tests/simulation/whole_nodes/app.h"

#include <algorithm>
#include <utility>

#include "cluster/placement/copy_places.h"
#include "cluster/replica/takeover.h"
#include "node/broker/groups_owner.h"
#include "node/broker/memory/client_rooms.h"
#include "node/queues/references/body_links.h"

namespace warren::simulation::whole_nodes {

App::App(Machine& machine, server::AppIdentity identity)
    : machine_(machine),
      identity_(std::move(identity)),
      loop_(machine.site.world, machine.processor, [this] { turn(); }) {
  if (const auto opened = machine.disc.open(); !opened) on_failure(opened.error());
  const queue_logs::Turns turns{[this] { want_turn(); },
                                std::bind_front(&ProcessLoop::defer, &loop_)};
  const auto failed = std::bind_front(&App::on_failure, this);
  journal_ = std::make_unique<queue_logs::Journal>(turns, machine.disc, machine.disc, failed);
  journal_->on_progress([this] { broker_->check_flow(); });
  queue_logs::QueueGroups::Links links{
      loop_,
      machine,
      turns,
      identity_.self,
      failed,
      membership::Standings([this](raft::NodeId node) { return group_->standings().of(node); }),
      [this](const metadata::QueueDef& def) { return placement_->copy_plan(def); }};
  links.incarnation = identity_.incarnation;
  queue_groups_ = std::make_unique<queue_logs::QueueGroups>(std::move(links));
  stores_ =
      std::make_unique<queue_logs::StoredQueues>(machine.disc, *journal_, queue_groups_.get());
  broker::BrokerOptions options;
  options.self = identity_.self.value;
  options.node_name = machine.name;
  broker_ = std::make_unique<broker::Broker>(*this, options);
  broker_->begin_boot();
  broker_->clients().rooms().requests().set_limit(defaults::kOutageWaitMs);
  make_group();
  const server::Maintenance::Clients clients{[this] { return connect_client(); }, [] {},
                                             [this] { return std::size_t{client_ != nullptr}; },
                                             [this](const char*, std::size_t) { client_.reset(); }};
  maintenance_ = std::make_unique<server::Maintenance>(server::Maintenance::Links{
      loop_, machine, identity_, *broker_, *queue_groups_, *group_, clients, [] { return false; }});
  placement_ = std::make_unique<server::QueuePlacement>(
      server::QueuePlacement::Links{machine.site.settings, identity_, *broker_, *group_, machine});
  if (machine.site.has_balancing) make_balancing();
  member_ = std::make_unique<server::AppMember>(server::AppMember::Links{
      *group_, *broker_, *queue_groups_, *maintenance_, [] { return false; },
      [this](raft::NodeId peer, bool has_ended) {
        broker_->pipes().on_node_down(peer.value, has_ended);
      }});
}

App::~App() {
  start_done_ = nullptr;
  client_.reset();
  group_->stop();
}

void App::make_group() {
  server::GroupOptions options;
  options.self = identity_.self;
  options.cluster = identity_.cluster;
  options.incarnation = identity_.incarnation;
  options.seed = machine_.site.world.prng.next();
  options.alone = !identity_.joins;
  options.takes_over = identity_.taking_over;
  options.disc_nodes = identity_.disc_nodes;
  options.reported = [this](raft::NodeId node) { return maintenance_->reported_standing(node); };
  options.replace_after_ms = machine_.site.settings.queues.replica_replace_after_ms;
  options.cluster_settings = machine_.site.settings.cluster;
  options.storage_settings = machine_.site.settings.storage;
  group_ = std::make_unique<server::MetadataGroup>(
      std::move(options),
      server::MetadataGroup::Links{
          loop_, machine_.disc, machine_.disc, *broker_, identity_.consensus, identity_.metadata,
          machine_, std::bind_front(&App::on_failure, this),
          [this](storage::GroupUid uid) { return queue_groups_->make_machine(uid); },
          identity_.queues,
          [this](raft::NodeId peer, const std::string* frame) {
            if (group_->guard().is_abandoned()) return;
            broker_->pipes().on_frame(peer.value, frame != nullptr ? *frame : std::string_view());
          }});
}

void App::make_balancing() {
  const auto in_background = [this](const std::function<void()>& work, std::function<void()> done) {
    work();
    loop_.after(machine_.site.world.prng.between(1, 300), std::move(done));
  };
  const server::BalancingAgent::Links parts{*broker_, *queue_groups_, *group_, *placement_,
                                            [this] { return disc_space(); }};
  balancing_ = std::make_unique<server::Balancing>(server::Balancing::Links{
      loop_, machine_, machine_.site.settings, identity_, parts, in_background});
}

placement::DiscSpace App::disc_space() const {
  std::uint64_t used = 0;
  if (const metadata::Vhost* vhost = broker_->catalogue().find_vhost("/"))
    vhost->each_queue([&](const metadata::QueueDef& def) {
      used += queue_groups_->size_of_copy(def.uid).stored;
    });
  const std::uint64_t size = machine_.disc_size, within = std::min(size, used);
  return {size, size - within, used - within};
}

void App::on_failure(const Error& why) const {
  throw Violation{"no-silent-shrink",
                  fmt::format("the store of {} fails: {}", machine_.name, why.text)};
}

Result<void> App::open_group() {
  if (identity_.taking_over) {
    if (auto taken = replica::take_over(machine_.disc, replica::kMetadataGroup, identity_.self);
        !taken)
      return taken;
    if (!identity_.joins)
      if (auto taken = replica::take_over_all(machine_.disc, identity_.self); !taken)
        return taken.error();
  }
  if (auto opened = group_->open(); !opened) return opened;
  if (group_->has_group()) return {};
  if (identity_.synced) return make_error(Errc::corruption, "the store is gone");
  return identity_.joins ? group_->join() : group_->found();
}

void App::start(lifecycle::Completion done) {
  constexpr Millis kGreetingsMs = 500;
  start_done_ = std::move(done);
  if (const auto opened = open_group(); !opened) return finish_start(opened);
  // The group answers inside its turn, during which the app must not change.
  const auto then = [this](const std::function<void()>& step) {
    return [this, step](const Result<void>& result) {
      loop_.defer([this, step, result] { result&& start_done_ ? step() : finish_start(result); });
    };
  };
  const auto greet = then([this] {
    broker_->pipes().start(identity_.incarnation, group_->body_links().pipes());
    await_greetings(steady_ms() + kGreetingsMs);
  });
  const auto introduce = then([this, greet] {
    if (identity_.serves) group_->serve();
    if (!broker_->catalogue().cluster().id.empty()) return greet({});
    broker_->apply_all(identity_.introduction, greet);
  });
  group_->boot(introduce, [this](const std::string& why) {
    log().info(LogArea::cluster, "waits for the metadata: {}", why);
  });
}

void App::await_greetings(Millis until) {
  if (!start_done_) return;
  if (broker_->pipes().greeted() || steady_ms() >= until) return finish_start(bring_up());
  loop_.after(5, [this, until] { await_greetings(until); });
}

Result<void> App::bring_up() {
  auto result = stores_->restore([this] {
    queue_groups_->start(group_->replica(), std::make_unique<broker::GroupsOwner>(*broker_));
    broker_->bring_up();
  });
  if (result) result = journal_->sweep_retired();
  if (!result) return result;
  machine_.disc.floors_loaded();
  // The disc outlives the process, and may finish a read after its end.
  machine_.disc.begin_serving([this, life = loop_.life()](std::function<void()> work) {
    if (!life.expired()) loop_.defer(std::move(work));
  });
  loop_.every(500, [this] { tick(); });
  loop_.every(200, [this] {
    if (client_ && !machine_.site.is_idle) client_->publish();
    want_turn();
  });
  return connect_client();
}

Result<void> App::connect_client() {
  if (identity_.serves) client_ = std::make_unique<Client>(*broker_, machine_.site.history);
  return {};
}

void App::finish_start(const Result<void>& result) {
  if (!start_done_) return;
  is_down_ = !result;
  if (is_down_) group_->stop();
  std::exchange(start_done_, nullptr)(result);
}

void App::stop() {
  finish_start(make_error(Errc::unavailable, "the app was stopped while it started"));
  if (std::exchange(is_down_, true)) return;
  client_.reset();
  maintenance_->app_stops();
  queue_groups_->hand_leaders_over();
  broker_->end_turn();
  queue_groups_->flush_before_stop();
  group_->turn(true);
  group_->stop();
}

void App::turn() {
  if (is_down_) return;
  broker_->end_turn();
  queue_groups_->before_turn();
  group_->turn();
  queue_groups_->after_turn();
  journal_->flush();
}

void App::tick() {
  if (is_down_) return;
  broker_->tick();
  queue_groups_->reconcile();
  if (balancing_) balancing_->tick();
  maintenance_->tick();
  journal_->flush_lazy();
}

void App::tick_members() {
  if (is_down_) return;
  if (const Millis due = broker_->next_timer(); due != 0 && due <= steady_ms())
    broker_->on_time(steady_ms());
  queue_groups_->flush_lazy();
  queue_groups_->tick();
  maintenance_->look_at_dead_letters();
  broker_->pipes().tick();
  broker_->queues().tick_leaderships();
  want_turn();
}

void App::on_frame(raft::NodeId peer, Lane lane, const std::shared_ptr<const std::string>& frame) {
  if (is_down_) return;
  want_turn();
  if (lane == Lane::metadata) return group_->on_frame_metadata(peer, *frame);
  using references::Traffic;
  group_->body_links().on_frame(peer, lane == Lane::queues ? Traffic::pipes : Traffic::replication,
                                std::make_shared<std::string>(*frame));
}

void App::on_stream(raft::NodeId peer, bool is_up) {
  if (is_down_) return;
  want_turn();
  if (!is_up) {
    group_->on_peer_down(peer);
    return broker_->pipes().on_peer_down(peer.value);
  }
  group_->on_peer_up(peer);
  broker_->pipes().on_peer_up(peer.value);
  queue_groups_->members_changed();
}

void App::random(std::span<char> into) {
  for (char& c : into) c = static_cast<char>(machine_.site.world.prng.next());
}

Millis App::dead_for_ms(std::uint64_t member) const {
  const raft::NodeId node(member);
  if (!group_->replica().peers().suspected(node)) return 0;
  return std::max<Millis>(1, group_->replica().peers().silence_ms(node, steady_ms()));
}

}  // namespace warren::simulation::whole_nodes
